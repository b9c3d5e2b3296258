// Numbered records through Apache Kafka's own producer at its defaults, and everything that is there through its
// consumer: `Load BOOTSTRAP TOPIC NAME PARTITIONS` writes until a line comes in, and reads until its input ends.
// Prints "wrote PARTITION OFFSET VALUE", "failed WHY", "sent COUNT" when nothing more will be written, and
// "read PARTITION OFFSET VALUE".
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Load {
    static void tell(Object... words) {
        StringBuilder line = new StringBuilder();
        for (Object word : words) line.append(line.isEmpty() ? "" : " ").append(word);
        System.out.println(line);
    }

    interface Work {
        void run() throws Exception;
    }

    static Thread start(Work work) {
        Thread thread = new Thread(() -> {
            try {
                work.run();
            } catch (Exception error) {
                tell("failed", error);
            }
        });
        thread.start();
        return thread;
    }

    static void write(String bootstrap, String topic, String name, int partitions, AtomicBoolean isEnding)
            throws InterruptedException {
        Random random = new Random(name.hashCode());
        int[] sent = new int[partitions];
        int count = 0;
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (; !isEnding.get(); count++) {
                int partition = random.nextInt(partitions);
                String value = name + "-" + partition + "-" + sent[partition]++;
                producer.send(new ProducerRecord<>(topic, partition, null, value), (place, error) -> {
                    if (error != null) tell("failed", error);
                    else tell("wrote", place.partition(), place.offset(), value);
                });
                Thread.sleep(1);
            }
        }
        tell("sent", count);
    }

    static void read(String bootstrap, String topic, int partitions) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            List<TopicPartition> all = new ArrayList<>();
            for (int partition = 0; partition < partitions; partition++) all.add(new TopicPartition(topic, partition));
            consumer.assign(all);
            consumer.seekToBeginning(all);
            while (true) {
                for (ConsumerRecord<String, String> record : consumer.poll(java.time.Duration.ofSeconds(1))) {
                    tell("read", record.partition(), record.offset(), record.value());
                }
            }
        }
    }

    public static void main(String[] args) throws Exception {
        int partitions = Integer.parseInt(args[3]);
        AtomicBoolean isEnding = new AtomicBoolean();
        start(() -> read(args[0], args[1], partitions));
        Thread writer = start(() -> write(args[0], args[1], args[2], partitions, isEnding));
        System.in.read();
        isEnding.set(true);
        writer.join();
        while (System.in.read() >= 0) continue;
        System.exit(0);
    }
}
