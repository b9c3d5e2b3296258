import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import javax.security.auth.callback.Callback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerToken;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerTokenCallback;
import org.apache.kafka.common.serialization.StringSerializer;

/** Arguments: BOOTSTRAP TOPIC CAPABILITY KEY... Writes a record with each key, and prints the outcome. */
public class CapabilityProducer implements AuthenticateCallbackHandler {
    record Token(String value, Set<String> scope, long lifetimeMs, String principalName, Long startTimeMs)
            implements OAuthBearerToken {}

    private static String capability;

    public void configure(Map<String, ?> settings, String mechanism, List<AppConfigurationEntry> entries) {}

    public void close() {}

    public void handle(Callback[] callbacks) {
        for (Callback callback : callbacks) {
            if (callback instanceof OAuthBearerTokenCallback wanted) {
                wanted.token(new Token(capability, Set.of(), System.currentTimeMillis() + 3_600_000, "holder", null));
            }
        }
    }

    public static void main(String[] args) throws Exception {
        capability = args[2];
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", args[0],
                "security.protocol", "SASL_PLAINTEXT",
                "sasl.mechanism", "OAUTHBEARER",
                "sasl.jaas.config", OAuthBearerLoginModule.class.getName() + " required;",
                "sasl.login.callback.handler.class", CapabilityProducer.class);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (String key : List.of(args).subList(3, args.length)) {
                try {
                    System.out.println(producer.send(new ProducerRecord<>(args[1], key, "value")).get().offset());
                } catch (ExecutionException error) {
                    System.out.println(error.getCause().getClass().getSimpleName());
                }
            }
        }
    }
}
