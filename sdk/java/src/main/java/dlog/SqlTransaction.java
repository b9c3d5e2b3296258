package dlog;

/** An open SQL transaction, whose statements share one snapshot. Use it from one thread, and only in its block. */
public final class SqlTransaction {
    Session session;

    SqlTransaction(Session session) { this.session = session; }

    /** Is like {@link DLogClient#execute}, but does not commit. It also runs queries. */
    public Result execute(String statement, Object... parameters) {
        // Outside a transaction, the statement would commit by itself.
        Errors.check(session != null && !session.isIdle(), "the transaction has ended");
        return session.execute(session.client.config.queryTimeout, Errors.Effect.READS, statement, parameters);
    }
}
