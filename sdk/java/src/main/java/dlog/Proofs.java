package dlog;

import static dlog.Errors.check;
import static java.nio.charset.StandardCharsets.UTF_8;

import dlog.DLogException.*;
import java.io.EOFException;
import java.io.IOException;
import java.net.*;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.HttpsURLConnection;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Fetches receipts and keys from the HTTP listener. It follows no redirects and uses no proxy. */
final class Proofs {
    private static final int RETRY_INTERVAL_MS = 50;

    private Proofs() {}

    private static String get(DLogClient client, Config.Address from, String path, int count) throws IOException {
        Config config = client.config;
        String scheme = from.scheme() != null ? from.scheme() : config.tls ? "https" : "http";
        var connection = (HttpURLConnection) URI.create(scheme + "://" + from + path).toURL()
                .openConnection(Proxy.NO_PROXY);
        if (connection instanceof HttpsURLConnection secure && config.sockets != null) {
            secure.setSSLSocketFactory(config.sockets);
        }
        if (config.user != null) {
            check(scheme.equals("https") || InetAddress.getByName(from.host()).isLoopbackAddress(),
                    "HTTP would send the password to " + from + " in clear text; use TLS");
            byte[] credentials = (config.user + ":" + config.password).getBytes(UTF_8);
            connection.setRequestProperty("Authorization", "Basic " + Base64.getEncoder().encodeToString(credentials));
        }
        connection.setInstanceFollowRedirects(false);
        connection.setRequestProperty("Accept", "*/*");
        connection.setConnectTimeout(Config.millis(config.timeoutPerAddress(count)));
        connection.setReadTimeout(connection.getConnectTimeout());
        int status = connection.getResponseCode();
        try (var input = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
            if (status == 200 || status == 404) {
                client.discovery.checkCluster("http", from, connection.getHeaderField("DLog-Cluster-Id"));
            }
            byte[] body = input == null ? new byte[0] : input.readNBytes(status == 200 ? Receipt.BYTES_MAX + 1 : 500);
            if (status == 200) {
                if (body.length < Math.min(connection.getContentLengthLong(), Receipt.BYTES_MAX)) {
                    throw new EOFException();
                }
                return Notes.utf8(body);
            }
            String message = "cannot get " + path + " from " + from + ": " + new String(body, UTF_8).strip();
            throw (switch (status) {
                case 401 -> new Authentication(message);
                case 403 -> new PermissionDenied(message);
                case 404 -> new NotFound(message);
                default -> status >= 500 ? new Unavailable(message) : new Rejected(message);
            }).with(Integer.toString(status), null);
        }
    }

    static String fetch(DLogClient client, String topic, int partition, String resource) {
        client.checkOpen();
        String path = "/v1/proofs/" + URLEncoder.encode(topic, UTF_8) + "/" + partition + "/" + resource;
        return client.discovery.using("http", hosts -> getFromAny(client, hosts, path));
    }

    /** Tries each node in turn, because a node may be down, lag behind, or hold no replica. */
    private static String getFromAny(DLogClient client, List<Config.Address> hosts, String path) {
        DLogException failure = null;
        for (var from : hosts) {
            try {
                return Errors.call("get " + path + " from " + from, Errors.Effect.READS,
                        () -> get(client, from, path, hosts.size()));
            } catch (Unavailable | NotFound error) {
                if (!(failure instanceof NotFound)) failure = error;
            }
        }
        throw failure;
    }

    static Receipt prove(DLogClient client, Position at, Content content) {
        String text = fetch(client, at.topic(), at.partition(), "receipt/" + at.offset());
        var receipt = new Receipt(text, client.config.logKeys, content);
        String log = receipt.log() + "/";
        Notes.require(receipt.offset() == at.offset()
                && log.startsWith(at.topic() + "/" + at.partition() + "/", log.indexOf('/') + 1),
                "requested a receipt for " + at + ", but got " + receipt.log() + "@" + receipt.offset());
        return receipt;
    }

    static Receipt write(DLogClient client, ProducerRecord<byte[], byte[]> record) {
        // These checks fail before the write if its receipt is known to be unobtainable.
        client.discovery.addresses("http");
        try {
            var settings = client.admin().settings(record.topic());
            check("true".equals(settings.get("verification")),
                    "'" + record.topic() + "' has no receipts; create the topic with verification=true");
            check(!"per-key".equals(settings.get("encryption")),
                    "receipts of '" + record.topic() + "' prove only ciphertext; use produce() and prove()");
        } catch (PermissionDenied error) {
            // Writing may be allowed although describing the settings is not.
        }
        Position position = client.produce(record);
        Receipt receipt = await(client, position, record.value() == null ? null : Content.of(record.value()));
        Notes.require(!receipt.isControl() && Arrays.equals(receipt.key(), record.key())
                && Arrays.equals(receipt.value(), record.value())
                && receipt.headers().equals(List.of(record.headers().toArray())),
                position + " differs from the record that was written");
        return receipt;
    }

    private static Receipt await(DLogClient client, Position position, Content content) {
        for (long deadline = client.deadline(); ; ) {
            try {
                return prove(client, position, content);
            } catch (Verification error) {
                throw error;
            } catch (DLogException error) {
                // A follower learns of the commit a moment after the producer does.
                if (!(error instanceof NotFound || error instanceof Unavailable) || System.nanoTime() - deadline > 0
                        || Thread.currentThread().isInterrupted()) {
                    throw new ReceiptUnavailable("wrote " + position + ", but " + error.getMessage(), position)
                            .with(error.code(), error);
                }
            }
            LockSupport.parkNanos(RETRY_INTERVAL_MS * 1_000_000L);
        }
    }
}
