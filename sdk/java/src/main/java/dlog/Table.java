package dlog;

import static dlog.Errors.check;
import static dlog.Session.identifier;
import static java.nio.charset.StandardCharsets.UTF_8;

import dlog.DLogException.*;
import java.time.Instant;
import java.util.*;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;

/** A key-value view of a compacted topic. Keys are those of {@link Encoding#key}. It is thread-safe. */
public final class Table {
    private record Definition(String valueSql, String constraints, List<String> required, boolean hasColumns,
            boolean hasPrimaryKey, boolean hasKeyFormat, Pattern canonical, AtomicBoolean sampled) {}

    private static final int SAMPLED_PARTITIONS_MAX = 16;
    private static final String REPAIR = "run dlog topic repartition, and give all producers one partitioner";
    private static final Set<String> RECORD_COLUMNS =
            Set.of("_key", "_value", "_partition", "_offset", "_timestamp", "_error", "_rest");
    // A match inside a string literal can only reject a write, never allow one.
    private static final String CONSTRAINT = "(?i)(?:^|;)\\s*((?:\"[^\"]*\")+|[^\\s;]+)\\s+";
    private static final Pattern ON_PUT = Pattern.compile(CONSTRAINT + "(?:UNIQUE|FOREIGN)\\b");
    private static final Pattern ON_DELETE = Pattern.compile(CONSTRAINT + "REFERENCED\\b");
    private static final Pattern SCHEMA_TOKEN = Pattern.compile("(?:\"[^\"]*\")+|(?:'[^']*')+|[^\\s,()]+|\\S");

    private final DLogClient client;
    private final String name;
    private final Definition definition;
    private final Instant at;

    private Table(DLogClient client, String name, Definition definition, Instant at) {
        this.client = client;
        this.name = name;
        this.definition = definition;
        this.at = at;
    }

    /** Returns the JSON member of each column that has a MEMBER clause in the schema setting. */
    private static Map<String, String> members(String schema) {
        var members = new HashMap<String, String>();
        String column = "", previous = ",";
        int depth = 0;
        for (var tokens = SCHEMA_TOKEN.matcher(schema); tokens.find(); previous = tokens.group()) {
            String token = tokens.group();
            if (token.equals("(")) depth++;
            else if (token.equals(")")) depth--;
            else if (depth == 0 && previous.equals(",")) column = unquoted(token);
            else if (depth == 0 && previous.equalsIgnoreCase("MEMBER") && token.startsWith("'")) {
                members.put(column, unquoted(token));
            }
        }
        return members;
    }

    private static String unquoted(String token) {
        String quote = token.substring(0, 1);
        if (token.length() < 2 || !"\"'".contains(quote)) return token;
        return token.substring(1, token.length() - 1).replace(quote + quote, quote);
    }

    /** Matches the usual keys that are certainly canonical, and so need no request to the node. */
    private static Pattern canonicalPattern(List<String> keyTypes) {
        String uuid = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}";
        boolean isList = keyTypes.size() > 1;
        var parts = keyTypes.stream().map(type -> switch (type) {
            case "VARCHAR" -> isList ? "\"[^\"\\\\\\x00-\\x1f]*(?<! )\"" : "(?s:.*)(?<! )";
            case "UUID" -> isList ? '"' + uuid + '"' : uuid;
            case "SMALLINT", "INTEGER", "BIGINT" -> "(?:0|-?[1-9][0-9]*)";
            default -> "(?!)";
        }).toList();
        return Pattern.compile(isList ? "\\[" + String.join(",", parts) + "\\]"
                : parts.isEmpty() ? "(?s:.*)" : parts.getFirst());
    }

    static Table open(DLogClient client, String name) {
        var settings = client.admin().settings(name);
        check(settings.getOrDefault("cleanup.policy", "").contains("compact"),
                "'" + name + "' is not a table: it needs a PRIMARY KEY or cleanup.policy=compact");
        check(settings.getOrDefault("compaction.strategy", "").matches("|offset"),
                "'" + name + "' has a compaction.strategy, so a put might not take effect; use SQL");
        boolean hasColumns = !settings.getOrDefault("schema", "").isEmpty(), hasPrimaryKey = false;
        String valueSql = "dlog_row(_dlog_table, _rest)::VARCHAR";
        var members = members(settings.getOrDefault("schema", ""));
        var required = new ArrayList<String>();
        var keyTypes = new ArrayList<String>();
        for (var column : hasColumns ? client.lookUp("DESCRIBE " + identifier(name)) : List.<Map<String, Object>>of()) {
            String columnName = (String) column.get("column_name");
            check(!RECORD_COLUMNS.contains(columnName.toLowerCase(Locale.ROOT)), "'" + name + "' declares the column "
                    + columnName + ", a name that key-value access needs: rename the column, or use SQL");
            if (!Objects.toString(column.get("key"), "").isEmpty()) {
                keyTypes.add((String) column.get("column_type"));
                continue;
            }
            if ("NO".equals(column.get("null"))) required.add(members.getOrDefault(columnName, columnName));
            if (hasColumns && "document".equals(settings.get("model"))) {
                // A cast would escape the bytes of a BLOB. An unreadable document is NULL, but has a version.
                String text = "BLOB".equals(column.get("column_type")) ? "convert_from(%s, 'UTF8')" : "%s";
                valueSql = "coalesce(" + text.formatted(identifier(columnName)) + "::VARCHAR, 'null')";
                hasColumns = false;
            }
        }
        try {
            client.lookUp("SELECT _value FROM " + identifier(name) + " LIMIT 0");
        } catch (Rejected error) {
            hasPrimaryKey = error.code().equals("42703"); // undefined_column
            if (!hasPrimaryKey) throw error;
        }
        boolean hasKeyFormat = !settings.getOrDefault("key.format", "").matches("|plain");
        return new Table(client, name, new Definition(valueSql, settings.getOrDefault("constraints", ""), required,
                hasColumns, hasPrimaryKey, hasKeyFormat, canonicalPattern(keyTypes), new AtomicBoolean()), null);
    }

    /** Returns a read-only view of the table as it was at a time. */
    public Table at(Instant time) { return new Table(client, name, definition, Objects.requireNonNull(time)); }

    /** Returns the keys as {@code _key} shows them. Only the node can spell those of most types. */
    private String[] encodeKeys(List<?> keys) {
        String[] texts = keys.stream().map(Encoding::key).toArray(String[]::new);
        if (Arrays.stream(texts).allMatch(definition.canonical.asMatchPredicate())) return texts;
        String query = "SELECT dlog_key(?, k) AS k FROM unnest(?::VARCHAR[]) WITH ORDINALITY AS keys(k, n) ORDER BY n";
        return client.lookUp(query, name, texts).stream().map(row -> (String) row.get("k")).toArray(String[]::new);
    }

    private byte[] recordKey(Object key) {
        String text = encodeKeys(Collections.singletonList(key))[0];
        if (!definition.hasKeyFormat) return text.getBytes(UTF_8);
        return (byte[]) client.lookUp("SELECT dlog_record_key(?, ?) AS k", name, text).getFirst().get("k");
    }

    private String select(String condition) {
        String rest = "_offset AS o, epoch_ms(_timestamp) AS ms, _partition AS p FROM " + identifier(name)
                + " AS _dlog_table" + Session.atClause(at) + " WHERE " + condition;
        if (definition.hasPrimaryKey) {
            // A record in the wrong partition has a _key too, but is not the value of that key.
            return "SELECT _key AS k, " + definition.valueSql + " AS v, " + rest
                    + " AND NOT starts_with(coalesce(_error, ''), 'the key belongs in partition ') ORDER BY k";
        }
        // Offsets do not order the records of different partitions. Only an earlier tombstone in another partition
        // leaves no doubt about a key's value.
        return """
                SELECT k, CASE WHEN is_split THEN error('the key ' || k || ' has records in several partitions: %s')
                    ELSE v END AS v, o, ms, p
                FROM (SELECT *, count(v) OVER w > 1 OR max(ms) FILTER (WHERE v IS NULL) OVER w >= ms AS is_split
                    FROM (SELECT DISTINCT ON (_key, _partition) _key AS k, _value AS v, %s
                        ORDER BY _key, _partition, _offset DESC)
                    WINDOW w AS (PARTITION BY k)) AS entries
                WHERE entries.v IS NOT NULL ORDER BY k""".formatted(REPAIR, rest);
    }

    private static Entry entry(Map<String, Object> row) {
        return new Entry((String) row.get("k"), (String) row.get("v"), ((Number) row.get("o")).longValue(),
                Instant.ofEpochMilli(((Number) row.get("ms")).longValue()), ((Number) row.get("p")).intValue());
    }

    /** Returns the key's entry. A missing key is not an error: its version is {@link Entry#ABSENT}. */
    public Entry get(Object key) { return getMany(Collections.singletonList(key)).get(0); }

    /** Returns an entry for each key, in the same order and from one snapshot. */
    public List<Entry> getMany(List<?> keys) {
        String[] texts = encodeKeys(keys);
        var found = new HashMap<String, Entry>();
        var rows = texts.length == 1 ? client.lookUp(select("_key = ?"), texts[0])
                : client.lookUp(select("_key IN (SELECT unnest(?::VARCHAR[]))"), (Object) texts);
        rows.forEach(row -> found.put((String) row.get("k"), entry(row)));
        return Arrays.stream(texts).map(key -> found.getOrDefault(key, new Entry(key, null, Entry.ABSENT, null, -1)))
                .toList();
    }

    /** Streams the entries whose encoded key starts with the prefix, ordered by that text. */
    public Cursor<Entry> scan(String prefix) {
        return client.querySql(select("starts_with(_key, " + Session.literal(prefix) + ")")).map(Table::entry);
    }

    /**
     * Replaces the key's whole value and returns its version. SQL defaults do not apply.
     *
     * @param value encoded by {@link Encoding#value}; it must give a JSON object if the table has columns
     * @throws Usage if the value is not UTF-8, if a NOT NULL column has no value, or if the table has a constraint that
     *     only SQL checks
     */
    public long put(Object key, Object value) { return write(key, encode(value), null); }

    /** Is like {@link #put}, but throws {@link Conflict} unless the key has this version, which may be ABSENT. */
    public long compareAndSet(Object key, long version, Object value) { return write(key, encode(value), version); }

    /** Deletes the key, if it exists. */
    public void delete(Object key) { write(key, null, null); }

    /** Is like {@link #delete}, but throws {@link Conflict} unless the key has this version. */
    public void compareAndDelete(Object key, long version) { write(key, null, version); }

    private byte[] encode(Object value) {
        check(value != null, "the value is null; use delete()");
        byte[] data = Encoding.value(value);
        check(Arrays.equals(new String(data, UTF_8).getBytes(UTF_8), data),
                "get() cannot return a value that is not UTF-8; encode it, or use produce()");
        if (definition.hasColumns) {
            Map<?, ?> columns = Encoding.fromJson(new String(data, UTF_8), Map.class);
            check(columns != null, "a value of '" + name + "' must be a JSON object of columns");
            for (String column : definition.required) {
                check(columns.get(column) != null, "'" + name + "' needs a value for its NOT NULL column " + column);
            }
        }
        return data;
    }

    private long write(Object key, byte[] value, Long version) {
        check(at == null, "an earlier state cannot be changed");
        check(version == null || version >= Entry.ABSENT, "the version must be that of an entry, or Entry.ABSENT");
        var constraint = (value == null ? ON_DELETE : ON_PUT).matcher(definition.constraints);
        if (constraint.find()) {
            throw new Usage("'" + name + "' has the constraint " + constraint.group(1) + ", which only SQL checks");
        }
        if (!definition.hasPrimaryKey && !definition.sampled.get()) {
            try {
                rejectMisplacedKeys();
            } catch (Unavailable error) {
                // A write does not need the other partitions.
            }
            definition.sampled.set(true);
        }
        var record = new ProducerRecord<>(name, recordKey(key), value);
        if (version != null) record.headers().add("dlog-expect", version.toString().getBytes(UTF_8));
        return client.write(record, false).offset();
    }

    /** Samples the last record of some partitions. A tombstone is the way to remove a misplaced key. */
    private void rejectMisplacedKeys() {
        var ends = client.admin().offsets(name, Start.END);
        if (ends.size() == 1) return;
        var sample = client.admin().offsets(name, Start.BEGINNING);
        sample.keySet().removeIf(partition -> partition >= Math.min(ends.size(), SAMPLED_PARTITIONS_MAX));
        // The last offset may be a transaction marker.
        sample.replaceAll((partition, start) -> Math.max(start, ends.get(partition) - 2));
        var newest = new HashMap<Integer, ConsumerRecord<byte[], byte[]>>();
        client.consume(name, new Start.Offsets(sample)).forEach(record -> newest.put(record.partition(), record));
        newest.forEach((partition, record) -> check(record.key() == null || record.value() == null
                || Encoding.partition(record.key(), ends.size()) == partition,
                "'" + name + "' has keys that another partitioner has placed: " + REPAIR));
    }

    /**
     * Returns the key's current entry, and then each committed change in order and as it was written. The cursor waits
     * without a limit, and continues after a failover.
     */
    public Cursor<Entry> watch(Object key) {
        check(at == null, "an earlier state cannot be watched");
        check(!definition.hasKeyFormat,
                "'" + name + "' has a key.format, so its records are not entries; use SUBSCRIBE");
        byte[] bytes = recordKey(key);
        String text = new String(bytes, UTF_8);
        // The offsets are read before the value, so that no change falls between them.
        var ends = client.admin().offsets(name, Start.END);
        if (definition.hasPrimaryKey) ends.keySet().retainAll(Set.of(Encoding.partition(bytes, ends.size())));
        Entry first = get(text);
        var records = client.consumer(name).start(new Start.Offsets(ends)).open().records();
        var started = new AtomicBoolean();
        return new Cursor<>(() -> {
            if (!started.getAndSet(true)) return first;
            while (true) {
                var record = records.next();
                if (!Arrays.equals(record.key(), bytes)) continue;
                if (record.partition() == first.partition() && record.offset() <= first.version()) continue;
                String value = record.value() == null ? null : new String(record.value(), UTF_8);
                return new Entry(text, value, value == null ? Entry.ABSENT : record.offset(),
                        Instant.ofEpochMilli(record.timestamp()), record.partition());
            }
        }, records::close);
    }
}
