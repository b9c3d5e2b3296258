package dlog;

import java.util.regex.Pattern;

/** An open SQL transaction, whose statements share one snapshot. Use it from one thread, and only in its block. */
public final class SqlTransaction {
    // Such a statement, or one after it, can commit. A false match only makes an exception more cautious.
    private static final Pattern ENDS_TRANSACTION =
            Pattern.compile("(?i)(^|;|\\*/|--.*\\R)\\s*(commit|end|rollback|abort)\\b");

    Session session;

    SqlTransaction(Session session) { this.session = session; }

    /** Is like {@link DLogClient#execute}, but does not commit. It also runs queries. */
    public Result execute(String statement, Object... parameters) {
        // Outside a transaction, the statement would commit by itself.
        Errors.check(session != null && !session.isIdle(), "the transaction has ended");
        var effect = ENDS_TRANSACTION.matcher(statement).find() ? Errors.Effect.WRITES : Errors.Effect.READS;
        return session.execute(session.client.config.queryTimeout, effect, statement, parameters);
    }
}
