package dlog;

import static org.junit.jupiter.api.Assertions.*;

import dlog.DLogException.*;
import dlog.testing.TestNode;
import java.math.BigDecimal;
import java.time.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class QueriesTest extends Support {
    @Test
    void statementsReturnRowsAndClassifiedErrors(DLogClient client) {
        client.execute("CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR)");
        assertEquals("it's \\", client.execute("INSERT INTO t VALUES (?, ?) RETURNING s", 1, "it's \\").scalar());
        assertEquals(1, client.execute("SELECT 1; UPDATE t SET s = '?'").rowCount());
        var moment = Instant.parse("2020-01-02T03:04:05.678Z");
        assertEquals(Map.of("at", moment.atOffset(ZoneOffset.UTC), "list", List.of(1, 2)),
                client.querySql("SELECT ?::TIMESTAMPTZ AS at, ARRAY[1, 2] AS list", moment).toList().get(0));
        Map.of("SELECT * FROM missing", NotFound.class, "CREATE TABLE t (n INT)", AlreadyExists.class,
                "SELEC", Rejected.class, "BEGIN", Usage.class, "SET TimeZone = 'Asia/Tokyo'", Usage.class,
                "SELECT 1\0 WHERE false", Usage.class, "SELECT 1 AS a, 2 AS a", Usage.class)
                .forEach((statement, kind) -> assertThrows(kind, () -> client.execute(statement), statement));
        client.execute("SELECT 1; /* hidden */ SET TimeZone = 'Pacific/Chatham'");
        assertNotEquals("Pacific/Chatham", client.execute("SELECT current_setting('TimeZone')").scalar());
        assertThrows(Usage.class, () -> client.execute("SELECT ?, ?", 1));
        assertEquals("23505",
                assertThrows(Rejected.class, () -> client.execute("INSERT INTO t VALUES (1, '')")).code());
        assertThrows(Rejected.class, () -> client.querySql("DELETE FROM t"));
    }

    @Test
    void recordTimeShowsImportedHistory(TestNode node, DLogClient client) {
        client.execute("CREATE TABLE t (n INT)");
        client.execute("INSERT INTO t (n, _timestamp) VALUES (1, '2020-01-01Z')");
        String query = "SELECT n FROM t AT (TIMESTAMP => '2021-01-01Z')";
        assertEquals(List.of(), client.querySql(query).toList());
        try (var byRecordTime = node.client().timeout(PATIENCE).recordTime(true).connect()) {
            assertEquals(List.of(Map.of("n", 1)), byRecordTime.querySql(query).toList());
            assertEquals(1, byRecordTime.execute(query).scalar());
        }
    }

    @Test
    void anEndlessQueryCanBeAbandoned(DLogClient client) {
        var rows = client.querySql("SELECT * FROM range(1000000000000)");
        assertEquals(2500, rows.stream().limit(2500).count());
        rows.close();
        assertThrows(Usage.class, rows::hasNext);
        assertEquals(List.of(Map.of("n", 1)), client.querySql("SELECT 1 AS n").toList());
    }

    @Test
    void aSqlTransactionCommitsRollsBackOrConflicts(DLogClient client) {
        client.execute("CREATE TABLE t (id INT PRIMARY KEY, n BIGINT)");
        client.execute("INSERT INTO t VALUES (1, 0)");
        Consumer<SqlTransaction> add = tx -> tx.execute("UPDATE t SET n = n + ?", 1);
        assertThrows(ArithmeticException.class,
                () -> client.transactSql(add.andThen(tx -> { throw new ArithmeticException(); })));
        assertThrows(Usage.class, () -> client.transactSql(
                add.andThen(tx -> assertThrows(Rejected.class, () -> tx.execute("SELECT error('ignored')")))));
        assertThrows(Conflict.class, () -> client.transactSql(tx -> {
            tx.execute("SELECT n FROM t");
            client.execute("UPDATE t SET n = 10");
            add.accept(tx);
        }));
        client.transactSql(add);
        assertEquals(11L, client.execute("SELECT n FROM t").scalar());
    }

    @Test
    void aSubscriptionYieldsRowsAndThenChanges(DLogClient client) {
        client.execute("CREATE TABLE t (id BIGINT PRIMARY KEY, s VARCHAR)");
        client.execute("INSERT INTO t VALUES (1, 'it''s')");
        var changes = client.streamSql("SELECT id FROM t WHERE s = ?", "it's");
        Change first = changes.next();
        assertEquals(new Change(first.key(), false, Map.of("id", 1L), first.token()), first);
        client.execute("DELETE FROM t");
        Change second = changes.next();
        assertEquals(List.of(first.key(), true), List.of(second.key(), second.deleted()));
        CompletableFuture.runAsync(changes::close);
        assertThrows(Usage.class, changes::next);
        assertThrows(NotFound.class, () -> client.streamSql("SELECT * FROM missing").next());
    }

    /** Queues each signal. */
    private static final class Probe implements Flow.Subscriber<Object> {
        private final BlockingQueue<Object> signals = new LinkedBlockingQueue<>();
        final Flow.Subscription subscription;

        Probe(Cursor<?> cursor) throws InterruptedException {
            cursor.publisher().subscribe(this);
            subscription = (Flow.Subscription) next();
        }

        Object next() throws InterruptedException { return signals.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS); }

        @Override public void onSubscribe(Flow.Subscription subscription) { signals.add(subscription); }
        @Override public void onNext(Object item) { signals.add(item); }
        @Override public void onError(Throwable error) { signals.add(error.getClass()); }
        @Override public void onComplete() { signals.add("complete"); }
    }

    @Test
    void aPublisherRespectsDemandAndCancellation() throws Exception {
        var numbers = new ArrayDeque<>(List.of(1, 2, 3));
        var released = new Semaphore(0);
        var cursor = new Cursor<>(numbers::poll, released::release);
        var probe = new Probe(cursor);
        assertEquals(Usage.class, new Probe(cursor).next());
        probe.subscription.request(1);
        assertEquals(1, probe.next());
        probe.subscription.request(0);
        assertEquals(IllegalArgumentException.class, probe.next());

        probe = new Probe(new Cursor<>(new ArrayDeque<>(List.of(1, 2))::poll, released::release));
        probe.subscription.request(Long.MAX_VALUE);
        probe.subscription.request(Long.MAX_VALUE);
        assertEquals(List.of(1, 2, "complete"), List.of(probe.next(), probe.next(), probe.next()));
        probe = new Probe(new Cursor<>(() -> { throw new ArithmeticException(); }, () -> {}));
        assertEquals(ArithmeticException.class, probe.next());
        new Probe(new Cursor<>(() -> 1, released::release)).subscription.cancel();
        assertTrue(released.tryAcquire(3, PATIENCE.toSeconds(), TimeUnit.SECONDS));
    }

    @Test
    void cypherKeepsParametersExact(DLogClient client) {
        client.execute("CREATE GRAPH g");
        Map<String, Object> values = Map.of("s", "it's \"\\ ?", "n", Long.MAX_VALUE);
        client.queryCypher("g", "CREATE (:N {s: $s, n: $n})", values);
        String query = "MATCH (x) RETURN x.s AS s, x.n AS n";
        assertEquals(List.of(values), client.queryCypher("g", query, Map.of()).rows());
        assertEquals(List.of(), client.queryCypher("g", query, Map.of(), Instant.now().minusSeconds(3600)).rows());
    }

    @Test
    void factsKeepTheirTypesAndTheirHistory(DLogClient client) {
        Facts facts = client.facts("facts");
        var moment = Instant.parse("2020-01-02T03:04:00Z");
        for (Object value : List.of("it's \"\\n\n", true, -7L, 1.5, 2e23, Double.NEGATIVE_INFINITY,
                new BigDecimal("1.25"), LocalDate.of(2020, 1, 2), moment.atOffset(ZoneOffset.UTC),
                Term.entity("b c"))) {
            facts.transaction().add("a", "p", "overridden").set("a", "p", value).commit();
            assertEquals(List.of(value), facts.entity("a").stream().map(Facts.Fact::value).toList());
        }
        assertTrue(Term.encode(2e23).startsWith("\"2.0E23\""));
        facts.transaction().valid(moment, null).source("census").add("ann", "city", "Oslo").commit();
        assertEquals("Oslo", client.querySparql("facts", "SELECT ?c { <ann> <city> ?c }", null, moment).scalar());
        assertEquals(List.of(), facts.entity("ann", null, moment.minusSeconds(1)));
        assertEquals(List.of(), facts.entity("ann", moment, null));
        facts.transaction().remove("ann", "city", "Oslo").commit();
        var history = facts.history("ann", "city");
        assertEquals(List.of(2, "census", moment, true),
                List.of(history.size(), history.get(0).source(), history.get(0).validFrom(), history.get(1).removed()));
    }
}
