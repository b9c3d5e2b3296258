package dlog;

import static dlog.Errors.check;
import static java.nio.charset.StandardCharsets.US_ASCII;

import dlog.DLogException.Usage;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.*;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.*;
import org.postgresql.ssl.WrappedFactory;

/** The paths of the certificate authorities, a client certificate and its key. Each may be null. */
record PemFiles(String ca, String certificate, String key) {
    /** pgjdbc takes a socket factory only as the name of a public class. */
    public static final class JdbcSockets extends WrappedFactory {
        public JdbcSockets(Properties properties) {
            factory = new PemFiles(properties.getProperty("sslrootcert"), properties.getProperty("sslcert"),
                    properties.getProperty("sslkey")).sockets();
        }
    }

    private static final String CERTIFICATE = "CERTIFICATE", KEY = "PRIVATE KEY";

    static PemFiles of(DLogClient.Builder given, Map<String, String> profile) {
        String ca = Objects.toString(given.ca, profile.get("ssl.ca.location"));
        String certificate = Objects.toString(given.certificate, profile.get("ssl.certificate.location"));
        String key = given.certificate != null ? Objects.toString(given.key, null) : profile.get("ssl.key.location");
        check(certificate != null || key == null, "the profile has ssl.key.location, but no ssl.certificate.location");
        return new PemFiles(ca, certificate, key == null ? certificate : key);
    }

    boolean isEmpty() { return ca == null && certificate == null; }

    /** Returns the file's blocks of one kind, since a certificate and its key may share a file. */
    private static String blocks(String file, String label) {
        try {
            String found = Pattern.compile("-----BEGIN " + label + "-----[^-]*-----END " + label + "-----")
                    .matcher(new String(Files.readAllBytes(Path.of(file)), US_ASCII)).results()
                    .map(MatchResult::group).collect(Collectors.joining("\n"));
            check(!found.isEmpty(), file + " has no PEM block \"BEGIN " + label + "\""
                    + (label.equals(KEY) ? "; convert the key with `openssl pkcs8 -topk8 -nocrypt`" : ""));
            return found;
        } catch (IOException error) {
            throw new Usage("cannot read a PEM file: " + error);
        }
    }

    private static Certificate[] certificates(String file) throws GeneralSecurityException {
        var input = new ByteArrayInputStream(blocks(file, CERTIFICATE).getBytes(US_ASCII));
        return CertificateFactory.getInstance("X.509").generateCertificates(input).toArray(Certificate[]::new);
    }

    private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        return store;
    }

    private TrustManager[] trustManagers() throws GeneralSecurityException, IOException {
        var store = emptyStore();
        for (var authority : certificates(ca)) store.setCertificateEntry("authority" + store.size(), authority);
        var managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        managers.init(store);
        return managers.getTrustManagers();
    }

    private KeyManager[] keyManagers() throws GeneralSecurityException, IOException {
        Certificate[] chain = certificates(certificate);
        var encoded = new PKCS8EncodedKeySpec(Base64.getMimeDecoder().decode(blocks(key, KEY).split("-----")[2]));
        var secret = KeyFactory.getInstance(chain[0].getPublicKey().getAlgorithm()).generatePrivate(encoded);
        var store = emptyStore();
        store.setKeyEntry("client", secret, new char[0], chain);
        var managers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        managers.init(store, new char[0]);
        return managers.getKeyManagers();
    }

    SSLSocketFactory sockets() {
        try {
            var context = SSLContext.getInstance("TLS");
            context.init(certificate == null ? null : keyManagers(), ca == null ? null : trustManagers(), null);
            return context.getSocketFactory();
        } catch (IOException | GeneralSecurityException | IllegalArgumentException error) {
            throw new Usage("cannot load the certificates or the key: " + error);
        }
    }

    Map<String, String> kafka() {
        var settings = new HashMap<String, String>();
        if (ca != null) settings.putAll(Map.of("ssl.truststore.type", "PEM", "ssl.truststore.location", ca));
        if (certificate != null) {
            settings.putAll(Map.of("ssl.keystore.type", "PEM", "ssl.keystore.key", blocks(key, KEY),
                    "ssl.keystore.certificate.chain", blocks(certificate, CERTIFICATE)));
        }
        return settings;
    }

    Map<String, String> jdbc() {
        if (isEmpty()) return Map.of("sslfactory", "org.postgresql.ssl.DefaultJavaSSLFactory");
        var properties = new HashMap<>(Map.of("sslfactory", JdbcSockets.class.getName()));
        if (ca != null) properties.put("sslrootcert", ca);
        if (certificate != null) properties.putAll(Map.of("sslcert", certificate, "sslkey", key));
        return properties;
    }
}
