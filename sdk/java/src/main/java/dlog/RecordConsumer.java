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

        /** Shares the partitions with a group. Without one, the consumer reads the partitions that exist now. */
        public Builder group(String group) { this.group = group; return this; }

        /** The default is the beginning. A group uses it only where it has no valid offset, and only an edge. */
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
            for (String topic : group == null ? topics : List.<String>of()) {
                client.admin().offsets(topic, start)
                        .forEach((id, at) -> offsets.put(new TopicPartition(topic, id), at));
            }
            return new RecordConsumer(this, offsets);
        }
    }

    private static final Duration WAKE_INTERVAL = Duration.ofMillis(100);
    private final DLogClient client;
    private final String group;
    private final KafkaConsumer<byte[], byte[]> kafka;
    private final Object lock = new Object();
    /** The records that a cursor has fetched but not yet returned. */
    private final Queue<ConsumerRecord<byte[], byte[]>> unread = new ArrayDeque<>();
    private volatile boolean closed;

    private RecordConsumer(Builder given, Map<TopicPartition, Long> offsets) {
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
        return call("read records", READS, () -> kafka.poll(timeout));
    }

    /** Returns all further records, and waits for them without a limit. Closing the cursor closes the consumer. */
    public Cursor<ConsumerRecord<byte[], byte[]>> records() { return recordsBefore(null); }

    /** Null means no end. */
    Cursor<ConsumerRecord<byte[], byte[]>> recordsBefore(Map<Integer, Long> ends) {
        return new Cursor<>(() -> {
            Errors.check(!closed, "the consumer is closed");
            long deadline = unread.isEmpty() ? client.deadline() : 0;
            for (long progress = -1; unread.isEmpty(); ) {
                if (ends != null) {
                    long remaining = call("read records", READS, () -> pauseAt(ends));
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
