import dlog.*;
import java.time.*;
import java.util.*;

public class QuickStart {
    public static void main(String[] arguments) {
        try (var client = DLogClient.builder().address("127.0.0.1:9092").connect()) {
            client.admin().createTopic("orders", Map.of("schema", "item VARCHAR, price BIGINT"));
            Position position = client.produce("orders", "ann", Map.of("item", "pen", "price", 3));
            System.out.println(position); // → orders:0@0

            try (var rows = client.querySql("SELECT item, price FROM orders WHERE price < ?", 10)) {
                for (var row : rows) System.out.println(row); // → {item=pen, price=3}
            }
        }
    }
}
