import dlog.*;
import java.io.*;
import java.nio.file.*;
import java.time.Duration;
import java.util.List;

/** The Java side of languages_test.py, which describes the commands. */
public class Peer {
    record Row(int n) {}

    static void write(DLogClient client, Table table, int number) throws IOException {
        var key = List.of("java", 1);
        table.compareAndSet(key, table.get(key).version(), new Row(number));
        client.facts("facts").transaction().set("languages", "java", number * 1e21).commit();
        Files.writeString(Path.of("java.receipt"), client.notarize("notary", Content.of("java".getBytes())).text());
    }

    static void read(DLogClient client, Table table, String language) throws IOException {
        int number = table.get(List.of(language, 1)).as(Row.class).n();
        String receipt = Files.readString(Path.of(language + ".receipt"));
        Receipt.verify(receipt, List.of(client.logKeys("notary", 0)), Content.of(language.getBytes()));
        for (var fact : client.facts("facts").entity("languages")) {
            if (fact.attribute().equals(language) && fact.value().equals(number * 1e21)) System.out.print(number);
        }
        for (var record : client.consume("events", Start.BEGINNING)) {
            if (new String(record.key()).equals(language)) System.out.print(" " + new String(record.value()));
        }
    }

    public static void main(String[] arguments) throws IOException {
        var builder = DLogClient.builder().timeout(Duration.ofMinutes(4));
        try (var client = builder.connect()) {
            Table table = client.table("shared");
            var producer = client.producer();
            var watch = table.watch(List.of("python", 1));
            var lines = new BufferedReader(new InputStreamReader(System.in));
            for (String line; (line = lines.readLine()) != null; System.out.println()) {
                String[] words = line.split(" ");
                switch (words[0]) {
                    case "send" -> {
                        for (int number = Integer.parseInt(words[1]); number < Integer.parseInt(words[2]); number++) {
                            producer.send("events", "java", number);
                        }
                    }
                    case "flush" -> producer.flush();
                    case "write" -> write(client, table, Integer.parseInt(words[1]));
                    case "watch" -> System.out.print(watch.next().version());
                    default -> read(client, table, words[1]);
                }
            }
        }
    }
}
