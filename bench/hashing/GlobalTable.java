import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.QueryableStoreTypes;

/**
 * GlobalTable BOOTSTRAP STATE_FOLDER KEY
 *
 * <p>Starts a GlobalKTable over the topic "users" and prints the key's value once it is RUNNING. Then it closes, so
 * that the next start finds a checkpoint. All settings are the defaults of Kafka Streams.
 */
public class GlobalTable {
    public static void main(String[] arguments) throws InterruptedException {
        var settings = new Properties();
        settings.put(StreamsConfig.APPLICATION_ID_CONFIG, "global-table");
        settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, arguments[0]);
        settings.put(StreamsConfig.STATE_DIR_CONFIG, arguments[1]);
        var builder = new StreamsBuilder();
        builder.globalTable("users", Consumed.with(Serdes.String(), Serdes.String()), Materialized.as("users"));

        try (var streams = new KafkaStreams(builder.build(), settings)) {
            streams.start();
            while (streams.state() != KafkaStreams.State.RUNNING) {
                if (streams.state().hasStartedOrFinishedShuttingDown()) {
                    throw new IllegalStateException("Kafka Streams is " + streams.state());
                }
                Thread.sleep(1);
            }
            var type = QueryableStoreTypes.<String, String>keyValueStore();
            System.out.println(streams.store(StoreQueryParameters.fromNameAndType("users", type)).get(arguments[2]));
        }
    }
}
