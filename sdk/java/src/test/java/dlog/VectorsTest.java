package dlog;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dlog.DLogException.*;
import java.io.File;
import java.io.IOException;
import java.time.LocalDate;
import java.util.*;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

class VectorsTest extends Support {
    static JsonNode vectors(String name) throws IOException {
        JsonNode cases = new ObjectMapper().readTree(new File("../vectors", name));
        assertFalse(cases.isEmpty());
        return cases;
    }

    static List<String> keys(JsonNode each) { return each.get("keys").valueStream().map(JsonNode::asText).toList(); }

    @Test
    void keysGoToTheirPartitions(DLogClient client) throws IOException {
        client.admin().createTopic("t", 13, Map.of());
        for (JsonNode each : vectors("partitions.json")) {
            byte[] key = HexFormat.of().parseHex(each.get("key_hex").asText());
            each.get("partitions").forEachEntry((count, partition) ->
                    assertEquals(partition.asInt(), Encoding.partition(key, Integer.parseInt(count))));
            assertEquals(each.at("/partitions/13").asInt(), client.produce("t", key, "v").partition());
        }
    }

    @Test
    void keysGoToTheirHashRanges() throws IOException {
        for (JsonNode each : vectors("ranges.json")) {
            var ranges = new Ranges(each.get("layout").asText());
            each.get("partitions").forEachEntry((key, partition) ->
                    assertEquals(partition.asInt(), ranges.route(HexFormat.of().parseHex(key))));
        }
    }

    @Test
    void primaryKeysHaveOneEncoding() throws IOException {
        for (JsonNode each : vectors("keys.json")) {
            var key = new ArrayList<Object>();
            for (JsonNode value : each.get("values")) {
                key.add(switch (each.get("types").get(key.size()).asText()) {
                    case "UUID" -> UUID.fromString(value.asText());
                    case "DATE" -> LocalDate.parse(value.asText());
                    case "BOOLEAN" -> value.asBoolean();
                    case "VARCHAR" -> value.asText();
                    default -> value.asLong();
                });
            }
            assertEquals(each.get("key").asText(), Encoding.key(key));
        }
        for (Object key : new Object[] {null, 1.5, List.of(), List.of(1, List.of(2))}) {
            assertThrows(Usage.class, () -> Encoding.key(key));
        }
    }

    private static Receipt verify(JsonNode each) {
        String text = each.get("receipt").asText();
        var content = each.get("content").isNull() ? null : Content.of(each.get("content").asText().getBytes(UTF_8));
        return keys(each).isEmpty() ? Receipt.verifyUntrusted(text, content)
                : Receipt.verify(text, keys(each), content);
    }

    @Test
    void receiptsAreAcceptedOrRejected() throws IOException {
        for (JsonNode each : vectors("receipts.json")) {
            String name = each.get("name").asText();
            if (!each.get("valid").asBoolean()) {
                assertThrows(Verification.class, () -> verify(each), name);
                continue;
            }
            Receipt receipt = assertDoesNotThrow(() -> verify(each), name);
            assertEquals(each.get("offset").asLong(), receipt.offset(), name);
            assertEquals(!keys(each).isEmpty(), receipt.isTrusted(), name);
            assertEquals(each.get("value_hex").textValue(),
                    receipt.value() == null ? null : HexFormat.of().formatHex(receipt.value()), name);
        }
    }

    private static void assertMutationsFail(String data, UnaryOperator<String> wrap, List<String> keys) {
        for (int index = 0; index < data.length(); index++) {
            String head = data.substring(0, index);
            String changed = head + (char) (data.charAt(index) ^ 1 << index % 8) + data.substring(index + 1);
            assertThrows(Verification.class, () -> Receipt.verify(wrap.apply(head), keys, null));
            assertThrows(Verification.class, () -> Receipt.verify(wrap.apply(changed), keys, null));
        }
    }

    @Test
    void everyChangedByteAndEveryTruncationIsRejected() throws IOException {
        JsonNode valid = vectors("receipts.json").get(2);
        String text = valid.get("receipt").asText(), extra = text.split("\\s")[2];
        assertMutationsFail(text, forged -> forged, keys(valid));
        assertMutationsFail(new String(Base64.getDecoder().decode(extra), ISO_8859_1),
                inner -> text.replace(extra, Base64.getEncoder().encodeToString(inner.getBytes(ISO_8859_1))),
                        keys(valid));
        for (List<String> keys : Arrays.<List<String>>asList(null, List.of(), List.of(""), List.of("not a key"))) {
            assertThrows(Usage.class, () -> Receipt.verify(text, keys, null));
        }
    }
}
