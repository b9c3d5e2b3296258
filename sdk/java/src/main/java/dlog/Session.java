package dlog;

import static dlog.Errors.Effect.READS;
import static dlog.Errors.Effect.WRITES;

import java.sql.Array;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.*;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.postgresql.core.BaseConnection;
import org.postgresql.core.Oid;
import org.postgresql.core.TransactionState;
import org.postgresql.jdbc.PgResultSet;

/** One connection to a PostgreSQL listener. Any thread may close it, which interrupts the running statement. */
final class Session implements AutoCloseable {
    /** A query that cannot write is always safe to abandon or retry. */
    static final Map<String, String> READ_ONLY = Map.of("options", "-c default_transaction_read_only=on");
    private static final int FETCH_ROWS = 1000;
    // JDBC hides command tags. A false match only costs a new connection.
    private static final Pattern SETTING = Pattern.compile("(?i)(^|;|\\*/|--.*\\R)\\s*set\\b|set_config");

    final DLogClient client;
    private final BaseConnection connection;
    private boolean hasSettings;

    Session(DLogClient client, Map<String, String> options) {
        this.client = client;
        connection = (BaseConnection) connect(client, options);
        client.adopt(this);
    }

    static Connection connect(DLogClient client, Map<String, String> options) {
        return client.discovery.using("postgres", hosts -> connectToAny(client, hosts, options));
    }

    private static Connection connectToAny(DLogClient client, List<Config.Address> hosts, Map<String, String> options) {
        var connection = (BaseConnection) connect(client.config, hosts, options);
        String reached = connection.getQueryExecutor().getHostSpec().toString();
        try {
            client.discovery.checkCluster("postgres", reached, connection.getParameterStatus("dlog_cluster_id"));
            return connection;
        } catch (DLogException.Unavailable foreign) {
            connection.getQueryExecutor().abort();
            var others = hosts.stream().filter(each -> !each.toString().equals(reached)).toList();
            if (others.isEmpty() || others.size() == hosts.size()) throw foreign;
            return connectToAny(client, others, options);
        }
    }

    private static Connection connect(Config config, List<Config.Address> hosts, Map<String, String> options) {
        String url = "jdbc:postgresql://" + Config.join(hosts) + "/dlog";
        Properties properties = config.jdbc(hosts.size());
        properties.putAll(options);
        if (config.recordTime) {
            properties.put("options", properties.getProperty("options", "") + " -c time_travel_by=record_time");
        }
        return Errors.call("connect to the PostgreSQL listener", READS, () -> {
            Connection connection = new org.postgresql.Driver().connect(url, properties);
            connection.setNetworkTimeout(Runnable::run, Config.millis(config.queryTimeout));
            return connection;
        });
    }

    static String identifier(String name) { return '"' + name.replace("\"", "\"\"") + '"'; }

    static String literal(String text) { return text == null ? "NULL" : "'" + text.replace("'", "''") + "'"; }

    static String literal(Instant time) { return time == null ? "NULL::TIMESTAMPTZ" : "TIMESTAMPTZ '" + time + "'"; }

    static String atClause(Instant at) { return at == null ? "" : " AT (TIMESTAMP => " + literal(at) + ")"; }

    static String timeArgument(String name, Instant time) {
        return time == null ? "" : ", " + name + " => " + literal(time);
    }

    boolean isIdle() { return connection.getTransactionState() == TransactionState.IDLE; }

    /** A changed setting or an open transaction must not reach the next borrower. */
    boolean isReusable() { return !hasSettings && isIdle() && !connection.getQueryExecutor().isClosed(); }

    /** A connection that died while it was idle must not make the outcome of a statement unknown. */
    boolean responds() {
        return Errors.call("check a connection", READS,
                () -> connection.isValid((int) Math.max(1, client.config.timeout.toSeconds() / 2)));
    }

    /** Without parameters, the text is sent as it is, so that it may contain question marks. */
    private Statement start(Duration timeout, int fetchRows, String text, Object[] parameters) throws SQLException {
        Errors.check(text.indexOf('\0') < 0, "SQL text cannot contain a NUL character");
        hasSettings |= SETTING.matcher(text).find();
        connection.setNetworkTimeout(Runnable::run, Config.millis(timeout));
        Statement statement = parameters.length == 0 ? connection.createStatement() : connection.prepareStatement(text);
        statement.setFetchSize(fetchRows);
        if (statement instanceof PreparedStatement prepared) {
            for (int index = 0; index < parameters.length; index++) {
                Object value = parameters[index];
                prepared.setObject(index + 1, value instanceof Instant time ? time.atOffset(ZoneOffset.UTC) : value);
            }
            prepared.execute();
        } else {
            statement.setEscapeProcessing(false);
            statement.execute(text);
        }
        return statement;
    }

    private static List<String> columns(ResultSet rows) throws SQLException {
        var names = new ArrayList<String>();
        var metadata = rows.getMetaData();
        for (int index = 1; index <= metadata.getColumnCount(); index++) names.add(metadata.getColumnLabel(index));
        Errors.check(new HashSet<>(names).size() == names.size(),
                "the statement has run, but its result repeats a column name; rename one with AS");
        return names;
    }

    private static Map<String, Object> row(ResultSet rows, List<String> columns) throws SQLException {
        var row = new LinkedHashMap<String, Object>();
        for (int index = 1; index <= columns.size(); index++) {
            Object value = switch (((PgResultSet) rows).getColumnOID(index)) {
                case Oid.JSON, Oid.JSONB -> Encoding.fromJson(Objects.toString(rows.getString(index)), Object.class);
                case Oid.TIMESTAMPTZ -> rows.getObject(index, OffsetDateTime.class);
                case Oid.TIMESTAMP -> rows.getObject(index, LocalDateTime.class);
                case Oid.DATE -> rows.getObject(index, LocalDate.class);
                case Oid.TIME -> rows.getObject(index, LocalTime.class);
                default -> rows.getObject(index);
            };
            row.put(columns.get(index - 1),
                    value instanceof Array array ? Arrays.asList((Object[]) array.getArray()) : value);
        }
        return row;
    }

    /** Returns the result of the last statement. */
    Result execute(Duration timeout, Errors.Effect effect, String text, Object... parameters) {
        return Errors.call("run the statement", effect, () -> {
            try (Statement statement = start(timeout, 0, text, parameters)) {
                Result result;
                do {
                    ResultSet found = statement.getResultSet();
                    List<String> columns = found == null ? List.of() : columns(found);
                    var rows = new ArrayList<Map<String, Object>>();
                    while (found != null && found.next()) rows.add(row(found, columns));
                    result = new Result(columns, rows, found == null ? statement.getLargeUpdateCount() : rows.size());
                } while (statement.getMoreResults() || statement.getUpdateCount() != -1);
                return result;
            }
        });
    }

    /** The cursor owns the session, and passes it to {@code release} at its end. */
    Cursor<Map<String, Object>> query(String text, Object[] parameters, Consumer<Session> release) {
        var reading = new ReentrantLock();
        ResultSet rows = orClose(() -> {
            connection.setAutoCommit(false); // Otherwise pgjdbc reads the whole result.
            ResultSet found = start(client.config.queryTimeout, FETCH_ROWS, text, parameters).getResultSet();
            Errors.check(found != null, "the statement is not a query; use execute()");
            return found;
        });
        List<String> columns = orClose(() -> columns(rows));
        return new Cursor<>(() -> {
            reading.lock();
            try {
                return orClose(() -> rows.next() ? row(rows, columns) : null);
            } finally {
                reading.unlock();
            }
        }, () -> {
            if (!reading.tryLock()) {
                close();
                return;
            }
            try {
                connection.setNetworkTimeout(Runnable::run, Config.millis(client.config.timeout));
                rows.getStatement().close();
                connection.rollback();
                connection.setAutoCommit(true);
                release.accept(this);
            } catch (SQLException error) {
                close();
            } finally {
                reading.unlock();
            }
        });
    }

    private <T> T orClose(Callable<T> read) {
        try {
            return Errors.call("run the query", READS, read);
        } catch (DLogException error) {
            close();
            throw error;
        }
    }

    void transact(Consumer<SqlTransaction> body) {
        execute(client.config.timeout, READS, "BEGIN ISOLATION LEVEL REPEATABLE READ");
        var transaction = new SqlTransaction(this);
        try {
            body.accept(transaction);
            Errors.check(connection.getTransactionState() == TransactionState.OPEN
                    && !connection.getQueryExecutor().isClosed(),
                    "cannot commit: a statement has failed or ended the transaction");
            execute(client.config.queryTimeout, WRITES, "COMMIT");
        } finally {
            transaction.session = null;
            try {
                if (!isIdle()) execute(client.config.timeout, READS, "ROLLBACK");
            } catch (DLogException error) {
                close(); // The node rolls back when its client disconnects.
            }
        }
    }

    @Override
    public void close() {
        client.forget(this);
        connection.getQueryExecutor().abort();
    }
}
