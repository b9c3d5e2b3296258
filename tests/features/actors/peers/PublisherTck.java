package dlog;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Flow;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.reactivestreams.FlowAdapters;
import org.reactivestreams.tck.TestEnvironment;
import org.reactivestreams.tck.flow.FlowPublisherVerification;
import org.testng.annotations.AfterClass;
import org.testng.annotations.BeforeClass;
import org.testng.annotations.Test;

/** The Reactive Streams TCK, on the records of a topic. tck_test.py runs it against the node in DLOG_BOOTSTRAP. */
public final class PublisherTck extends FlowPublisherVerification<Long> {
    private static final int RECORDS = 2000, RECORD_BYTES = 4096;
    /** Only a failing test waits this long. */
    private static final long PATIENCE_MS = 1000 * Long.parseLong(System.getenv("DLOG_PATIENCE_S"));
    /** The TCK waits this long for a signal that must not come. A busy machine cannot make that fail. */
    private static final long SILENCE_MS = 200;
    /**
     * Four tests sleep this long, and then check only once: that a cancelled subscriber is released (§3.13), and that
     * invalid demand is an error (§3.9; version 1.0.4 gives up after its first poll, whatever the timeout).
     */
    private static final long SLEEP_MS = 10_000;
    private static final TestEnvironment ENVIRONMENT = new TestEnvironment(PATIENCE_MS, SILENCE_MS, SLEEP_MS);
    private DLogClient client;

    public PublisherTck() { super(ENVIRONMENT, SLEEP_MS); }

    @BeforeClass
    public void fillTopic() {
        client = DLogClient.builder().profile("").timeout(Duration.ofMillis(PATIENCE_MS)).connect();
        client.admin().createTopic("numbers", 1, Map.of());
        try (var producer = client.producer()) {
            for (long number = 0; number < RECORDS; number++) producer.send("numbers", number, new byte[RECORD_BYTES]);
        }
    }

    @AfterClass
    public void closeClient() { client.close(); }

    /** The TCK compares elements with equals, which ConsumerRecord lacks. */
    private static Long number(ConsumerRecord<byte[], byte[]> record) {
        return Long.valueOf(new String(record.key(), UTF_8));
    }

    /** The last records of the topic are a finite stream. Only an overflow test needs more, and gets an endless one. */
    @Override
    public Flow.Publisher<Long> createFlowPublisher(long elements) {
        return Cursor.publisherOf(() -> (elements > RECORDS ? client.consumer("numbers").open().records()
                : client.consume("numbers", new Start.Offsets(Map.of(0, RECORDS - elements))))
                .map(PublisherTck::number));
    }

    @Override
    public Flow.Publisher<Long> createFailedFlowPublisher() {
        return Cursor.publisherOf(() -> client.consume("missing", Start.BEGINNING).map(PublisherTck::number));
    }

    /** The TCK would also accept a publisher that reads the whole topic into memory. */
    @Test
    public void fetchingFollowsDemand() throws Exception {
        int fetchBytes = 64 * 1024;
        var consumer = client.consumer("numbers").setting("max.partition.fetch.bytes", fetchBytes).open();
        var subscriber = ENVIRONMENT.newManualSubscriber(
                FlowAdapters.toPublisher(consumer.records().map(PublisherTck::number).publisher()));
        for (long number = 0; number < RECORDS; number++) {
            if (subscriber.requestNextElement() != number) throw new AssertionError("expected element " + number);
            if (number % 500 != 0) continue;
            subscriber.expectNone();
            double received = consumer.kafka().metrics().values().stream()
                    .filter(metric -> metric.metricName().name().equals("incoming-byte-total")
                            && metric.metricName().group().equals("consumer-metrics"))
                    .mapToDouble(metric -> (Double) metric.metricValue()).sum();
            // The consumer holds one fetch, and requests the next. The margin also covers the protocol's own bytes.
            double ahead = received - number * RECORD_BYTES;
            if (ahead <= 0 || ahead >= 6 * fetchBytes) {
                throw new AssertionError("fetched " + ahead + " bytes ahead of the demand");
            }
        }
        subscriber.cancel();
        ENVIRONMENT.verifyNoAsyncErrorsNoDelay();
    }
}
