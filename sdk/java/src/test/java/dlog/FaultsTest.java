package dlog;

import static org.junit.jupiter.api.Assertions.*;

import com.sun.net.httpserver.HttpServer;
import dlog.DLogException.*;
import dlog.testing.TestNode;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.kafka.common.protocol.ApiKeys;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FaultsTest extends Support {
    /** Only root can listen on this port. */
    private static final String NOWHERE = "127.0.0.1:1";

    @Test
    void aMissingOrSilentListenerIsUnavailable(TestNode node) throws IOException {
        assertThrows(Unavailable.class, DLogClient.builder().address(NOWHERE).timeout(PATIENCE)::connect);
        try (var silent = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
            assertThrows(Unavailable.class,
                    DLogClient.builder().address("127.0.0.1:" + silent.getLocalPort())
                            .timeout(Duration.ofSeconds(1))::connect);
        }
        var builder = node.client().timeout(PATIENCE).address(NOWHERE + "," + node.address("listen"));
        try (var client = builder.postgres(NOWHERE + "," + node.address("postgres")).connect()) {
            client.execute("SELECT 1");
        }
        try (var client = builder.postgres(NOWHERE).http(NOWHERE).connect()) {
            assertThrows(Unavailable.class, () -> client.execute("SELECT 1"));
            assertThrows(Unavailable.class, () -> client.logKeys("t", 0));
        }
    }

    @Test
    void aListenerThatCannotBeDiscoveredIsAUsageError() {
        try (var node = TestNode.start(Map.of("postgres", "off", "http", "off"));
                var client = node.client().timeout(PATIENCE).connect()) {
            assertThrows(Usage.class, () -> client.execute("SELECT 1"));
            assertThrows(Usage.class, () -> client.logKeys("t", 0));
        }
    }

    @Test
    void aDiscoveredListenerOfAnotherClusterIsSkipped(DLogClient other) {
        var foreign = other.admin().settings("dlog:listeners");
        try (var node = TestNode.start(Map.of("http.advertise", foreign.get("http")));
                var client = node.client().timeout(PATIENCE).connect()) {
            String own = client.admin().settings("dlog:listeners").get("postgres");
            client.discovery.known = Map.of("postgres", foreign.get("postgres") + "," + own);
            client.execute("CREATE TABLE here (n INT)");
            client.admin().settings("here");
            assertTrue(assertThrows(Unavailable.class, () -> client.logKeys("here", 0)).getMessage()
                    .contains("--http-advertise"));
        }
    }

    @Test
    void discoveredAddressesAreRefreshed(DLogClient client) {
        client.discovery.known = Map.of("postgres", NOWHERE);
        for (long begin = System.nanoTime(); ; ) {
            try {
                client.execute("SELECT 1");
                return;
            } catch (Unavailable error) { // The refresh has a short timeout.
                assertTrue(System.nanoTime() - begin < PATIENCE.toNanos());
            }
        }
    }

    @Test
    void aWriteWithoutItsReceiptReportsItsPosition(TestNode node, DLogClient client) throws IOException {
        var forbidding = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        forbidding.createContext("/", exchange -> exchange.sendResponseHeaders(403, -1));
        forbidding.start();
        var content = Content.of(new byte[0]);
        try (var writer = node.client().timeout(PATIENCE).http("127.0.0.1:" + forbidding.getAddress().getPort())
                .connect()) {
            var failure = assertThrows(ReceiptUnavailable.class, () -> writer.notarize("notary", content));
            client.prove(failure.position(), content);
        } finally {
            forbidding.stop(0);
        }
    }

    @Test
    void anInvalidSettingIsAUsageError() {
        for (var builder : List.of(DLogClient.builder().address("localhost"), DLogClient.builder().profile("../escape"),
                DLogClient.builder().profile("no-such-profile"), DLogClient.builder().user("ann"),
                DLogClient.builder().ca(Path.of("no-such-file")), DLogClient.builder().logKeys(List.of()),
                DLogClient.builder().postgres("https://127.0.0.1:5432"), DLogClient.builder().timeout(Duration.ZERO))) {
            assertThrows(Usage.class, builder::connect);
        }
        for (String url : List.of("postgres://ann:hunter2,@db:5432", "jdbc:postgresql://db/dlog?password=hunter2")) {
            var rejection = assertThrows(Usage.class, DLogClient.builder().postgres(url)::connect);
            assertFalse(rejection.getMessage().contains("hunter2"));
        }
        var failure = assertThrows(RuntimeException.class, () -> TestNode.start(Map.of("no.such.setting", "1")));
        assertTrue(failure.getMessage().contains("no-such-setting"));
    }

    /** Also signals the SQL engine, which holds the PostgreSQL sockets. It waits until the signal has acted. */
    private static void signal(TestNode node, String name) {
        for (var process : Stream.concat(node.process().descendants(), Stream.of(node.process().toHandle())).toList()) {
            assertDoesNotThrow(() -> run("sh", "-c", """
                    kill -%s $0
                    while grep -qs ') [^TZ] ' /proc/$0/task/*/stat; do sleep 0.01; done
                    """.formatted(name), process.pid()));
        }
    }

    @Test
    void aCrashMakesASqlCommitUnknownAndReadsUnavailable(TestNode node, DLogClient client) {
        client.execute("CREATE TABLE t (n INT)");
        client.execute("INSERT INTO t VALUES (1)");
        var changes = client.streamSql("SELECT * FROM t");
        changes.next();
        var rows = client.querySql("SELECT * FROM range(1000000000000)");
        assertThrows(OutcomeUnknown.class, () -> client.transactSql(tx -> {
            tx.execute("INSERT INTO t VALUES (2)");
            client.execute("SELECT 'this leaves an idle connection in the pool'");
            signal(node, "KILL");
        }));
        assertThrows(Unavailable.class, rows::toList);
        Thread.currentThread().interrupt(); // The subscription would otherwise try to resume until the timeout.
        assertThrows(Unavailable.class, changes::next);
        Thread.interrupted();
        assertThrows(Unavailable.class, () -> client.execute("INSERT INTO t VALUES (3)"));
    }

    @Test
    void aCommitInsideATransactionIsUnknownAfterACrash(TestNode node, DLogClient client) {
        assertThrows(OutcomeUnknown.class, () -> client.transactSql(tx -> {
            signal(node, "KILL");
            tx.execute("SELECT 1; /* now */ commit;");
        }));
    }

    private static byte[] readMessage(Socket socket) throws IOException {
        var input = new DataInputStream(socket.getInputStream());
        int size = input.readInt();
        return ByteBuffer.allocate(4 + size).putInt(size).put(input.readNBytes(size)).array();
    }

    /** Closes the connection instead of relaying the response to an EndTxn request, if {@code lose} returns true. */
    private static Void relay(Socket client, String address, BooleanSupplier lose) throws IOException {
        try (client; var node = new Socket("127.0.0.1", Integer.parseInt(address.split(":")[1]))) {
            while (true) {
                byte[] request = readMessage(client);
                node.getOutputStream().write(request);
                byte[] response = readMessage(node);
                if (ByteBuffer.wrap(request).getShort(4) == ApiKeys.END_TXN.id && lose.getAsBoolean()) return null;
                client.getOutputStream().write(response);
            }
        }
    }

    @Test
    void aCommitThatIsFencedAfterALostResponseIsUnknown() throws IOException {
        var threads = Executors.newCachedThreadPool();
        try (var proxy = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
                var node = TestNode.start(Map.of("advertise", "127.0.0.1:" + proxy.getLocalPort()))) {
            var lost = new AtomicBoolean();
            var builder = node.client().timeout(PATIENCE);
            BooleanSupplier lose = () -> {
                if (lost.getAndSet(true)) return false;
                try (var successor = builder.connect()) {
                    return successor.transactionalProducer("id", Map.of()) != null;
                }
            };
            threads.submit(() -> {
                while (true) {
                    Socket accepted = proxy.accept();
                    threads.submit(() -> relay(accepted, node.address("listen"), lose));
                }
            });
            try (var client = builder.connect()) {
                var producer = client.transactionalProducer("id", Map.of());
                assertThrows(OutcomeUnknown.class, () -> producer.transact(tx -> tx.send("t", null, "a")));
                assertEquals("a", firstValues(client, "t", 1));
            }
        } finally {
            threads.shutdown();
        }
    }

    @Test
    void aClientCertificateAuthenticatesAllThreeProtocols(@TempDir Path directory) throws Exception {
        String secure = "tls://127.0.0.1:0";
        Path key = directory.resolve("key"), certificate = directory.resolve("crt");
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                "/CN=ann", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate);
        Path both = secret(directory.resolve("pem"), Files.readString(certificate) + Files.readString(key));
        try (var node = TestNode.start(Map.of("listen", secure, "postgres", secure, "http", secure,
                "ssl.keystore.location", both.toString(), "ssl.truststore.location", certificate.toString(),
                "ssl.client.auth", "required", "super.users", "User:CN=ann"))) {
            var builder = node.client().timeout(PATIENCE).ca(certificate);
            assertThrows(Usage.class, builder.certificate(certificate, certificate)::connect);
            try (var ann = builder.certificate(both, both).connect()) {
                ann.notarize("notary", Content.of(new byte[1]));
                assertEquals("CN=ann", ann.execute("SELECT current_user::VARCHAR").scalar());
            }
        }
    }

    /** A busy machine can exceed a short timeout before the fault. */
    private static <T> T retrying(Supplier<T> attempt) {
        for (long begin = System.nanoTime(); ; ) {
            try {
                return attempt.get();
            } catch (Unavailable | OutcomeUnknown error) {
                if (System.nanoTime() - begin > PATIENCE.toNanos()) throw error;
            }
        }
    }

    private static void assertNoCallWaitsForever(TestNode node, String signal) {
        var limit = Duration.ofSeconds(3);
        try (var client = retrying(node.client().timeout(limit).queryTimeout(limit)::connect)) {
            var producer = client.producer();
            retrying(() -> { producer.send("t", null, "x"); producer.flush(); return null; });
            var member = client.consumer("t").group("g").setting("session.timeout.ms", 1_800_000).open();
            var records = member.poll(PATIENCE);
            retrying(() -> assertThrows(DLogException.class, () -> client.transact(tx -> {
                tx.send("t", null, "y");
                tx.flush();
                signal(node, signal);
            })) instanceof OutcomeUnknown unknown ? unknown : throwUnavailable());
            producer.send("t", null, "y");
            assertThrows(OutcomeUnknown.class, producer::flush);
            assertThrows(OutcomeUnknown.class, () -> member.commit(records));
            assertThrows(Unavailable.class, () -> client.produce("t", null, "y"));
            assertThrows(Unavailable.class, () -> client.execute("SELECT 1"));
            assertThrows(Unavailable.class, () -> client.table("t"));
            assertThrows(Unavailable.class, () -> client.logKeys("t", 0));
            assertThrows(Unavailable.class, () -> client.streamSql("SELECT 1"));
            assertThrows(Unavailable.class, () -> client.transact(tx -> {}));
        }
    }

    private static OutcomeUnknown throwUnavailable() { throw new Unavailable("the commit's outcome was not unknown"); }

    @Test
    @Tag("slow")
    void noCallWaitsForeverForAFrozenNode(TestNode node) { assertNoCallWaitsForever(node, "STOP"); }

    @Test
    @Tag("slow")
    void noCallWaitsForeverForAKilledNode(TestNode node) { assertNoCallWaitsForever(node, "KILL"); }

    private static Path secret(Path file, String text) throws IOException {
        return Files.setPosixFilePermissions(Files.writeString(file, text),
                PosixFilePermissions.fromString("rw-------"));
    }

    @Test
    void tlsAndScramSecureAllThreeProtocols(@TempDir Path directory) throws Exception {
        String password = "it's \"a=secret\\ ", secure = "sasl+tls://127.0.0.1:0";
        Path key = directory.resolve("key"), certificate = directory.resolve("crt");
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                "/CN=node", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate);
        Path keystore = secret(directory.resolve("pem"), Files.readString(certificate) + Files.readString(key));
        try (var node = TestNode.start(Map.of("listen", secure, "postgres", secure, "http", secure,
                "ssl.keystore.location", keystore.toString(), "super.users", "User:ann"))) {
            run("dlog", "user", "add", "ann", "--password-file", secret(directory.resolve("password"), password + "\n"),
                    "--bootstrap", "unix:" + node.dataDirectory().resolve("dlog.sock"));
            Supplier<DLogClient.Builder> asAnn =
                    () -> node.client().timeout(PATIENCE).ca(certificate).user("ann").password(password);
            assertThrows(Authentication.class, asAnn.get().password("hunter2")::connect);
            assertThrows(Tls.class, asAnn.get().ca(null).tls()::connect);
            assertThrows(Tls.class, asAnn.get().address(byName(node, "listen"))::connect);
            try (var renamed = asAnn.get().postgres(byName(node, "postgres")).http(byName(node, "http")).connect()) {
                assertThrows(Tls.class, () -> renamed.execute("SELECT 1"));
                assertThrows(Tls.class, () -> renamed.logKeys("notary", 0));
            }
            try (var ann = asAnn.get().connect()) {
                ann.notarize("notary", Content.of(new byte[1]));
                ann.admin().createUser("bob", password);
                ann.execute("GRANT SELECT ON notary TO ann");
                ann.execute("GRANT INSERT ON notary TO bob");
                assertPrivilegesApply(ann, asAnn.get().user("bob"));
            }
        }
    }

    private static String byName(TestNode node, String listener) {
        return node.address(listener).replace("127.0.0.1", "localhost");
    }

    private static void assertPrivilegesApply(DLogClient ann, DLogClient.Builder asBob) {
        try (var bob = asBob.connect(); var former = asBob.connect()) {
            bob.execute("SELECT 1");
            assertThrows(PermissionDenied.class, () -> bob.execute("SELECT * FROM notary"));
            assertThrows(PermissionDenied.class, () -> bob.consume("notary", Start.BEGINNING).toList());
            assertThrows(PermissionDenied.class, () -> bob.consumer("notary").group("g").open().poll(PATIENCE));
            ann.execute("REVOKE ALL ON notary FROM bob");
            ann.admin().deleteUser("bob");
            assertThrows(Authentication.class, () -> former.execute("SELECT 1"));
            assertThrows(Authentication.class, () -> former.logKeys("notary", 0));
        }
    }
}
