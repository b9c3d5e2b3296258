package dlog;

import static dlog.Session.literal;
import static dlog.Session.timeArgument;

import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.*;

/** A table of facts. {@link DLogClient#querySparql} queries the same data. It is thread-safe. */
public final class Facts {
    /**
     * A stored fact about an entity, in one period.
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
        private final List<Map<String, Object>> changes = new ArrayList<>();
        private Instant from, to;
        private String source;

        private Transaction() {}

        /** Sets the period that the following changes affect: from inclusive, to exclusive, and null if unbounded. */
        public Transaction valid(Instant from, Instant to) { this.from = from; this.to = to; return this; }

        /** Sets the provenance of the following facts. */
        public Transaction source(String source) { this.source = source; return this; }

        /** Adds a value, and keeps the attribute's other values. */
        public Transaction add(String entity, String attribute, Object value) {
            return change("add", entity, attribute, value);
        }

        /** Retracts one value in the period. It remains in the history. */
        public Transaction remove(String entity, String attribute, Object value) {
            return change("remove", entity, attribute, value);
        }

        /** Replaces all values of the attribute in the period. */
        public Transaction set(String entity, String attribute, Object value) {
            return change("set", entity, attribute, value);
        }

        private Transaction change(String op, String entity, String attribute, Object value) {
            var change = new HashMap<String, Object>(Map.of("op", op, "subject", Term.entity(entity).text(),
                    "predicate", Term.entity(attribute).text(), "object", Term.encode(value)));
            change.put("valid_from", Objects.toString(from, null));
            change.put("valid_to", Objects.toString(to, null));
            change.put("source", source);
            changes.add(change);
            return this;
        }

        /** Applies all changes or none, with the exceptions of {@link DLogClient#execute}. Creates a missing table. */
        public void commit() {
            if (changes.isEmpty()) return;
            String call = "CALL facts_transact(" + literal(table) + ", ?)", encoded = Encoding.toJson(changes);
            try {
                client.execute(call, encoded);
            } catch (DLogException.NotFound error) {
                client.execute("CREATE FACTS IF NOT EXISTS " + Session.identifier(table));
                client.execute(call, encoded);
            }
        }
    }

    private final DLogClient client;
    private final String table;

    Facts(DLogClient client, String table) {
        this.client = client;
        this.table = table;
    }

    /** Begins a list of changes. Use it from one thread. */
    public Transaction transaction() { return new Transaction(); }

    private static Instant instant(Object time) { return time == null ? null : ((OffsetDateTime) time).toInstant(); }

    private static Fact fact(Map<String, Object> row) {
        String predicate = (String) row.get("predicate");
        return new Fact(predicate.substring(1, predicate.length() - 1), Term.decode((String) row.get("object")),
                (Boolean) row.get("removed"), instant(row.get("valid_from")), instant(row.get("valid_to")),
                (String) row.get("source"), (String) row.get("author"), instant(row.get("time")));
    }

    /** Returns an entity's current facts, ordered by attribute. A missing table is {@link DLogException.NotFound}. */
    public List<Fact> entity(String entity) { return entity(entity, null, null); }

    /** Returns the facts that were known {@code at} one time and held at {@code validAt}. Null disables each. */
    public List<Fact> entity(String entity, Instant at, Instant validAt) {
        String times = timeArgument("at", at) + timeArgument("valid_at", validAt);
        return client.lookUp("CALL facts_entity(" + literal(table) + ", ?" + times + ")", Term.entity(entity).text())
                .stream().map(Facts::fact).toList();
    }

    /** Returns every assertion and retraction of an attribute, oldest first. It scans the whole topic. */
    public List<Fact> history(String entity, String attribute) {
        return client.querySql("CALL facts_history(" + literal(table) + ", ?, ?)", Term.entity(entity).text(),
                Term.entity(attribute).text()).map(Facts::fact).toList();
    }
}
