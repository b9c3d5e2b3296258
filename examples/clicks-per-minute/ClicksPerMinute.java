import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

public class ClicksPerMinute {
    static final ObjectMapper JSON = new ObjectMapper();

    static JsonNode parse(String value) {
        try {
            return JSON.readTree(value);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    public static void main(String[] arguments) {
        var builder = new StreamsBuilder();
        builder.stream("clicks", Consumed.with(Serdes.String(), Serdes.String())
                .withTimestampExtractor((record, latest) -> parse((String) record.value()).get("ts").asLong()))
            .groupBy((key, click) -> parse(click).get("user_id").asLong(), Grouped.with(Serdes.Long(), Serdes.String()))
            .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), Duration.ofDays(1)))
            .count()
            .toStream()
            .map((group, clicks) -> {
                var key = JSON.createObjectNode()
                    .put("user_id", group.key()).put("window_start", group.window().start());
                return KeyValue.pair(key.toString(), key.deepCopy().put("clicks", clicks).toString());
            })
            .to("clicks_per_minute_streams", Produced.with(Serdes.String(), Serdes.String()));

        var settings = new Properties();
        settings.put("bootstrap.servers", "127.0.0.1:9092");
        settings.put("application.id", "clicks-per-minute");
        settings.put("commit.interval.ms", "1000");
        var streams = new KafkaStreams(builder.build(), settings);
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
