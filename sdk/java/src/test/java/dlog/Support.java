package dlog;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dlog.testing.DLogExtension;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.junit.jupiter.api.extension.RegisterExtension;

abstract class Support {
    /** Only a failing test waits this long. */
    static final Duration PATIENCE = Duration.ofMinutes(4);

    @RegisterExtension
    static final DLogExtension NODES = new DLogExtension(Map.of(), builder -> builder.timeout(PATIENCE));

    static String join(Iterable<ConsumerRecord<byte[], byte[]>> records) {
        var joined = new StringJoiner(" ");
        records.forEach(record -> joined.add(new String(record.value(), UTF_8)));
        return joined.toString();
    }

    static String firstValues(DLogClient client, String topic, int count) {
        try (var records = client.consumer(topic).open().records()) {
            return join(records.stream().limit(count).toList());
        }
    }

    static void run(Object... words) throws Exception {
        var command = new ArrayList<>(Arrays.stream(words).map(Object::toString).toList());
        if (words[0].equals("dlog")) command.set(0, System.getenv().getOrDefault("DLOG_PROGRAM", "dlog"));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertEquals(0, process.waitFor(), output);
    }
}
