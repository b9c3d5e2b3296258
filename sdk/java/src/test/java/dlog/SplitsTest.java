package dlog;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import dlog.DLogException.*;
import dlog.testing.TestNode;
import java.util.*;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.junit.jupiter.api.Test;

class SplitsTest extends Support {
    private static final int KEYS = 16;
    private static final Comparator<Integer> BY_KEY = Comparator.comparing(value -> value % KEYS);

    private static void topic(TestNode node, String line) throws Exception {
        run((Object[]) ("dlog topic " + line + " --bootstrap " + node.address("listen")).split(" "));
    }

    private static void send(RecordProducer producer, int first, int end) {
        for (int value = first; value < end; value++) producer.send("t", "" + value % KEYS, "" + value);
    }

    private static void assertKeyOrder(int count, Stream<ConsumerRecord<byte[], byte[]>> records) {
        assertEquals(IntStream.range(0, count).boxed().sorted(BY_KEY).toList(),
                records.map(record -> Integer.valueOf(new String(record.value(), UTF_8))).sorted(BY_KEY).toList());
    }

    @Test
    void keysStayInOrderThroughSplitsAndMerges(TestNode node, DLogClient client) throws Exception {
        client.admin().createTopic("t", 1, Map.of("partitioning", "range"));
        var early = client.consumer("t").open();
        int count = 0;
        try (var producer = client.producer()) {
            for (String change : List.of("describe t", "split t 0", "split t 1", "merge t 4 2")) {
                topic(node, change);
                send(producer, count, count += 2000);
            }
        }
        assertKeyOrder(count, client.consume("t", Start.BEGINNING).stream());
        assertKeyOrder(count, early.records().stream().limit(count));
        assertKeyOrder(count, client.consumer("t").open().records().stream().limit(count));
        var all = new ArrayList<ConsumerRecord<byte[], byte[]>>();
        try (var member = client.consumer("t").group("g").setting("heartbeat.interval.ms", 100).open()) {
            while (all.size() < count) {
                var records = member.poll(PATIENCE);
                assertFalse(records.isEmpty());
                records.forEach(all::add);
                member.commit(records);
            }
        }
        assertKeyOrder(count, all.stream());
        assertThrows(Usage.class, client.consumer("t").group("g").start(Start.END)::open);
    }

    @Test
    void aVlsnWriterFollowsASplit(TestNode node, DLogClient client) throws Exception {
        client.admin().createTopic("t", 1, Map.of("partitioning", "range"));
        try (var producer = client.producer()) {
            var writer = new Vlsn.Writer(producer, "t", "w", 0);
            for (int value = 0; value < 40; value++) {
                if (value == 20) topic(node, "split t 0");
                writer.send("" + value % KEYS, "" + value);
            }
        }
        assertKeyOrder(40, client.consume("t", Start.BEGINNING).stream());
    }

    @Test
    void aSplitFailsATransactionButNoSingleWrite(TestNode node, DLogClient client) throws Exception {
        client.admin().createTopic("t", 1, Map.of("partitioning", "range"));
        var producer = client.transactionalProducer("id", Map.of());
        producer.transact(tx -> send(tx, 0, 20));
        client.produce("t", "4", "20");
        topic(node, "split t 0");
        assertThrows(Conflict.class, () -> producer.transact(tx -> send(tx, 21, 41)));
        producer.transact(tx -> send(tx, 21, 41));
        client.produce("t", "9", "41");
        assertKeyOrder(42, client.consumer("t").open().records().stream().limit(42));
    }
}
