package dlog.testing;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dlog.DLogClient;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.locks.LockSupport;

/**
 * An empty node on free loopback ports. Closing it kills it and deletes its data. It runs the program in the
 * environment variable DLOG_PROGRAM, or else dlog from the PATH. JUnit users get one from {@link DLogExtension}.
 */
public final class TestNode implements AutoCloseable {
    private static final Duration START_TIMEOUT = Duration.ofMinutes(5);
    private final Path directory;
    private final Process process;
    private final Thread cleanup = new Thread(this::destroy);
    private JsonNode ready;

    /**
     * Starts a node with node settings, such as {@code num.partitions}.
     *
     * @throws UncheckedIOException if it does not start; the message has its log
     */
    public static TestNode start(Map<String, String> settings) {
        try {
            return new TestNode(settings);
        } catch (IOException error) {
            throw new UncheckedIOException("cannot start a node from DLOG_PROGRAM or the PATH: " + error.getMessage(),
                    error);
        }
    }

    private TestNode(Map<String, String> settings) throws IOException {
        directory = Files.createTempDirectory("dlog-");
        var options = new HashMap<>(Map.of("listen", "127.0.0.1:0", "postgres", "127.0.0.1:0", "http", "127.0.0.1:0",
                "cores", "1", "group-initial-rebalance-delay-ms", "0", "offsets-topic-num-partitions", "1",
                "transaction-state-log-num-partitions", "1"));
        settings.forEach((name, value) -> options.put(name.replace('.', '-'), value));
        options.putAll(Map.of("data-dir", dataDirectory().toString(), "log-format", "json", "log-level", "info"));
        var command = new ProcessBuilder(System.getenv().getOrDefault("DLOG_PROGRAM", "dlog"), "serve");
        options.forEach((name, value) -> command.command().add("--" + name + "=" + value));
        command.environment().keySet().removeIf(name -> name.startsWith("DLOG_"));
        Runtime.getRuntime().addShutdownHook(cleanup);
        process = command.redirectErrorStream(true).redirectOutput(directory.resolve("node.log").toFile()).start();
        var json = new ObjectMapper();
        for (long begin = System.nanoTime(); ready == null; LockSupport.parkNanos(2_000_000)) {
            boolean failed = !process.isAlive() || System.nanoTime() - begin > START_TIMEOUT.toNanos();
            String log = log();
            if (failed) {
                close();
                throw new IOException("the node did not become ready:\n" + log);
            }
            for (String line : log.substring(0, log.lastIndexOf('\n') + 1).split("\n")) {
                if (line.startsWith("{") && json.readTree(line).path("message").asText().equals("ready")) {
                    ready = json.readTree(line);
                }
            }
        }
    }

    /** Returns the first HOST:PORT of the listener "listen" (Kafka), "postgres" or "http", or null if it is off. */
    public String address(String listener) {
        String text = ready.path(listener).asText("off");
        return text.equals("off") ? null : text.split(",")[0].replaceFirst(".*/", "");
    }

    /** Returns a client builder that has the node's Kafka address, and ignores DLOG_PROFILE. */
    public DLogClient.Builder client() { return DLogClient.builder().profile("").address(address("listen")); }

    /** Returns the node's process, for example to simulate a crash. */
    public Process process() { return process; }

    /** Returns the node's data directory. */
    public Path dataDirectory() { return directory.resolve("data"); }

    /** Returns the node's log so far, with one JSON object per line. */
    public String log() throws IOException {
        return new String(Files.readAllBytes(directory.resolve("node.log")), StandardCharsets.UTF_8);
    }

    private void destroy() {
        if (process != null) process.destroyForcibly().onExit().join();
        try (var files = Files.walk(directory)) {
            files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
        } catch (IOException | UncheckedIOException error) {
            // A leftover temporary directory must not fail a test.
        }
    }

    @Override
    public void close() {
        if (Runtime.getRuntime().removeShutdownHook(cleanup)) destroy();
    }
}
