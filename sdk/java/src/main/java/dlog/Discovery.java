package dlog;

import static dlog.Errors.check;

import dlog.Config.Address;
import dlog.DLogException.*;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** Finds the "postgres" and "http" listeners of all nodes through a Kafka listener (decision 0049). */
final class Discovery {
    /** A refresh delays the report of a failure, which must stay prompt while the whole cluster is down. */
    private static final Duration REFRESH_TIMEOUT = Duration.ofSeconds(2);

    private final DLogClient client;
    volatile Map<String, String> known = Map.of();
    volatile String clusterId;

    Discovery(DLogClient client) { this.client = client; }

    private Map<String, String> discover(Duration timeout) {
        try {
            return known = client.admin().settings("dlog:listeners", timeout);
        } catch (Rejected | NotFound | PermissionDenied error) {
            throw new Usage(Config.join(client.config.kafka) + " is not a DLog node, and does not"
                    + " report its listeners; call postgres() and http() on the builder");
        }
    }

    private List<Address> given(String listener) {
        return listener.equals("http") ? client.config.http : client.config.postgres;
    }

    /** Returns the given addresses of a listener, or else the discovered ones. */
    List<Address> addresses(String listener) {
        if (given(listener) != null) return given(listener);
        // Only the client decides whether to use TLS.
        String service = listener.equals("http") && client.config.tls ? "https" : listener;
        var found = known;
        if (!found.containsKey(service)) found = discover(client.config.timeout);
        check(found.containsKey(service), "cannot discover a listener: " + found.get(service + ".error")
                + "; change that, or call " + listener + "() on the builder");
        return Config.parse(found.get(service), false);
    }

    /** Behind a tunnel or a port mapping that the node does not know, its port may lead to another server. */
    void checkCluster(String listener, Object address, String foundId) {
        if (given(listener) != null || clusterId.equals(foundId)) return;
        throw new Unavailable("the discovered listener " + address + " does not belong to the cluster " + clusterId
                + "; set --" + listener + "-advertise on the node, or connect again if the cluster was replaced");
    }

    /** Repeats a failed attempt once if the cluster now has other addresses. */
    <T> T using(String listener, Function<List<Address>, T> attempt) {
        List<Address> before = addresses(listener), current;
        try {
            return attempt.apply(before);
        } catch (Unavailable | NotFound failure) { // A new node may have the only replica.
            if (given(listener) != null) throw failure;
            try {
                discover(REFRESH_TIMEOUT);
                current = addresses(listener);
            } catch (DLogException error) {
                throw failure;
            }
            if (before.containsAll(current)) throw failure;
        }
        return attempt.apply(current);
    }
}
