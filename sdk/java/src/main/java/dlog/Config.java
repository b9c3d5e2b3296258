package dlog;

import static dlog.Errors.check;

import dlog.DLogException.Usage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.time.Duration;
import java.util.*;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLSocketFactory;

/** Resolves a builder, a CLI profile and the environment into settings for the three protocols. */
final class Config {
    record Address(String scheme, String host, int port) {
        @Override
        public String toString() { return host + ":" + port; }
    }

    private static final Pattern ADDRESS =
            Pattern.compile("(?:(https?)://)?(\\[[0-9a-fA-F:.]+]|[\\w.-]+):([0-9]{1,5})/?");
    // Ignoring any other ssl.* or sasl.* setting could weaken the connection.
    private static final Set<String> SECURITY_SETTINGS = Set.of("ssl.ca.location", "sasl.mechanism", "sasl.mechanisms",
            "sasl.username", "sasl.password", "sasl.password.file", "ssl.certificate.location", "ssl.key.location");

    final List<Address> kafka;
    final String user, password;
    final boolean tls, recordTime;
    final SSLSocketFactory sockets;
    final Duration timeout, queryTimeout;
    final List<String> logKeys;
    /** These are null if they are discovered. */
    final List<Address> postgres, http;
    /** The Kafka clients that are created after the first one must not depend on the bootstrap nodes. */
    volatile List<Address> brokers = List.of();
    private final String mechanism;
    private final PemFiles pem;
    private final Map<String, Object> kafkaSettings;

    Config(DLogClient.Builder given) {
        var profile = readProfile(given.profile != null ? given.profile : System.getenv("DLOG_PROFILE"));
        timeout = given.timeout;
        queryTimeout = given.queryTimeout;
        check(timeout.toSeconds() >= 1 && timeout.toSeconds() <= 900 && queryTimeout.toMillis() > 0,
                "timeout must be between 1 and 900 seconds, and queryTimeout must be positive");
        recordTime = given.recordTime;
        logKeys = given.logKeys;
        kafkaSettings = Map.copyOf(given.kafkaSettings);
        kafka = parse(first(given.address, profile.get("bootstrap.servers"), System.getenv("DLOG_BOOTSTRAP"),
                "127.0.0.1:9092"), false);
        postgres = given.postgres == null ? null : parse(given.postgres, false);
        http = given.http == null ? null : parse(given.http, true);
        String protocol = profile.getOrDefault("security.protocol", "plaintext").toLowerCase(Locale.ROOT);
        check(protocol.matches("(sasl_)?(plaintext|ssl)"), "the profile has the unknown security.protocol " + protocol);
        pem = PemFiles.of(given, profile);
        tls = given.tls || !pem.isEmpty() || protocol.endsWith("ssl");
        sockets = pem.isEmpty() ? null : pem.sockets();
        user = first(given.user, profile.get("sasl.username"));
        String secret = given.password;
        if (given.user == null && secret == null) { // The profile's password belongs to the profile's user.
            String file = profile.get("sasl.password.file");
            secret = file == null ? profile.get("sasl.password") : readPassword(Path.of(file));
        }
        password = user == null ? secret : first(secret, System.getenv("DLOG_PASSWORD"));
        check(user == null ? password == null && !protocol.startsWith("sasl") : password != null,
                "authentication needs user(), and password() or DLOG_PASSWORD");
        mechanism = first(profile.get("sasl.mechanism"), profile.get("sasl.mechanisms"), "SCRAM-SHA-256")
                .toUpperCase(Locale.ROOT);
        check(mechanism.matches("SCRAM-SHA-(256|512)"), "the Java client does not support the mechanism " + mechanism);
    }

    private static String first(String... choices) {
        return Stream.of(choices).filter(each -> each != null && !each.isEmpty()).findFirst().orElse(null);
    }

    static List<Address> parse(String text, boolean allowsScheme) {
        // A connection URL may contain a password, so it is not shown.
        check(!text.contains("@") && !text.contains("="),
                "invalid address: expected HOST:PORT; call user() and password() instead");
        return Stream.of(text.split(",", -1)).map(part -> {
            var match = ADDRESS.matcher(part.strip());
            boolean isValid = match.matches() && (allowsScheme || match.group(1) == null);
            int port = isValid ? Integer.parseInt(match.group(3)) : 0;
            check(port > 0 && port < 65536, "invalid address '" + part + "': expected HOST:PORT,HOST:PORT");
            return new Address(match.group(1), match.group(2), port);
        }).toList();
    }

    private static Map<String, String> readProfile(String name) {
        var settings = new HashMap<String, String>();
        if (name == null || name.isEmpty()) return settings;
        check(name.matches("[\\w-][\\w.-]{0,63}"), "invalid profile name: use letters, digits, '-', '_' and '.'");
        Path base = Path.of(Objects.toString(System.getenv("XDG_CONFIG_HOME"), ""));
        if (!base.isAbsolute()) {
            base = Path.of(first(System.getenv("HOME"), System.getProperty("user.home")), ".config");
        }
        try {
            for (String line : Files.readString(base.resolve("dlog").resolve(name + ".conf")).split("\n")) {
                if (line.isBlank() || line.strip().startsWith("#")) continue;
                String[] parts = line.split("=", 2);
                check(parts.length == 2, "profile '" + name + "' has a line that is not NAME=VALUE");
                String key = parts[0].strip();
                check(!key.matches("(ssl|sasl)\\..*") || SECURITY_SETTINGS.contains(key),
                        "the Java client does not support the setting " + key + " of profile '" + name + "'");
                settings.put(key, key.equals("sasl.password") ? parts[1] : parts[1].strip());
            }
        } catch (IOException error) {
            throw new Usage("cannot read profile '" + name + "': " + error + "; create it with `dlog profile add`");
        }
        return settings;
    }

    private static String readPassword(Path file) {
        try {
            var view = Files.getFileAttributeView(file, PosixFileAttributeView.class);
            check(view == null || !view.readAttributes().permissions().toString().contains("OTHERS"),
                    "other users can access the password file " + file + "; run `chmod 600` on it");
            return Files.readString(file).replaceFirst("\r?\n?\\z", "");
        } catch (IOException error) {
            throw new Usage("cannot read the password file: " + error);
        }
    }

    static String join(List<Address> addresses) {
        return addresses.stream().map(Address::toString).collect(Collectors.joining(","));
    }

    static int millis(Duration duration) { return (int) Math.min(duration.toMillis(), Integer.MAX_VALUE); }

    /** Leaves time for the next addresses, but also for a handshake in a large cluster. */
    Duration timeoutPerAddress(int count) { return timeout.dividedBy(Math.min(count, 4)); }

    private static String quote(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n").replace("\r", "\\r") + '"';
    }

    /** The caller's settings override the defaults. */
    Map<String, Object> kafka(Map<String, ?> defaults, Map<String, ?> overrides) {
        String servers = join(Stream.concat(kafka.stream(), brokers.stream()).distinct().toList());
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", servers,
                "security.protocol", (user == null ? "" : "SASL_") + (tls ? "SSL" : "PLAINTEXT"),
                "request.timeout.ms", millis(timeout) / 2, "metadata.max.age.ms", 10_000,
                "enable.metrics.push", false));
        settings.putAll(pem.kafka());
        if (user != null) {
            settings.put("sasl.mechanism", mechanism);
            settings.put("sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required"
                    + " username=" + quote(user) + " password=" + quote(password) + ";");
        }
        Stream.of(defaults, kafkaSettings, overrides).forEach(settings::putAll);
        return settings;
    }

    Properties jdbc(int addressCount) {
        String seconds = Long.toString(Math.max(1, timeoutPerAddress(addressCount).toSeconds()));
        var properties = new Properties();
        properties.putAll(Map.of("user", first(user, "ANONYMOUS"), "password", Objects.toString(password, ""),
                "ApplicationName", "dlog-java", "connectTimeout", seconds, "socketTimeout", seconds,
                "sslResponseTimeout", seconds + "000", "tcpKeepAlive", "true", "gssEncMode", "disable",
                // A cached statement would fail after ALTER TABLE.
                "prepareThreshold", "0", "stringtype", "unspecified"));
        if (!tls) { // An unauthenticated server must not be able to request the password in clear text.
            properties.putAll(Map.of("sslmode", "disable", "requireAuth", "none,scram-sha-256"));
        } else {
            properties.put("sslmode", "verify-full");
            properties.putAll(pem.jdbc());
        }
        return properties;
    }
}
