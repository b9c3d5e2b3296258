package dlog;

import dlog.DLogException.*;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** The leases, locks and elections of one table, which the first grant creates. It is thread-safe. */
public final class Leases {
    /** A grant. Its fencing token is greater than that of every earlier holder. */
    public record Lease(String name, String holder, String value, long token) {}

    private static final String RENEW = "SELECT lease_renew(?::TEXT, ?::TEXT, ?::BIGINT)";

    private final DLogClient client;
    private final String table;

    Leases(DLogClient client, String table) {
        this.client = client;
        this.table = "public." + Session.identifier(table);
    }

    private static String uniqueHolder() { return "dlog-java-" + UUID.randomUUID(); }

    /** Acquires a lease under a unique holder name, or throws {@link Conflict} if it has another holder. */
    public Lease acquire(String name, Duration ttl) { return acquire(name, ttl, "", uniqueHolder()); }

    /** Other clients see {@code value}. A client that gives the present holder's name takes over at once. */
    public Lease acquire(String name, Duration ttl, String value, String holder) {
        long token = client.numbers("SELECT lease_acquire(?::TEXT, ?::TEXT, ?::TEXT, ?::BIGINT, ?::TEXT)",
                table, name, holder, ttl.toMillis(), value)[0];
        if (token == 0) throw new Conflict("lease '" + name + "' has another holder").with("55P03", null);
        return new Lease(name, holder, value, token);
    }

    /** Starts the TTL again, or throws {@link Fenced} if the lease has expired, or was released or replaced. */
    public void renew(Lease lease) { client.numbers(RENEW, table, lease.name, lease.token); }

    /** Ends the lease. It has the errors of {@link #renew}. */
    public void release(Lease lease) {
        client.numbers("SELECT lease_release(?::TEXT, ?::TEXT, ?::BIGINT)", table, lease.name, lease.token);
    }

    /** Returns the present holder of a lease or lock, or the leader of an election. */
    public Optional<Lease> describe(String name) {
        String query = "SELECT holder, value, token FROM " + table + " WHERE name = ?";
        try {
            return client.lookUp(query, name).stream().findFirst().map(row ->
                    new Lease(name, (String) row.get("holder"), (String) row.get("value"), (Long) row.get("token")));
        } catch (NotFound missing) {
            return Optional.empty();
        }
    }

    /** Waits for a lease, and keeps renewing it. It throws {@link Conflict} after {@code wait}, or if interrupted. */
    public Lock lock(String name, Duration ttl, String value, Duration wait) {
        String holder = uniqueHolder();
        long start = System.nanoTime();
        for (long pauseMs = 4; ; pauseMs = Math.min(2 * pauseMs, 250)) {
            long sent = System.nanoTime();
            try {
                return new Lock(acquire(name, ttl, value, holder), sent, ttl.toMillis() * 1_000_000);
            } catch (Conflict held) {
                if (Duration.ofNanos(System.nanoTime() - start).compareTo(wait) >= 0) throw held;
                try {
                    Thread.sleep(pauseMs);
                } catch (InterruptedException interrupted) {
                    Thread.currentThread().interrupt();
                    throw held;
                }
            }
        }
    }

    /** Waits without a limit for a lock with a TTL of 15 seconds. */
    public Lock lock(String name) { return campaign(name, ""); }

    /** Blocks until this candidate is the election's leader, and publishes {@code value}. */
    public Lock campaign(String election, String value) {
        return lock(election, Duration.ofSeconds(15), value, Duration.ofSeconds(Long.MAX_VALUE));
    }

    /** A lease that a thread renews. If the client is closed first, the lease ends with its TTL. */
    public final class Lock implements AutoCloseable {
        private final Lease lease;
        private final AtomicBoolean closed = new AtomicBoolean();
        private final CountDownLatch ended = new CountDownLatch(1);
        private final long ttlNs;
        private volatile long renewedAt;

        private Lock(Lease lease, long sent, long ttlNs) {
            this.lease = lease;
            this.ttlNs = ttlNs;
            renewedAt = sent;
            var renewer = new Thread(this::keepRenewing, "dlog-lock");
            renewer.setDaemon(true);
            renewer.start();
        }

        /** Pass the token to the protected resource, which must reject lower ones than it has seen. */
        public long token() { return lease.token; }

        /** Returns true while no other holder can have the lease. It does not contact a node. */
        public boolean isHeld() {
            // The leader's monotonic clock may run a few percent faster than this one.
            return ended.getCount() > 0 && System.nanoTime() - renewedAt < ttlNs - ttlNs / 16;
        }

        /** A node that hangs must leave time to try another, so the lock has its own session, with a short timeout. */
        private void keepRenewing() {
            Duration timeout = Duration.ofMillis(Math.max(1000, ttlNs / 3_000_000));
            String seconds = Long.toString(timeout.toSeconds());
            var anyNode = Map.of("loadBalanceHosts", "true", "connectTimeout", seconds, "socketTimeout", seconds,
                    "sslResponseTimeout", seconds + "000");
            Session session = null;
            try {
                for (long pauseNs = ttlNs / 3; !ended.await(pauseNs, TimeUnit.NANOSECONDS); ) {
                    long sent = System.nanoTime();
                    try {
                        if (session == null) session = new Session(client, anyNode);
                        session.execute(timeout, Errors.Effect.READS, RENEW, table, lease.name, lease.token);
                        renewedAt = sent;
                        pauseNs = ttlNs / 3;
                    } catch (Fenced | Usage lost) {
                        ended.countDown();
                    } catch (DLogException failure) {
                        pauseNs = 100_000_000; // A new leader extends the lease, so a later renewal may succeed.
                        if (session != null) session.close();
                        session = null;
                    }
                }
            } catch (InterruptedException interrupted) {
                ended.countDown();
            } finally {
                if (session != null) session.close();
            }
        }

        /** Releases the lease, or throws {@link Fenced} if it was lost. Further calls do nothing. */
        @Override
        public void close() {
            ended.countDown();
            if (!closed.getAndSet(true)) release(lease);
        }
    }
}
