package dlog;

import static dlog.Errors.Effect.READS;
import static dlog.Errors.Effect.WRITES;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Writes records in batches, without duplicates, and in order within each partition. It is thread-safe. */
public sealed class RecordProducer implements AutoCloseable permits TransactionalProducer {
    final DLogClient client;
    final KafkaProducer<byte[], byte[]> kafka;
    final Router router;
    final AtomicReference<DLogException> failure = new AtomicReference<>();
    volatile boolean closed;
    private final Callback report = (metadata, error) -> {
        if (error != null && failure.get() == null) {
            failure.compareAndSet(null, Errors.translate(error, "write to '" + metadata.topic() + "'", WRITES));
        }
    };

    RecordProducer(DLogClient client, Map<String, ?> settings) {
        this.client = client;
        int timeoutMs = Config.millis(client.config.timeout);
        var all = client.config.kafka(Map.of("enable.idempotence", true, "delivery.timeout.ms", timeoutMs,
                "max.block.ms", timeoutMs), settings);
        Router.declare(all);
        kafka = Errors.call("create a producer", READS,
                () -> new KafkaProducer<>(all, new ByteArraySerializer(), new ByteArraySerializer()));
        router = new Router(client, kafka, !settings.containsKey("transactional.id"),
                !"0".equals(String.valueOf(all.get("acks"))));
        client.adopt(this);
    }

    /** Returns the underlying producer. Do not use it for topics with partitioning=range. */
    public KafkaProducer<byte[], byte[]> kafka() { return kafka; }

    /**
     * Queues a record. It blocks only while the queue is full or the topic's partitions are unknown, and at most for
     * the client's timeout. {@link #flush} and {@link #close} report delivery errors, so the result may be ignored.
     */
    public Future<RecordMetadata> send(ProducerRecord<byte[], byte[]> record) {
        Errors.check(!closed, "the producer is closed");
        Future<RecordMetadata> result;
        try {
            result = router.send(record, report);
        } catch (RuntimeException error) {
            throw Errors.translate(error, "write to '" + record.topic() + "'", READS);
        }
        // close() may have flushed already, and then nothing would report this record's error.
        if (closed) throw new DLogException.OutcomeUnknown("the producer was closed while the record was being queued");
        return result;
    }

    /** Queues a record, with the key and value of {@link DLogClient#produce(String, Object, Object)}. */
    public Future<RecordMetadata> send(String topic, Object key, Object value) {
        return send(new ProducerRecord<>(topic, Encoding.keyBytes(key), Encoding.value(value)));
    }

    /**
     * Waits until all queued records are acknowledged or have timed out, and throws the first delivery error since the
     * last flush. Records that were sent after a failed one may have been written. Only one flush gets each error,
     * whichever thread sent the record.
     */
    public void flush() {
        Errors.check(!closed, "the producer is closed");
        awaitDeliveries();
    }

    private void awaitDeliveries() {
        Errors.run("write records", WRITES, router::flush);
        DLogException first = failure.getAndSet(null);
        if (first == null) return;
        router.forget();
        throw first;
    }

    /** Flushes and closes the producer. */
    @Override
    public void close() {
        if (closed) return;
        closed = true; // A later send would miss the flush.
        try {
            awaitDeliveries();
        } finally {
            abandon();
        }
    }

    void abandon() {
        closed = true;
        client.forget(this);
        kafka.close(Duration.ZERO);
    }
}
