package dlog;

import static dlog.Errors.Effect.READS;
import static dlog.Errors.Effect.WRITES;
import static dlog.Session.literal;
import static dlog.Session.timeArgument;

import dlog.DLogException.*;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.sql.Connection;
import java.time.Duration;
import java.time.Instant;
import java.util.*;
import java.util.concurrent.BlockingDeque;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingDeque;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * A thread-safe client for a DLog cluster, over kafka-clients and pgjdbc.
 * The guide is docs/guides/applications/java-client.md.
 *
 * <p>Failures are {@link DLogException}s. Only the cursors of consumers, watches and subscriptions wait without a
 * limit.
 */
public final class DLogClient implements AutoCloseable {
    /**
     * Configures a client. As in the CLI, the builder overrides the profile, which overrides the environment.
     * Credentials and TLS apply to all three listeners.
     */
    public static final class Builder {
        String address, postgres, http, profile, user, password;
        boolean tls, recordTime;
        Path ca, certificate, key;
        List<String> logKeys;
        Duration timeout = Duration.ofSeconds(30), queryTimeout = Duration.ofMinutes(10);
        final Map<String, Object> kafkaSettings = new HashMap<>();

        private Builder() {}

        /** Sets the Kafka listeners, as "HOST:PORT,HOST:PORT". The default is DLOG_BOOTSTRAP, then 127.0.0.1:9092. */
        public Builder address(String listeners) { address = listeners; return this; }

        /** Sets the PostgreSQL listeners. The default is those that the cluster advertises. */
        public Builder postgres(String listeners) { postgres = listeners; return this; }

        /**
         * Sets the HTTP listeners, which may start with http:// or https://. By default they are discovered.
         */
        public Builder http(String listeners) { http = listeners; return this; }

        /** Selects a profile saved by {@code dlog profile add}. The default is DLOG_PROFILE, and "" selects none. */
        public Builder profile(String name) { profile = name; return this; }

        /** Sets the user for SCRAM authentication. */
        public Builder user(String name) { user = name; return this; }

        /** Sets the password. The default is that of the profile's user, and then DLOG_PASSWORD. */
        public Builder password(String secret) { password = secret; return this; }

        /** Enables TLS, and verifies certificates and host names with the JVM's trust store. */
        public Builder tls() { tls = true; return this; }

        /** Enables TLS, and trusts the certificate authorities in a PEM file. */
        public Builder ca(Path file) { ca = file; return this; }

        /** Sets the PEM files of a client certificate and its unencrypted PKCS #8 key, and implies TLS. */
        public Builder certificate(Path chain, Path key) { certificate = chain; this.key = key; return this; }

        /**
         * Sets the keys that must have signed each fetched receipt, as in {@link Receipt#verify}. The default is any.
         */
        public Builder logKeys(List<String> keys) { logKeys = List.copyOf(keys); return this; }

        /** Limits a connection attempt, acknowledgement, lookup or admin request: 1 s to 15 min, by default 30 s. */
        public Builder timeout(Duration limit) { timeout = limit; return this; }

        /** Limits the wait for a statement, or for the next rows of its result. The default is 10 min. */
        public Builder queryTimeout(Duration limit) { queryTimeout = limit; return this; }

        /** Makes time travel compare with record timestamps instead of commit timestamps, for imported history. */
        public Builder recordTime(boolean enabled) { recordTime = enabled; return this; }

        /** Adds a setting to each Kafka client. It does not affect the other two protocols. */
        public Builder kafkaSetting(String name, Object value) { kafkaSettings.put(name, value); return this; }

        /**
         * Connects to a Kafka listener and authenticates. The other listeners are discovered on first use. It throws
         * {@link Unavailable}, {@link Authentication}, {@link Tls} or {@link Usage}.
         */
        public DLogClient connect() { return new DLogClient(new Config(this)); }
    }

    /** It has one record in flight, because the node rejects the whole batch of a conditional or invalid record. */
    private record Writer(RecordProducer producer, Map<String, Object> layouts) {}

    private static final int IDLE_MAX = 16;
    final Config config;
    final Discovery discovery = new Discovery(this);
    private final Admin admin;
    private final Set<AutoCloseable> children = ConcurrentHashMap.newKeySet();
    private final BlockingDeque<Session> sessions = new LinkedBlockingDeque<>(IDLE_MAX);
    private final BlockingDeque<Session> readers = new LinkedBlockingDeque<>(IDLE_MAX);
    private final BlockingDeque<Writer> writers = new LinkedBlockingDeque<>(IDLE_MAX);
    private final BlockingDeque<TransactionalProducer> transactors = new LinkedBlockingDeque<>(IDLE_MAX);
    private final Map<String, Caller> callers = new ConcurrentHashMap<>();
    private volatile boolean closed;

    /** Returns a builder whose defaults reach a local node. */
    public static Builder builder() { return new Builder(); }

    private DLogClient(Config config) {
        this.config = config;
        Errors.check(config.logKeys == null || !new Notes.Trust(config.logKeys).logs.isEmpty(),
                "logKeys lists only witnesses, so any key could sign for the log; add its key");
        String action = "connect to " + Config.join(config.kafka);
        probe(action);
        admin = new Admin(this);
        try {
            discovery.clusterId = admin.request(action, READS, () -> admin.kafka().describeCluster().clusterId());
            config.brokers = admin.request(action, READS, () -> admin.kafka().describeCluster().nodes()).stream()
                    .map(node -> new Config.Address(null,
                            node.host().contains(":") ? "[" + node.host() + "]" : node.host(), node.port())).toList();
        } catch (DLogException error) {
            close();
            throw !(error instanceof Unavailable) ? error : new Unavailable(error.getMessage()
                    + " Check whether the node requires TLS or a password.").with(error.code(), error.getCause());
        }
    }

    /** Kafka's client would retry a refused connection until the timeout, and then hide the cause. */
    private void probe(String action) {
        IOException failure = null;
        for (var address : config.kafka) {
            try (var socket = new Socket(java.net.Proxy.NO_PROXY)) {
                socket.connect(new InetSocketAddress(address.host(), address.port()),
                        Config.millis(config.timeout) / config.kafka.size());
                return;
            } catch (IOException error) {
                failure = error;
            }
        }
        throw Errors.translate(failure, action, READS);
    }

    void checkOpen() { Errors.check(!closed, "the client is closed"); }

    long deadline() { return System.nanoTime() + config.timeout.toNanos(); }

    void adopt(AutoCloseable child) {
        children.add(child);
        if (closed) close();
        checkOpen();
    }

    void forget(AutoCloseable child) { children.remove(child); }

    /** Flushes and closes the producers, and closes all else. It throws a delivery error that no flush has reported. */
    @Override
    public void close() {
        closed = true;
        DLogException first = null;
        for (AutoCloseable child : children) {
            try {
                child.close();
            } catch (Exception error) {
                if (first == null) first = Errors.translate(error, "close the client", WRITES);
                else first.addSuppressed(error);
            }
        }
        admin.kafka().close(Duration.ZERO);
        if (first != null) throw first;
    }

    /** Returns the administrative interface. */
    public Admin admin() { return admin; }

    /** Returns the addresses, TLS settings and credentials as settings for a Kafka client of your own. */
    public Map<String, Object> kafkaSettings() { return config.kafka(Map.of(), Map.of()); }

    /** Opens a JDBC connection of your own, for temporary tables, session settings or COPY. You must close it. */
    public Connection jdbc() {
        checkOpen();
        return Session.connect(this, Map.of());
    }

    /**
     * Writes one record and waits for its acknowledgement. It creates a missing topic if the cluster allows that. A
     * {@link #producer} is much faster for many records.
     *
     * @throws OutcomeUnknown if the record was sent but not acknowledged
     */
    public Position produce(ProducerRecord<byte[], byte[]> record) { return write(record, true); }

    /**
     * Is like {@link #produce(ProducerRecord)}.
     *
     * @param key null, a byte[], or a key of {@link Encoding#key}
     * @param value encoded by {@link Encoding#value}; null is a tombstone
     */
    public Position produce(String topic, Object key, Object value) {
        return produce(new ProducerRecord<>(topic, Encoding.keyBytes(key), Encoding.value(value)));
    }

    Position write(ProducerRecord<byte[], byte[]> record, boolean createsTopic) {
        String topic = record.topic(), action = "write to '" + topic + "'";
        // The topic may have been recreated or have grown, and a table ignores records in the wrong partition.
        Object layout = List.of();
        try {
            var description = admin.describe(topic);
            layout = List.of(description.topicId(), description.partitions().size());
        } catch (NotFound error) {
            if (!createsTopic) throw error;
        }
        Writer idle = writers.pollFirst();
        if (idle != null && !idle.layouts.getOrDefault(topic, layout).equals(layout)) {
            idle.producer.abandon();
            idle = null;
        }
        Writer writer = idle != null ? idle : new Writer(producer(Map.of("linger.ms", 0)), new HashMap<>());
        writer.layouts.put(topic, layout);
        boolean reusable = false;
        try {
            // A timeout here is known to have written nothing.
            Errors.call(action, READS, () -> writer.producer.kafka.partitionsFor(topic));
            var written = Errors.call(action, WRITES, () -> writer.producer.router.send(record, null).get());
            reusable = true;
            return new Position(topic, written.partition(), written.offset());
        } catch (Conflict error) {
            reusable = true;
            throw error;
        } finally {
            if (!reusable || !writers.offerFirst(writer)) writer.producer.abandon();
        }
    }

    /** Returns a batching producer. */
    public RecordProducer producer() { return producer(Map.of()); }

    /** Returns a batching producer with Kafka producer settings, such as {@code compression.type}. */
    public RecordProducer producer(Map<String, ?> settings) { return new RecordProducer(this, settings); }

    /**
     * Takes over a transactional ID. That fences its earlier producer, and aborts any transaction that it left open.
     */
    public TransactionalProducer transactionalProducer(String id, Map<String, ?> settings) {
        return new TransactionalProducer(this, id, settings);
    }

    /**
     * Is {@link TransactionalProducer#transact} with a pooled producer, whose ID starts with "dlog-java-". If the
     * process crashes, its open transaction holds up readers for a minute; a service should use a fixed ID instead.
     */
    public void transact(Consumer<TransactionalProducer> body) {
        TransactionalProducer producer = transactors.pollFirst();
        int dots = config.user == null ? -1 : config.user.indexOf("..");
        String tenant = dots < 0 ? "" : config.user.substring(0, dots + 2);
        if (producer == null) producer = transactionalProducer(tenant + "dlog-java-" + UUID.randomUUID(), Map.of());
        boolean reusable = false;
        try {
            producer.transact(body);
            reusable = true;
        } finally {
            if (!reusable || !transactors.offerFirst(producer)) producer.close();
        }
    }

    /** Returns a builder for a consumer that follows the topics. */
    public RecordConsumer.Builder consumer(String... topics) {
        return new RecordConsumer.Builder(this, List.of(topics));
    }

    /**
     * Returns the records that are committed now, and then ends. Each partition is in order. With partitioning=range,
     * parents precede their children.
     */
    public Cursor<ConsumerRecord<byte[], byte[]>> consume(String topic, Start start) {
        // The layout is read first, so that it names each parent that may grow past its end.
        Ranges ranges = admin.ranges(topic, config.timeout);
        var starts = admin.offsets(topic, start);
        var ends = admin.offsets(topic, Start.END);
        var generations = ranges == null ? List.of(starts) : ranges.generations(starts);
        return consumer(topic).setting("fetch.max.wait.ms", 10).openUnassigned()
                .recordsBefore(topic, generations.iterator(), ends);
    }

    /**
     * Opens a table with a PRIMARY KEY, or another compacted topic. It reads the definition once, so open the table
     * again after ALTER TABLE. The user needs the describe-configs privilege on the topic.
     */
    public Table table(String name) { return Table.open(this, name); }

    /** Returns a table of facts, which its first transaction creates. The usual name is "facts". */
    public Facts facts(String name) { return new Facts(this, name); }

    /** Returns a handle without contacting a node. The key must be 1 to 1,024 bytes of UTF-8 without NUL. */
    public Actor actor(String type, String key) {
        Errors.check(type != null && !type.isEmpty(), "the actor type is empty");
        return new Actor(callers.computeIfAbsent(type, name -> new Caller(this, name)), key);
    }

    /** Returns a counter on the SQL sequence {@code name}, without contacting a node. */
    public Counter counter(String name) { return new Counter(this, name); }

    /**
     * Returns 1 to 65,536 unique, increasing ids.
     *
     * @throws Rejected with the code 55D01 if the node's clock is far behind, or 55D02 for a duplicate generator id
     */
    public long[] snowflakeIds(int count) {
        long first = numbers("SELECT snowflake_range(?::BIGINT)", Counter.checkCount(count))[0];
        // The sequence number carries into the milliseconds, past the generator id.
        return LongStream.iterate(first, id -> (id & 4095) == 4095 ? id - 4095 + (1 << 22) : id + 1).limit(count)
                .toArray();
    }

    /**
     * Returns unique timestamps of the transactions' clock, in nanoseconds since 1970. They are greater than
     * {@code after}, which may come from any node. It has the errors of {@link #snowflakeIds}.
     */
    public long[] timestamps(int count, long after) {
        Counter.checkCount(count);
        long first = numbers("SELECT hybrid_timestamp_range(?::BIGINT, ?::BIGINT)", count, after)[0];
        return LongStream.iterate(first, time -> time + 1024).limit(count).toArray();
    }

    /** Returns the leases, locks and elections of a table, without contacting a node. The usual one is dlog_leases. */
    public Leases leases(String table) { return new Leases(this, table); }

    /** Runs a statement that is safe to repeat, and has one BIGINT column, in which NULL counts as 0. */
    long[] numbers(String query, Object... parameters) {
        Result result = using(sessions, session -> session.execute(config.timeout, READS, query, parameters));
        return result.rows().stream().map(row -> (Long) row.get(result.columns().get(0)))
                .mapToLong(number -> number == null ? 0 : number).toArray();
    }

    private Session borrow(BlockingDeque<Session> pool) {
        checkOpen();
        Session session = pool.pollFirst();
        if (session != null && session.responds()) return session;
        // The other idle connections probably lead to the same failed node.
        for (; session != null; session = pool.pollFirst()) session.close();
        return new Session(this, pool == readers ? Session.READ_ONLY : Map.of());
    }

    private void giveBack(BlockingDeque<Session> pool, Session session) {
        if (!session.isReusable() || !pool.offerFirst(session)) session.close();
    }

    private <T> T using(BlockingDeque<Session> pool, Function<Session, T> use) {
        Session session = borrow(pool);
        try {
            return use.apply(session);
        } finally {
            giveBack(pool, session);
        }
    }

    List<Map<String, Object>> lookUp(String query, Object... parameters) {
        return using(readers, session -> session.execute(config.timeout, READS, query, parameters).rows());
    }

    /** Runs a read-only query, and streams rows like those of {@link Result}. Each placeholder is a question mark. */
    public Cursor<Map<String, Object>> querySql(String query, Object... parameters) {
        return borrow(readers).query(query, parameters, session -> giveBack(readers, session));
    }

    /**
     * Runs and commits any statements, and returns the result of the last one. Each placeholder is a question mark.
     *
     * @throws OutcomeUnknown if the connection is lost, or the query timeout passes, while the statement runs
     */
    public Result execute(String statement, Object... parameters) {
        String problem = "BEGIN and SET do not outlast execute(); use transactSql() or jdbc()";
        Errors.check(!statement.matches("(?i)\\s*SET\\b[^;]*[;\\s]*"), problem);
        return using(sessions, session -> {
            Result result = session.execute(config.queryTimeout, WRITES, statement, parameters);
            Errors.check(session.isIdle(), problem);
            return result;
        });
    }

    /**
     * Commits the statements of {@code body}, or rolls back if it throws. Call it again after a {@link Conflict}.
     * The isolation level is REPEATABLE READ.
     *
     * @throws OutcomeUnknown if the commit was not acknowledged
     */
    public void transactSql(Consumer<SqlTransaction> body) {
        using(sessions, session -> { session.transact(body); return null; });
    }

    /**
     * Returns the rows of a query, and then each change in order. pgjdbc inserts the quoted parameters. After a lost
     * connection the cursor continues on any node without a gap or a duplicate, or throws {@link CannotResume}. It
     * throws {@link Unavailable} if it cannot reconnect within the timeout.
     */
    public Cursor<Change> streamSql(String query, Object... parameters) {
        return resumeSql(null, null, query, parameters);
    }

    /**
     * Like {@link #streamSql}, but returns only the changes after a token, which may come from another process.
     *
     * @param token a {@link Change#token} of the same query and parameters, or null to start anew
     * @param onIdle unless it is null, receives a current token every few seconds while the cursor waits for a change
     */
    public Cursor<Change> resumeSql(String token, Consumer<String> onIdle, String query, Object... parameters) {
        return Subscription.open(this, token, onIdle, query, parameters);
    }

    /** Queries or changes a graph, with the exceptions of {@link #execute}. Each placeholder is {@code $name}. */
    public Result queryCypher(String graph, String query, Map<String, ?> parameters) {
        return queryCypher(graph, query, parameters, null);
    }

    /** Queries a graph as it was at a time, or now if that is null. */
    public Result queryCypher(String graph, String query, Map<String, ?> parameters, Instant at) {
        return execute((at == null ? "CALL" : "SELECT * FROM") + " cypher(" + literal(graph) + ", " + literal(query)
                + ", " + literal(Encoding.toJson(parameters)) + timeArgument("at", at) + ")");
    }

    /**
     * Runs a SPARQL query or update on a table of facts, with the exceptions of {@link #execute}. Values are strings.
     */
    public Result querySparql(String facts, String query) { return querySparql(facts, query, null, null); }

    /** Queries the facts that were known {@code at} one time and held at {@code validAt}. Null disables each. */
    public Result querySparql(String facts, String query, Instant at, Instant validAt) {
        Result result = execute("CALL sparql(" + literal(facts) + ", " + literal(query) + ", terms => true"
                + timeArgument("at", at) + timeArgument("valid_at", validAt) + ")");
        for (var row : result.rows()) row.replaceAll((_, value) -> value instanceof String t ? Term.decode(t) : value);
        return result;
    }

    /** Returns a partition's key chain as the node reports it. Store it, and verify later receipts with it. */
    public String logKeys(String topic, int partition) { return Proofs.fetch(this, topic, partition, "keys"); }

    /** Fetches the receipt of a record, and verifies it with the client's log keys. {@code content} may be null. */
    public Receipt prove(Position position, Content content) { return Proofs.prove(this, position, content); }

    /**
     * Writes a record to a topic with verification=true, and verifies that the receipt proves this record. It has the
     * exceptions of {@link #produce}, {@link Verification} and {@link ReceiptUnavailable}.
     */
    public Receipt writeWithProof(ProducerRecord<byte[], byte[]> record) { return Proofs.write(this, record); }

    /**
     * Is like {@link #writeWithProof(ProducerRecord)}, with the key and value of {@link #produce(String, Object,
     * Object)}.
     */
    public Receipt writeWithProof(String topic, Object key, Object value) {
        return writeWithProof(new ProducerRecord<>(topic, Encoding.keyBytes(key), Encoding.value(value)));
    }

    /**
     * Proves that content exists now. Only its BLAKE3 hash leaves this process. It creates the topic if necessary; the
     * CLI and the other clients use "notary". It has the exceptions of {@link #writeWithProof}.
     */
    public Receipt notarize(String topic, Content content) {
        try {
            admin.createTopic(topic, 1, Map.of("verification", "true", "retention.ms", "-1"));
        } catch (AlreadyExists | PermissionDenied error) {
            // Writing to an existing topic may be allowed although creating one is not.
        }
        return writeWithProof(topic, null, content.hash());
    }
}
