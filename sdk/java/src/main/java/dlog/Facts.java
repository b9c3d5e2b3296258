package dlog;

import static dlog.Session.literal;

import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.*;

/** A table of facts. {@link DLogClient#querySparql} queries the same data. It is thread-safe. */
public final class Facts {
    /**
     * A stored fact about an entity.
     *
     * @param value a String, Boolean, Long, Double, BigDecimal, LocalDate or OffsetDateTime if that type preserves the
     *     term, and otherwise a {@link Term}
     * @param removed marks a retraction in a history
     * @param validFrom null if unbounded, like {@code validTo}
     * @param time when the fact was recorded, with millisecond precision
     */
    public record Fact(String attribute, Object value, boolean removed, Instant validFrom, Instant validTo,
            String source, String author, Instant time) {}

    /**
     * Collects changes, which {@link #commit} applies in order. Values have the types of {@link Fact}, or are Instants.
     */
    public final class Transaction {
        // Each key is a list of SQL literals. The last change of a triple wins.
        private final Map<List<String>, String> rows = new LinkedHashMap<>();
        private final Set<String> replaced = new TreeSet<>();
        private Instant from, to;
        private String source;

        private Transaction() {}

        /** Says when the following facts hold in the world: from inclusive, to exclusive, and null if unbounded. */
        public Transaction valid(Instant from, Instant to) { this.from = from; this.to = to; return this; }

        /** Sets the provenance of the following facts. */
        public Transaction source(String source) { this.source = source; return this; }

        /** Adds a value, and keeps the attribute's other values. */
        public Transaction add(String entity, String attribute, Object value) {
            return change(entity, attribute, value, true);
        }

        /** Retracts one value. It remains in the history. */
        public Transaction remove(String entity, String attribute, Object value) {
            return change(entity, attribute, value, false);
        }

        /** Replaces all values of the attribute. */
        public Transaction set(String entity, String attribute, Object value) {
            String pair = pair(entity, attribute);
            rows.keySet().removeIf(triple -> triple.get(0).equals(pair));
            replaced.add("(" + pair + ")");
            return add(entity, attribute, value);
        }

        private static String pair(String entity, String attribute) {
            return literal(Term.entity(entity).text()) + ", " + literal(Term.entity(attribute).text());
        }

        private Transaction change(String entity, String attribute, Object value, boolean keeps) {
            var triple = List.of(pair(entity, attribute), literal(Term.encode(value)));
            rows.put(triple, "(%s, %s, %s, %s, %s::VARCHAR)".formatted(String.join(", ", triple), keeps, literal(from),
                    literal(to), literal(source)));
            return this;
        }

        /** Applies all changes or none, with the exceptions of {@link DLogClient#execute}. Creates a missing table. */
        public void commit() {
            if (rows.isEmpty()) return;
            String changes = "SELECT * FROM (VALUES " + String.join(", ", rows.values())
                    + ") AS v(s, p, o, keep, since, till, origin)";
            if (!replaced.isEmpty()) {
                changes += " UNION ALL SELECT subject, predicate, object, false, NULL, NULL, NULL FROM " + table
                        + " JOIN (VALUES " + String.join(", ", replaced)
                        + ") AS r(s, p) ON subject = s AND predicate = p WHERE graph = ''";
            }
            // The node retries a single statement by itself after a conflict.
            String statement = """
                    MERGE INTO %s AS t
                    USING (SELECT DISTINCT ON (s, p, o) * FROM (%s) ORDER BY s, p, o, keep DESC) AS c
                    ON t.subject = c.s AND t.predicate = c.p AND t.object = c.o AND t.graph = ''
                    WHEN MATCHED AND NOT c.keep THEN DELETE
                    WHEN MATCHED AND (t.valid_from IS DISTINCT FROM c.since OR t.valid_to IS DISTINCT FROM c.till)
                        THEN UPDATE
                        SET valid_from = c.since, valid_to = c.till, source = c.origin, author = current_user
                    WHEN NOT MATCHED AND c.keep
                        THEN INSERT (subject, predicate, object, graph, valid_from, valid_to, author, source)
                        VALUES (c.s, c.p, c.o, '', c.since, c.till, current_user, c.origin)
                    """.formatted(table, changes);
            try {
                client.execute(statement);
            } catch (DLogException.NotFound error) {
                client.execute("CREATE FACTS IF NOT EXISTS " + table);
                client.execute(statement);
            }
        }
    }

    private final DLogClient client;
    private final String table;

    Facts(DLogClient client, String name) {
        this.client = client;
        table = Session.identifier(name);
    }

    /** Begins a list of changes. Use it from one thread. */
    public Transaction transaction() { return new Transaction(); }

    private static Instant instant(Object time) { return time == null ? null : ((OffsetDateTime) time).toInstant(); }

    private static Fact fact(String predicate, Map<String, Object> row) {
        return new Fact(predicate.substring(1, predicate.length() - 1), Term.decode((String) row.get("object")),
                Boolean.TRUE.equals(row.get("removed")), instant(row.get("valid_from")), instant(row.get("valid_to")),
                (String) row.get("source"), (String) row.get("author"), Instant.ofEpochMilli((Long) row.get("ms")));
    }

    /** Returns an entity's current facts, ordered by attribute. A missing table is {@link DLogException.NotFound}. */
    public List<Fact> entity(String entity) { return entity(entity, null, null); }

    /** Returns the facts that were known {@code at} one time and held at {@code validAt}. Null disables each. */
    public List<Fact> entity(String entity, Instant at, Instant validAt) {
        String validity = validAt == null ? ""
                : " AND coalesce(valid_from <= %1$s, true) AND coalesce(valid_to > %1$s, true)"
                        .formatted(literal(validAt));
        return client.lookUp("SELECT predicate, object, valid_from, valid_to, source, author,"
                + " epoch_ms(_timestamp) AS ms FROM " + table + Session.atClause(at) + " WHERE subject = ?" + validity
                + " ORDER BY predicate, object, graph", Term.entity(entity).text())
                .stream().map(row -> fact((String) row.get("predicate"), row)).toList();
    }

    /** Returns every assertion and retraction of an attribute, oldest first. It scans the whole topic. */
    public List<Fact> history(String entity, String attribute) {
        String predicate = Term.entity(attribute).text();
        String prefix = Encoding.key(List.of(Term.entity(entity).text(), predicate)).replaceFirst("]\\z", ",");
        // Timestamps order the partitions against each other. Each keeps its own order if a clock goes back.
        return client.querySql("""
                SELECT json_extract_string(_key, '$[2]') AS object, _value IS NULL AS removed,
                    TRY_CAST(j->>'valid_from' AS TIMESTAMPTZ) AS valid_from,
                    TRY_CAST(j->>'valid_to' AS TIMESTAMPTZ) AS valid_to, j->>'source' AS source,
                    coalesce(j->>'author', _headers['author']) AS author, epoch_ms(_timestamp) AS ms
                FROM (SELECT *, TRY_CAST(_value AS JSON) AS j FROM dlog_records.%s WHERE starts_with(_key, %s))
                ORDER BY max(_timestamp) OVER (PARTITION BY _partition ORDER BY _offset), _partition, _offset"""
                .formatted(table, literal(prefix))).map(row -> fact(predicate, row)).toList();
    }
}
