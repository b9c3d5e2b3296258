// A share consumer: ShareWorker BOOTSTRAP TOPIC GROUP [COUNT]
//
// Without COUNT it runs until it is killed. It rejects the values that begin with "reject", always releases those that
// begin with "release", and accepts the rest. It prints "seen VALUE DELIVERY-COUNT" for each delivery, and
// "accepted VALUE" once the broker has confirmed that. With COUNT it has the default settings, and only counts records.
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class ShareWorker {
    public static void main(String[] arguments) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("group.id", arguments[2]);
        boolean onlyCounts = arguments.length > 3;
        if (!onlyCounts) {
            settings.put("share.acknowledgement.mode", "explicit");
            settings.put("share.acquire.mode", "record_limit");
            settings.put("max.poll.records", "20");
        }
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(arguments[1]));
            if (!onlyCounts) {
                while (true) work(consumer);
            }
            long left = Long.parseLong(arguments[3]);
            while (left > 0) left -= consumer.poll(Duration.ofSeconds(1)).count();
            consumer.commitSync();
        }
    }

    static void work(KafkaShareConsumer<String, String> consumer) {
        List<String> accepted = new ArrayList<>();
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
            String value = record.value();
            System.out.println("seen " + value + " " + record.deliveryCount().orElseThrow());
            AcknowledgeType type = value.startsWith("reject") ? AcknowledgeType.REJECT
                    : value.startsWith("release") ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
            consumer.acknowledge(record, type);
            if (type == AcknowledgeType.ACCEPT) accepted.add(value);
        }
        var results = consumer.commitSync(Duration.ofSeconds(10));
        if (!results.isEmpty() && results.values().stream().allMatch(Optional::isEmpty)) {
            accepted.forEach(value -> System.out.println("accepted " + value));
        }
    }
}
