import com.sun.management.OperatingSystemMXBean;
import dlog.DLogClient;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Measures the CPU time of the Java client and of kafka-clients, alternately. Arguments: address, records, rounds. */
public class Overhead {
    static final byte[] KEY = "key".getBytes(), VALUE = new byte[100];
    static final Duration WAIT = Duration.ofSeconds(1);
    // With the default of 16 KiB, a run mostly waits for the disk.
    static final int BATCH_BYTES = 500_000;
    static String address;
    static long count;
    static DLogClient client;

    static void produce(String topic) {
        try (var producer = client.producer(Map.of("batch.size", BATCH_BYTES))) {
            for (long index = 0; index < count; index++) producer.send(topic, KEY, VALUE);
        }
    }

    static void produceBaseline() {
        Callback report = (metadata, error) -> { if (error != null) Runtime.getRuntime().halt(1); };
        var bytes = new ByteArraySerializer();
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "batch.size", BATCH_BYTES);
        try (var producer = new KafkaProducer<>(settings, bytes, bytes)) {
            for (long index = 0; index < count; index++) {
                producer.send(new ProducerRecord<>("output", KEY, VALUE), report);
            }
        }
    }

    static void consume() {
        try (var consumer = client.consumer("input").open()) {
            for (long size = 0; size < count * VALUE.length; ) {
                for (var record : consumer.poll(WAIT)) size += record.value().length;
            }
        }
    }

    static void iterate() {
        try (var records = client.consumer("input").open().records()) {
            for (long size = 0; size < count * VALUE.length; ) size += records.next().value().length;
        }
    }

    static void consumeBaseline() {
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "isolation.level", "read_committed",
                "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(new TopicPartition("input", 0)));
            for (long size = 0; size < count * VALUE.length; ) {
                for (var record : consumer.poll(WAIT)) size += record.value().length;
            }
        }
    }

    static double cpuSeconds(Runnable workload) {
        var system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
        long before = system.getProcessCpuTime();
        workload.run();
        return (system.getProcessCpuTime() - before) / 1e9;
    }

    public static void main(String[] arguments) {
        address = arguments[0];
        count = Long.parseLong(arguments[1]);
        client = DLogClient.builder().profile("").address(address).connect();
        produce("input");
        for (int round = Integer.parseInt(arguments[2]); round > 0; round--) {
            client.admin().createTopic("output", Map.of());
            System.out.println("produce " + cpuSeconds(() -> produce("output")) + " "
                    + cpuSeconds(Overhead::produceBaseline));
            client.admin().deleteTopic("output");
            System.out.println("consume " + cpuSeconds(Overhead::consume) + " "
                    + cpuSeconds(Overhead::consumeBaseline));
            System.out.println("iterate " + cpuSeconds(Overhead::iterate) + " "
                    + cpuSeconds(Overhead::consumeBaseline));
        }
        client.close();
    }
}
