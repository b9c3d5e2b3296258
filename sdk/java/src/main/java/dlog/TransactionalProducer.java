package dlog;

import static dlog.Errors.Effect.READS;
import static dlog.Errors.Effect.WRITES;

import dlog.DLogException.*;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.Metric;

/** Writes records and consumer offsets atomically. Use it from one thread at a time, and send only in a transaction. */
public final class TransactionalProducer extends RecordProducer {
    private DLogException abortReason;
    private Metric requests;

    TransactionalProducer(DLogClient client, String id, Map<String, ?> settings) {
        super(client, settings(client, id, settings));
        try {
            Errors.run("initialize the transactional ID '" + id + "'", READS, kafka::initTransactions);
        } catch (DLogException error) {
            abandon();
            throw error;
        }
    }

    private static Map<String, Object> settings(DLogClient client, String id, Map<String, ?> overrides) {
        var settings = new HashMap<String, Object>(overrides);
        settings.put("transactional.id", id);
        settings.putIfAbsent("transaction.timeout.ms", Math.max(60_000, Config.millis(client.config.timeout)));
        return settings;
    }

    /**
     * Commits the records that {@code body} sends, or aborts if it throws. The producer is closed after
     * {@link OutcomeUnknown}, {@link Fenced} or a failed abort.
     *
     * @throws OutcomeUnknown if the commit was not acknowledged; after any other exception, nothing is committed
     */
    public void transact(Consumer<TransactionalProducer> body) {
        Errors.check(!closed, "the producer is closed");
        Errors.run("begin a transaction", READS, kafka::beginTransaction);
        boolean committed = false;
        try {
            body.accept(this);
            flush();
            try {
                commit();
            } catch (OutcomeUnknown | Fenced error) {
                abandon();
                throw error;
            }
            committed = true;
        } finally {
            if (!committed && !closed) abort();
        }
    }

    /**
     * kafka-clients repeats a commit without reporting it, and the first attempt may have taken effect. A failure is
     * therefore conclusive only if it is the response to the only request. Authentication is not counted as a request.
     */
    private void commit() {
        double before = requestsSent();
        try {
            Errors.run("commit the transaction", WRITES, kafka::commitTransaction);
        } catch (DLogException error) {
            if (error instanceof OutcomeUnknown
                    || requestsSent() - before <= (error instanceof Authentication ? 0 : 1)) throw error;
            throw new OutcomeUnknown("an earlier attempt of the commit may have taken effect: " + error.getMessage())
                    .with(error.code(), error.getCause());
        }
    }

    /** Returns NaN, which makes each failure inconclusive, if the metric is missing. */
    private double requestsSent() {
        if (requests == null) {
            requests = kafka.metrics().values().stream().filter(each -> each.metricName().name().equals("request-total")
                    && each.metricName().group().equals("producer-metrics")).findAny().orElse(null);
        }
        return requests == null ? Double.NaN : (Double) requests.metricValue();
    }

    private void abort() {
        try {
            kafka.flush(); // No delivery report may reach the next transaction.
            kafka.abortTransaction();
            if (abortReason instanceof Fenced) abandon();
            router.forget();
            failure.set(null);
            abortReason = null;
        } catch (RuntimeException error) {
            abandon(); // The node aborts the transaction when it times out.
        }
    }

    /** Waits until the records are acknowledged. They stay invisible until the commit. A failure forces an abort. */
    @Override
    public void flush() {
        try {
            if (abortReason == null) super.flush();
        } catch (OutcomeUnknown error) {
            abortReason = new Unavailable("records were not acknowledged; the transaction is not committed")
                    .with(error.code(), error.getCause());
        } catch (DLogException error) {
            abortReason = error;
        }
        if (abortReason != null) throw abortReason;
    }

    /**
     * Marks the result of the consumer's latest poll as processed if the transaction commits.
     *
     * @throws Conflict if the group has rebalanced
     */
    public void sendOffsets(RecordConsumer consumer, Iterable<ConsumerRecord<byte[], byte[]>> records) {
        var offsets = consumer.nextOffsets(records);
        Errors.run("add offsets to the transaction", READS,
                () -> kafka.sendOffsetsToTransaction(offsets, consumer.kafka().groupMetadata()));
    }

    /** Closes the producer without committing. */
    @Override
    public void close() { abandon(); }
}
