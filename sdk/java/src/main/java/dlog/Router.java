package dlog;

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidPartitionsException;

/**
 * Chooses the partitions of one producer's records in topics with partitioning=range, and resends those that a sealed
 * partition rejects. A layout is replaced only while nothing is in flight. Until then, the later records of a rejected
 * one's key go to the same partition and are rejected too, so that none overtakes another.
 */
final class Router {
    private static final Duration RETRY_INTERVAL = Duration.ofMillis(100);
    private static final AtomicInteger PRODUCERS = new AtomicInteger();

    private record Routed(long sequence, long deadline, ProducerRecord<byte[], byte[]> record, Callback callback,
            CompletableFuture<RecordMetadata> result) {
        void finish(RecordMetadata metadata, Exception error) {
            if (callback != null) callback.onCompletion(metadata, error);
            if (error == null) result.complete(metadata);
            else result.completeExceptionally(error);
        }
    }

    private final DLogClient client;
    private final KafkaProducer<byte[], byte[]> kafka;
    private final boolean resends;
    private final boolean hasAcks;
    private final Set<String> plain = ConcurrentHashMap.newKeySet();
    private final Map<String, Ranges> layouts = new HashMap<>();
    private final BlockingQueue<Routed> rejected = new LinkedBlockingQueue<>();
    private final AtomicBoolean scheduled = new AtomicBoolean();
    private long sequence;

    Router(DLogClient client, KafkaProducer<byte[], byte[]> kafka, boolean resends, boolean hasAcks) {
        this.client = client;
        this.kafka = kafka;
        this.resends = resends;
        this.hasAcks = hasAcks;
    }

    /** Declares in a producer's settings that it routes by range. The node removes the prefix from the client ID. */
    static void declare(Map<String, Object> settings) {
        // kafka-clients registers its metrics under the ID, so the default is unique.
        Object id = settings.getOrDefault("client.id", "dlog-java-" + PRODUCERS.incrementAndGet());
        settings.put("client.id", "dlog-ranges." + id);
    }

    /** The callback may be null. */
    Future<RecordMetadata> send(ProducerRecord<byte[], byte[]> record, Callback callback) {
        String topic = record.topic();
        if (record.partition() != null || plain.contains(topic)) return kafka.send(record, callback);
        synchronized (this) {
            if (!rejected.isEmpty()) settle();
            if (layouts.containsKey(topic) || refresh(topic)) {
                if (!hasAcks) throw new DLogException.Usage("'" + topic + "' has partitioning=range, which needs acks");
                var routed = new Routed(sequence++, client.deadline(), record, callback, new CompletableFuture<>());
                send(routed);
                return routed.result;
            }
            plain.add(topic);
        }
        return kafka.send(record, callback);
    }

    /** If the lookup fails, a new topic counts as plain. The node then rejects any misplaced record. */
    private boolean refresh(String topic) {
        try {
            Ranges ranges = client.admin().ranges(topic, client.config.timeout.dividedBy(4));
            if (ranges != null) layouts.put(topic, ranges);
            return ranges != null;
        } catch (DLogException error) {
            return false;
        }
    }

    private void send(Routed routed) {
        var given = routed.record;
        var record = new ProducerRecord<>(given.topic(), layouts.get(given.topic()).route(given.key()),
                given.timestamp(), given.key(), given.value(), given.headers());
        kafka.send(record, (metadata, error) -> {
            if (!(error instanceof InvalidPartitionsException)) {
                routed.finish(metadata, error);
            } else if (!resends || System.nanoTime() - routed.deadline > 0) {
                routed.finish(metadata, new DLogException.Conflict("a partition of '" + given.topic()
                        + "' was split or merged; write the records again").with("InvalidPartitionsException", error));
            } else {
                rejected.add(routed);
                // A callback cannot flush, and the application may not call again for long.
                if (!scheduled.getAndSet(true)) new Thread(this::resend, "dlog-router").start();
            }
        });
    }

    private synchronized void resend() {
        scheduled.set(false);
        if (!rejected.isEmpty()) settle();
    }

    /** Returns when each record is written or has failed. */
    void flush() {
        kafka.flush();
        resend();
    }

    private void settle() {
        kafka.flush();
        for (int attempt = 0; !rejected.isEmpty(); attempt++) {
            if (attempt > 0) LockSupport.parkNanos(RETRY_INTERVAL.toNanos());
            var records = new ArrayList<Routed>();
            rejected.drainTo(records);
            records.sort(Comparator.comparingLong(Routed::sequence));
            records.stream().map(each -> each.record.topic()).distinct().forEach(this::refresh);
            for (Routed each : records) {
                try {
                    send(each);
                } catch (RuntimeException error) {
                    var nowhere = new TopicPartition(each.record.topic(), -1);
                    each.finish(new RecordMetadata(nowhere, -1, 0, -1, -1, -1), error);
                }
            }
            kafka.flush();
        }
    }

    /** Call it after a failure, because a topic may have been created again. */
    synchronized void forget() {
        if (!layouts.isEmpty()) settle();
        plain.clear();
        layouts.clear();
    }
}
