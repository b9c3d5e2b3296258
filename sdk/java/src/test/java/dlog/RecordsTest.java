package dlog;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import dlog.DLogException.*;
import dlog.testing.TestNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RecordsTest extends Support {
    private static final Map<String, String> COMPACTED = Map.of("cleanup.policy", "compact");

    @Test
    void consumersStartWhereTheyAreTold(DLogClient client) {
        long base = System.currentTimeMillis() - 3_600_000;
        for (byte index = 0; index < 3; index++) {
            client.produce(new ProducerRecord<>("t", null, base + index, null, new byte[] {(byte) ('a' + index)}));
        }
        assertEquals("a b c", join(client.consume("t", Start.BEGINNING)));
        assertEquals("b c", join(client.consume("t", new Start.Time(Instant.ofEpochMilli(base + 1)))));
        assertEquals("c", join(client.consume("t", new Start.Offsets(Map.of(0, 2L)))));
        assertEquals("", join(client.consume("t", new Start.Time(Instant.now()))));
        var consumer = client.consumer("t").start(Start.END).open();
        assertTrue(consumer.poll(Duration.ZERO).isEmpty());
        client.produce("t", null, "d");
        assertEquals("d", join(consumer.poll(PATIENCE)));
        CompletableFuture.runAsync(consumer::close);
        assertThrows(Usage.class, () -> consumer.poll(PATIENCE));
        assertThrows(Usage.class, client.consumer("").group("g")::open);
        assertThrows(Usage.class, client.consumer("t").group("")::open);
        assertThrows(NotFound.class, () -> client.consume("missing", Start.BEGINNING));
        assertThrows(NotFound.class, () -> client.consume("t", new Start.Offsets(Map.of(1, 0L))));
        assertThrows(NotFound.class,
                () -> client.consumer("t").start(new Start.Offsets(Map.of(0, 99L))).open().poll(PATIENCE));
    }

    @Test
    void noRecordIsLostBetweenCursorsPollsAndRewinds(DLogClient client) {
        for (String value : List.of("a", "b", "c")) client.produce("t", null, value);
        var consumer = client.consumer("t").open();
        var cursor = consumer.records();
        consumer.rewind(List.of(cursor.next()));
        assertEquals("a", join(List.of(cursor.next())));
        client.produce("t", null, "d"); // A consumer that skips records fails the test instead of waiting.
        assertEquals("b", join(List.of(consumer.records().next())));
        assertEquals("c", join(List.of(consumer.poll(PATIENCE).iterator().next())));
    }

    @Test
    void aGroupResumesAfterItsCommit(DLogClient client) {
        client.produce("t", null, "a");
        client.produce("t", null, "b");
        try (var consumer = client.consumer("t").group("g").open()) {
            consumer.commit(List.of(consumer.records().next()));
        }
        assertEquals(Map.of(new TopicPartition("t", 0), 1L), client.admin().groupOffsets("g"));
        try (var consumer = client.consumer("t").group("g").open()) {
            assertEquals("b", join(consumer.poll(PATIENCE)));
        }
        assertEquals(List.of("g"), client.admin().groups());
        client.admin().deleteGroup("g");
        assertThrows(NotFound.class, () -> client.admin().deleteGroup("g"));
    }

    @Test
    void aClosingProducerAcceptsNoRecordThatItWouldDrop(DLogClient client) throws Exception {
        var producer = client.producer(Map.of("linger.ms", 60_000));
        client.produce("t", null, "x");
        var late = new CompletableFuture<Object>();
        // This callback runs during the flush of close().
        producer.kafka().send(new ProducerRecord<>("t", new byte[1]),
                (metadata, error) -> late.completeAsync(() -> producer.send("t", null, "late"), Runnable::run));
        producer.close();
        assertInstanceOf(Usage.class, assertThrows(ExecutionException.class, late::get).getCause());
    }

    @Test
    void flushReportsFailuresAndCloseFlushes(TestNode node, DLogClient client) {
        var closing = node.client().timeout(PATIENCE).connect();
        var producer = closing.producer(Map.of("linger.ms", 60_000));
        producer.send("t", null, new byte[8 << 20]);
        assertThrows(Rejected.class, producer::flush);
        producer.send("t", null, "last");
        closing.close();
        assertThrows(Usage.class, () -> producer.send("t", null, "late"));
        assertThrows(Usage.class, () -> closing.produce("t", null, "late"));
        assertThrows(Usage.class, () -> closing.execute("SELECT 1"));
        assertEquals("last", join(client.consume("t", Start.BEGINNING)));
    }

    @Test
    void aTransactionCommitsOrAbortsAsAWhole(DLogClient client) {
        // A metadata request during the fenced commit would make its outcome unknown.
        var producer = client.transactionalProducer("id", Map.of("metadata.max.age.ms", 3_600_000));
        assertThrows(Rejected.class, () -> producer.transact(tx -> {
            tx.send("t", null, "aborted");
            tx.flush();
            tx.send("t", null, new byte[8 << 20]);
        }));
        assertEquals("", join(client.consume("t", Start.BEGINNING)));
        producer.transact(tx -> tx.send("t", null, "a"));
        assertThrows(Fenced.class, () -> producer.transact(tx -> {
            tx.send("t", null, "fenced");
            tx.flush();
            client.transactionalProducer("id", Map.of());
        }));
        assertThrows(Usage.class, () -> producer.transact(tx -> {}));
        client.transact(tx -> tx.send("t", null, "b"));
        assertEquals("a b", firstValues(client, "t", 2));
    }

    @Test
    void offsetsCommitWithTheirTransaction(DLogClient client) {
        client.produce("in", null, "a");
        var consumer = client.consumer("in").group("g").open();
        var first = consumer.poll(PATIENCE);
        assertThrows(ArithmeticException.class, () -> client.transact(tx -> {
            tx.send("out", null, "aborted");
            tx.sendOffsets(consumer, first);
            throw new ArithmeticException();
        }));
        assertEquals(Map.of(), client.admin().groupOffsets("g"));
        consumer.rewind(first);
        var again = consumer.poll(PATIENCE);
        client.transact(tx -> {
            tx.send("out", null, join(again));
            tx.sendOffsets(consumer, again);
        });
        var committed = Map.of(new TopicPartition("in", 0), 1L);
        assertTimeoutPreemptively(PATIENCE, () -> {
            while (!client.admin().groupOffsets("g").equals(committed)) Thread.sleep(10);
        });
        client.transact(tx -> {
            tx.sendOffsets(consumer, again);
            assertEquals(committed, client.admin().groupOffsets("g"));
        });
        assertEquals("a", firstValues(client, "out", 1));
    }

    @Test
    void produceFollowsARecreatedOrGrownTopic(DLogClient client) {
        Admin admin = client.admin();
        client.produce("t", 7, "v");
        admin.deleteTopic("t");
        assertThrows(NotFound.class, () -> admin.deleteTopic("t"));
        admin.createTopic("t", 8, Map.of());
        assertThrows(AlreadyExists.class, () -> admin.createTopic("t", Map.of()));
        assertEquals(3, client.produce("t", 7, "v").partition());
        admin.addPartitions("t", 13);
        assertEquals(8, client.produce("t", 7, "v").partition());
        assertEquals(List.of("t"), admin.topics());
        admin.alterSettings("t", Map.of("retention.ms", "12345678"));
        assertEquals("12345678", admin.settings("t").get("retention.ms"));
        admin.alterSettings("t", Map.of(), "retention.ms");
        assertNotEquals("12345678", admin.settings("t").get("retention.ms"));
        assertThrows(Rejected.class, () -> admin.alterSettings("t", Map.of("no.such.setting", "1")));
    }

    @Test
    void concurrentCompareAndSetsLoseNoUpdate(DLogClient client) throws Exception {
        client.admin().createTopic("t", 2, COMPACTED);
        Table table = client.table("t");
        Callable<Void> addFive = () -> {
            for (int done = 0; done < 5; ) {
                Entry entry = table.get("n");
                try {
                    table.compareAndSet("n", entry.version(), entry.exists() ? entry.as(int.class) + 1 : 1);
                    done++;
                } catch (Conflict lost) {
                    assertTrue(lost.getMessage().contains("expected offset"));
                }
            }
            return null;
        };
        var threads = Executors.newCachedThreadPool();
        for (var result : threads.invokeAll(Collections.nCopies(4, addFive))) result.get();
        threads.shutdown();
        assertEquals("20", table.get("n").value());
        assertThrows(Usage.class, () -> table.put("n", new byte[] {(byte) 0xff}));
    }

    record Row(long n) {}

    @Test
    void aTableAcceptsAnySpellingOfAKey(DLogClient client) {
        client.execute("CREATE TABLE p (a CHAR(3), b NUMERIC(5,2), n INT, PRIMARY KEY (a, b)) WITH (partitions=3)");
        client.execute("CREATE TABLE c (id INT PRIMARY KEY, n INT) WITH (partitions=3, \"key.format\"='{\"id\":0}')");
        Table plain = client.table("p"), connected = client.table("c");
        var watch = plain.watch(List.of("x", "5.0"));
        assertEquals("[\"x\",5.00]", watch.next().key());
        long version = plain.put(List.of("x ", 5), new Row(1));
        assertEquals(List.of(version, version), List.of(watch.next().version(), plain.get(List.of("x", 5)).version()));
        long other = connected.put("07", new Row(2));
        assertEquals(2L, client.execute("SELECT n::BIGINT FROM c WHERE id = 7").scalar());
        assertThrows(Conflict.class, () -> connected.compareAndDelete(7, other + 1));
        connected.compareAndDelete(7, other);
        assertThrows(Usage.class, () -> connected.watch(7));
    }

    @Test
    void aTableAgreesWithSql(DLogClient client) {
        client.execute("CREATE TABLE t (a VARCHAR, b INT, n BIGINT NOT NULL, PRIMARY KEY (a, b)) WITH (partitions=3)");
        client.execute("INSERT INTO t VALUES ('x', 1, 9007199254740993)");
        Table table = client.table("t");
        List<Object> key = List.of("x", 1), other = List.of("y", 1);
        var watch = table.watch(key);
        Entry first = watch.next();
        assertEquals(new Row(9007199254740993L), first.as(Row.class));
        long version = table.compareAndSet(key, first.version(), new Row(2));
        table.compareAndSet(other, Entry.ABSENT, Map.of("n", 3));
        assertThrows(Conflict.class, () -> table.compareAndDelete(key, first.version()));
        assertEquals(5L, client.execute("SELECT sum(n)::BIGINT FROM t").scalar());
        assertEquals(List.of(table.get(other)), table.scan("[\"y\"").toList());
        table.compareAndDelete(key, version);
        assertEquals(List.of(version, Entry.ABSENT), List.of(watch.next().version(), watch.next().version()));
        assertEquals(List.of(false, true), table.getMany(List.of(key, other)).stream().map(Entry::exists).toList());
        Table earlier = table.at(Instant.now().minusSeconds(3600));
        assertFalse(earlier.get(other).exists());
        assertThrows(Usage.class, () -> earlier.delete(key));
        for (Object value : new Object[] {null, "text", Map.of()}) {
            assertThrows(Usage.class, () -> table.put(key, value));
        }
    }

    @Test
    void aTableRejectsWritesThatItCannotMakeSafely(DLogClient client) {
        client.execute("CREATE TABLE parent (id INT PRIMARY KEY, n INT CHECK (n > 0))");
        client.execute("CREATE TABLE child (id INT PRIMARY KEY, parent INT REFERENCES parent (id))");
        assertThrows(Usage.class, () -> client.table("child").put(1, "{}"));
        assertThrows(Usage.class, () -> client.table("parent").delete(1));
        assertThrows(NotFound.class, () -> client.table("missing"));
        client.admin().createTopic("valid",
                Map.of("cleanup.policy", "compact", "schema", "n INT", "schema.validation", "true"));
        assertThrows(Rejected.class, () -> client.table("valid").compareAndSet(1, Entry.ABSENT, Map.of("n", "text")));
        assertThrows(Conflict.class, () -> client.table("valid").compareAndSet(1, 5, Map.of("n", 1)));
        client.admin().createTopic("misplaced", 8, COMPACTED);
        client.produce(new ProducerRecord<>("misplaced", 0, new byte[] {'7'}, new byte[1]));
        assertThrows(Usage.class, () -> client.table("misplaced").put(7, "w"));
    }

    @Test
    void receiptsProveWhatWasWritten(TestNode node, DLogClient client, @TempDir Path directory) throws Exception {
        var notarized = client.notarize("notary", Content.read(Files.writeString(directory.resolve("f"), "We agree.")));
        var keys = List.of(client.logKeys("notary", 0));
        assertTrue(Receipt.verify(notarized.text(), keys, Content.of("We agree.".getBytes(UTF_8))).isTrusted());
        for (byte[] value : new byte[][] {null, {}, new byte[500_000]}) {
            var record = new ProducerRecord<byte[], byte[]>("notary", value);
            record.headers().add("h", null);
            assertArrayEquals(value, client.writeWithProof(record).value());
        }
        client.produce("plain", null, "x");
        assertThrows(Usage.class, () -> client.writeWithProof("plain", null, "x"));
        assertThrows(NotFound.class, () -> client.prove(new Position("notary", 0, 99), null));
        var foreign = VectorsTest.keys(VectorsTest.vectors("receipts.json").get(0));
        try (var pinned = node.client().timeout(PATIENCE).logKeys(foreign).connect()) {
            assertThrows(Verification.class, () -> pinned.writeWithProof("notary", null, "x"));
        }
    }
}
