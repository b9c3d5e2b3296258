package dlog;

import dlog.DLogException.*;

/**
 * A counter on an SQL sequence, which its first use creates. Its values never repeat, but have gaps, and increase only
 * among the clients of one node. It is thread-safe.
 */
public final class Counter {
    private static final int RANGE_MAX = 65_536;

    private final DLogClient client;
    private final String name;

    Counter(DLogClient client, String name) {
        this.client = client;
        this.name = "public." + Session.identifier(name);
    }

    static int checkCount(int count) {
        if (count >= 1 && count <= RANGE_MAX) return count;
        throw new Rejected("a range must have 1 to " + RANGE_MAX + " values, not " + count).with("22003", null);
    }

    /** Returns one value. At the sequence's MAXVALUE it throws {@link Rejected} with the code 2200H. */
    public long next() { return take(1)[0]; }

    /** Returns 1 to 65,536 values in one request. */
    public long[] take(int count) {
        String query = "SELECT nextval(?::TEXT) FROM range(" + checkCount(count) + ")";
        try {
            return client.numbers(query, name);
        } catch (NotFound missing) {
            try {
                client.execute("CREATE SEQUENCE IF NOT EXISTS " + name);
            } catch (AlreadyExists raced) {
                // Another client has created it meanwhile.
            }
            return client.numbers(query, name);
        }
    }
}
