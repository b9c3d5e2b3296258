// Apache Kafka's own Java client signs in by every mechanism and writes a record each time:
//   SignIn BOOTSTRAP TOPIC USER PASSWORD TOKEN_FILE    prints the mechanisms that went well
// Then it makes a delegation token, signs in with that, renews it and ends it (KIP-48).
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.CreateDelegationTokenOptions;
import org.apache.kafka.clients.admin.ExpireDelegationTokenOptions;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.DelegationTokenNotFoundException;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.token.delegation.DelegationToken;
import org.apache.kafka.common.serialization.StringSerializer;

public class SignIn {
    static final String MODULES = "org.apache.kafka.common.security.";
    static String bootstrap, topic;

    static Properties settings(String mechanism, String module, String options) {
        Properties p = new Properties();
        p.put("bootstrap.servers", bootstrap);
        p.put("security.protocol", "SASL_PLAINTEXT");
        p.put("sasl.mechanism", mechanism);
        p.put("sasl.jaas.config", MODULES + module + " required " + options + ";");
        return p;
    }

    static String named(String user, String password) {
        return "username=\"" + user + "\" password=\"" + password + "\"";
    }

    static void write(Properties settings) throws Exception {
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "k", "v")).get();
        }
    }

    static Properties with(DelegationToken token) {
        String name = named(token.tokenInfo().tokenId(), token.hmacAsBase64String());
        return settings("SCRAM-SHA-512", "scram.ScramLoginModule", name + " tokenauth=\"true\"");
    }

    static void useToken(Properties owner) throws Exception {
        try (Admin admin = Admin.create(owner)) {
            var renewers = List.of(new KafkaPrincipal("User", "scheduler"));
            var options = new CreateDelegationTokenOptions().renewers(renewers);
            DelegationToken token = admin.createDelegationToken(options).delegationToken().get();
            write(with(token));
            var listed = admin.describeDelegationToken().delegationTokens().get();
            if (!listed.contains(token)) throw new AssertionError(listed + " lack " + token);
            long expires = admin.renewDelegationToken(token.hmac()).expiryTimestamp().get();
            if (expires < token.tokenInfo().expiryTimestamp()) throw new AssertionError("renewed until " + expires);
            admin.expireDelegationToken(token.hmac(), new ExpireDelegationTokenOptions().expiryTimePeriodMs(-1))
                    .expiryTimestamp().get();
            try {
                admin.renewDelegationToken(token.hmac()).expiryTimestamp().get();
                throw new AssertionError("the token lives");
            } catch (java.util.concurrent.ExecutionException e) {
                if (!(e.getCause() instanceof DelegationTokenNotFoundException)) throw e;
            }
            try {
                write(with(token));
                throw new AssertionError("the token lets in");
            } catch (java.util.concurrent.ExecutionException e) {
                if (!(e.getCause() instanceof SaslAuthenticationException)) throw e;
            }
        }
    }

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        topic = args[1];
        String user = named(args[2], args[3]);
        String tokenUrl = "file://" + args[4];
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", tokenUrl);
        Properties bearer = settings("OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule", "");
        bearer.put("sasl.oauthbearer.token.endpoint.url", tokenUrl);
        bearer.put("sasl.login.callback.handler.class", MODULES + "oauthbearer.OAuthBearerLoginCallbackHandler");
        Properties scram = settings("SCRAM-SHA-512", "scram.ScramLoginModule", user);
        for (var each : Map.of(
                "PLAIN", settings("PLAIN", "plain.PlainLoginModule", user),
                "SCRAM-SHA-256", settings("SCRAM-SHA-256", "scram.ScramLoginModule", user),
                "SCRAM-SHA-512", scram,
                "OAUTHBEARER", bearer).entrySet()) {
            write(each.getValue());
            System.out.println(each.getKey());
        }
        useToken(scram);
        System.out.println("delegation token");
    }
}
