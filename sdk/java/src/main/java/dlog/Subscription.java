package dlog;

import static dlog.Errors.Effect.READS;

import dlog.DLogException.*;
import java.time.Duration;
import java.util.*;
import java.util.function.Consumer;

/** Holds each batch of changes back until its progress row, so a lost connection discards only unseen changes. */
final class Subscription {
    /** The node sends a progress row at least this often, unless a refresh is running. */
    private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(5);
    private static final long BACKOFF_MS = 200;

    private final DLogClient client;
    private final Consumer<String> onIdle;
    private final String query;
    private final Object[] parameters;
    private final Deque<Map<String, Object>> fetched = new ArrayDeque<>();
    private final Deque<Change> ready = new ArrayDeque<>();
    private String token;
    private boolean isIdle;
    private Duration silenceMax;
    private volatile Session session;
    private volatile boolean closed;

    private Subscription(DLogClient client, String token, Consumer<String> onIdle, String query, Object[] parameters) {
        this.client = client;
        this.token = token;
        this.onIdle = onIdle;
        this.query = query;
        this.parameters = parameters.clone();
    }

    /** Returns after the first batch, which fixes the start of the subscription. */
    static Cursor<Change> open(DLogClient client, String token, Consumer<String> onIdle, String query,
            Object[] parameters) {
        var subscription = new Subscription(client, token, onIdle, query, parameters);
        subscription.receive();
        return new Cursor<>(subscription::next, subscription::close);
    }

    private Change next() {
        while (ready.isEmpty()) {
            if (isIdle && onIdle != null) onIdle.accept(token);
            receive();
        }
        return ready.remove();
    }

    private void receive() {
        for (Long deadline = null; ; ) {
            try {
                if (session == null) subscribe();
                readBatch();
                return;
            } catch (DLogException error) {
                if (session != null) session.close();
                session = null;
                if (deadline == null) deadline = client.deadline();
                // Without a token, a new subscription with snapshot = false would begin later, and so leave a gap.
                boolean isTransient = token != null && (error instanceof Unavailable || error instanceof Conflict);
                if (!isTransient || closed || System.nanoTime() - deadline > 0) throw explained(error);
            }
            Errors.call("resume the subscription", READS, () -> { Thread.sleep(BACKOFF_MS); return null; });
        }
    }

    private void subscribe() {
        client.checkOpen();
        var options = new HashMap<>(Session.READ_ONLY);
        options.put("preferQueryMode", "simple"); // The node accepts no parameters in a subscription.
        options.put("loadBalanceHosts", "true"); // The first node may accept connections, but be isolated.
        session = new Session(client, options);
        Errors.check(!closed, "the cursor is closed");
        fetched.clear();
        silenceMax = client.config.queryTimeout; // The first batch can take as long as the query.
        String option = token == null ? "progress = true" : "resume = " + Session.literal(token);
        session.execute(silenceMax, READS, "BEGIN");
        session.execute(silenceMax, READS, "DECLARE changes CURSOR FOR SUBSCRIBE WITH (" + option + ") " + query,
                parameters);
    }

    private void readBatch() {
        var batch = new ArrayDeque<Change>();
        while (true) {
            // pgjdbc cannot stream a response, but FETCH ALL returns as soon as there is a row.
            if (fetched.isEmpty()) fetched.addAll(session.execute(silenceMax, READS, "FETCH ALL FROM changes").rows());
            if (fetched.isEmpty()) throw new Unavailable("the node ended the subscription");
            var row = fetched.remove();
            Object kind = row.remove("_change");
            String key = (String) row.remove("_row");
            if ("progress".equals(kind)) {
                token = key;
                break;
            }
            batch.add(new Change(key, "delete".equals(kind), row, null));
        }
        isIdle = batch.isEmpty();
        Change last = batch.pollLast();
        ready.addAll(batch);
        if (!isIdle) ready.add(new Change(last.key(), last.deleted(), last.row(), token));
        silenceMax = client.config.timeout.plus(PROGRESS_INTERVAL);
    }

    private static DLogException explained(DLogException error) {
        if (error.code().equals("72000")) return new CannotResume(error.getMessage()).with("72000", error.getCause());
        return error;
    }

    private void close() {
        closed = true;
        Session current = session;
        if (current != null) current.close();
    }
}
