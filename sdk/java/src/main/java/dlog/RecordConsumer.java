package dlog;

import static dlog.Errors.Effect.READS;
import static dlog.Errors.Effect.WRITES;

import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Follows topics. It returns only committed records, in offset order within each partition. It waits through outages,
 * and never commits offsets by itself. Use it from one thread at a time; any thread may close it.
 */
public final class RecordConsumer implements AutoCloseable {
    /** Configures a consumer. Get one from {@link DLogClient#consumer}. */
    public static final class Builder {
        private final DLogClient client;
        private final List<String> topics;
        private final Map<String, Object> settings = new HashMap<>();
        private String group;
        private Start start = Start.BEGINNING;

        Builder(DLogClient client, List<String> topics) {
            this.client = client;
            this.topics = topics;
        }

        /**
         * Shares the partitions with a group. Without one, the consumer reads the partitions that exist now, and with
         * partitioning=range also their children.
         */
        public Builder group(String group) { this.group = group; return this; }

        /**
         * The default is the beginning. A group uses it only where it has no valid offset, and only an edge. With
         * partitioning=range, a group starts at the beginning.
         */
        public Builder start(Start start) { this.start = start; return this; }

        /** Sets a Kafka consumer setting, such as {@code max.poll.records}. */
        public Builder setting(String name, Object value) { settings.put(name, value); return this; }

        /** Opens the consumer. Without a group, a missing topic or partition is {@link DLogException.NotFound}. */
        public RecordConsumer open() {
            Errors.check(!topics.isEmpty() && topics.stream().noneMatch(String::isBlank), "a consumer needs a topic");
            Errors.check(group == null || !group.isBlank(), "the group's name is empty");
            Errors.check(group == null || start instanceof Start.Edge,
                    "a group starts at BEGINNING or END; move it with `dlog group reset`");
            var offsets = new HashMap<TopicPartition, Long>();
            var followers = new HashMap<String, Ranges.Follower>();
            for (String topic : group == null || start == Start.END ? topics : List.<String>of()) {
                // The layout is read first, so that it names each parent that may grow past its start.
                Ranges ranges = client.admin().ranges(topic, client.config.timeout);
                Errors.check(group == null || ranges == null, "'" + topic
                        + "' has partitioning=range, so a group starts at BEGINNING; see `dlog group reset`");
                if (group != null) continue;
                var starts = client.admin().offsets(topic, start);
                if (ranges == null) starts.forEach((id, at) -> offsets.put(new TopicPartition(topic, id), at));
                else followers.put(topic, new Ranges.Follower(ranges, starts, !(start instanceof Start.Offsets)));
            }
            return new RecordConsumer(this, offsets, followers);
        }

        RecordConsumer openUnassigned() { return new RecordConsumer(this, Map.of(), Map.of()); }
    }

    private static final Duration WAKE_INTERVAL = Duration.ofMillis(100);
    private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(1);
    private final DLogClient client;
    private final String group;
    private final Map<String, Ranges.Follower> followers;
    private long refreshedAt = System.nanoTime();
    private final KafkaConsumer<byte[], byte[]> kafka;
    private final Object lock = new Object();
    /** The records that a cursor has fetched but not yet returned. */
    private final Queue<ConsumerRecord<byte[], byte[]>> unread = new ArrayDeque<>();
    private volatile boolean closed;

    private RecordConsumer(Builder given, Map<TopicPartition, Long> offsets, Map<String, Ranges.Follower> followers) {
        this.followers = followers;
        client = given.client;
        group = given.group;
        var defaults = new HashMap<String, Object>(Map.of("enable.auto.commit", false,
                "isolation.level", "read_committed", "allow.auto.create.topics", false,
                "default.api.timeout.ms", Config.millis(client.config.timeout),
                // A shorter timeout would fail fetches that wait for records.
                "request.timeout.ms", Math.max(5000, Config.millis(client.config.timeout) / 2),
                "auto.offset.reset", group == null ? "none" : given.start == Start.END ? "latest" : "earliest"));
        if (group != null) defaults.put("group.id", group);
        var settings = client.config.kafka(defaults, given.settings);
        kafka = Errors.call("create a consumer", READS,
                () -> new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer()));
        if (group != null) {
            kafka.subscribe(given.topics);
        } else {
            kafka.assign(offsets.keySet());
            offsets.forEach(kafka::seek);
        }
        client.adopt(this);
    }

    /** Returns the underlying consumer, for example to pause or seek. */
    public KafkaConsumer<byte[], byte[]> kafka() { return kafka; }

    private <T> T call(String action, Errors.Effect effect, Callable<T> request) {
        synchronized (lock) {
            Errors.check(!closed, "the consumer is closed");
            try {
                return Errors.call(action, effect, request);
            } catch (DLogException.Unavailable error) {
                Errors.check(!closed, "the consumer is closed");
                throw error;
            }
        }
    }

    /**
     * Returns the next records, or none after the timeout.
     *
     * @throws DLogException.NotFound if there is no group, and an offset is no longer or not yet in the log
     */
    public ConsumerRecords<byte[], byte[]> poll(Duration timeout) {
        if (!unread.isEmpty()) rewind(List.of());
        if (followers.isEmpty()) return call("read records", READS, () -> kafka.poll(timeout));
        for (long begin = System.nanoTime(); ; ) {
            Duration left = timeout.minusNanos(System.nanoTime() - begin);
            boolean last = left.compareTo(WAKE_INTERVAL) <= 0;
            Duration wait = !last ? WAKE_INTERVAL : left.isNegative() ? Duration.ZERO : left;
            var records = call("read records", READS, () -> follow(wait));
            if (last || !records.isEmpty()) return records;
        }
    }

    /** Starts the partitions of topics with partitioning=range whose parents have been returned, and polls. */
    private ConsumerRecords<byte[], byte[]> follow(Duration timeout) {
        boolean stale = System.nanoTime() - refreshedAt > REFRESH_INTERVAL.toNanos();
        followers.forEach((topic, follower) -> {
            try {
                Ranges ranges = stale ? client.admin().ranges(topic, REFRESH_INTERVAL) : null;
                if (ranges != null) follower.ranges = ranges;
            } catch (DLogException.Unavailable error) {
                // A consumer waits through outages.
            }
            add(topic, follower.takeReady());
        });
        if (stale) refreshedAt = System.nanoTime();
        var records = kafka.poll(timeout);
        for (var record : records) {
            var follower = followers.get(record.topic());
            if (follower != null) follower.positions.put(record.partition(), record.offset() + 1);
        }
        return records;
    }

    private void add(String topic, Map<Integer, Long> starts) {
        if (starts.isEmpty()) return;
        var assignment = new HashSet<>(kafka.assignment());
        starts.keySet().forEach(number -> assignment.add(new TopicPartition(topic, number)));
        kafka.assign(assignment);
        starts.forEach((number, offset) -> kafka.seek(new TopicPartition(topic, number), offset));
    }

    /** Returns all further records, and waits for them without a limit. Closing the cursor closes the consumer. */
    public Cursor<ConsumerRecord<byte[], byte[]>> records() { return recordsBefore(null, null, null); }

    /** Reads each generation of partitions up to their ends. With nulls, it follows the assignment without an end. */
    Cursor<ConsumerRecord<byte[], byte[]>> recordsBefore(String topic, Iterator<Map<Integer, Long>> generations,
            Map<Integer, Long> ends) {
        return new Cursor<>(() -> {
            Errors.check(!closed, "the consumer is closed");
            long deadline = unread.isEmpty() ? client.deadline() : 0;
            for (long progress = -1; unread.isEmpty(); ) {
                if (ends != null) {
                    long remaining = call("read records", READS, () -> {
                        while (pauseAt(ends) == 0 && generations.hasNext()) add(topic, generations.next());
                        return pauseAt(ends);
                    });
                    if (remaining == 0) return null;
                    if (remaining != progress) deadline = client.deadline();
                    progress = remaining;
                    if (System.nanoTime() - deadline > 0) {
                        throw new DLogException.Unavailable("timed out reading records");
                    }
                }
                for (var record : poll(WAKE_INTERVAL)) {
                    if (ends == null || record.offset() < ends.get(record.partition())) unread.add(record);
                }
            }
            return unread.remove();
        }, this::close);
    }

    /** Returns the number of unread offsets. Positions also pass transaction markers and aborted records. */
    private long pauseAt(Map<Integer, Long> ends) {
        long total = 0;
        for (TopicPartition partition : kafka.assignment()) {
            long remaining = Math.max(0, ends.get(partition.partition()) - kafka.position(partition));
            if (remaining == 0) kafka.pause(List.of(partition));
            total += remaining;
        }
        return total;
    }

    Map<TopicPartition, OffsetAndMetadata> nextOffsets(Iterable<ConsumerRecord<byte[], byte[]>> records) {
        Errors.check(group != null, "only a consumer group can commit offsets; call group() on the builder");
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        for (var record : records) {
            offsets.merge(new TopicPartition(record.topic(), record.partition()),
                    new OffsetAndMetadata(record.offset() + 1, record.leaderEpoch(), ""),
                    (old, next) -> old.offset() > next.offset() ? old : next);
        }
        return offsets;
    }

    /**
     * Marks the records, and all earlier ones in their partitions, as processed by the group.
     *
     * @throws DLogException.Conflict during a rebalance, after which another member may get the same records
     */
    public void commit(Iterable<ConsumerRecord<byte[], byte[]>> records) {
        var offsets = nextOffsets(records);
        call("commit offsets of group '" + group + "'", WRITES, () -> { kafka.commitSync(offsets); return null; });
    }

    /** Makes the consumer return the records and their successors again, for example after an aborted transaction. */
    public void rewind(Iterable<ConsumerRecord<byte[], byte[]>> records) {
        var offsets = new HashMap<TopicPartition, Long>();
        for (var part : List.of(records, unread)) {
            part.forEach(each ->
                    offsets.merge(new TopicPartition(each.topic(), each.partition()), each.offset(), Math::min));
        }
        unread.clear();
        call("rewind the consumer", READS, () -> {
            offsets.keySet().retainAll(kafka.assignment());
            offsets.forEach(kafka::seek);
            return null;
        });
    }

    /** Leaves the group, and interrupts a poll in another thread. */
    @Override
    public void close() {
        synchronized (this) {
            if (closed) return;
            closed = true;
        }
        client.forget(this);
        kafka.wakeup();
        synchronized (lock) {
            kafka.close(CloseOptions.timeout(group == null ? Duration.ZERO : client.config.timeout));
        }
    }
}
