package dlog;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import dlog.DLogException.Usage;
import java.io.IOException;
import java.math.BigInteger;
import java.time.LocalDate;
import java.time.temporal.Temporal;
import java.util.Collections;
import java.util.List;
import java.util.UUID;
import org.apache.kafka.common.utils.Utils;

/** The encodings of keys, values and partitions on which all DLog clients agree. */
public final class Encoding {
    private static final ObjectMapper JSON = new ObjectMapper()
            .registerModule(new SimpleModule().addSerializer(Temporal.class, ToStringSerializer.instance))
            .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

    private Encoding() {}

    /**
     * Returns the record key that SQL writes for a primary key.
     *
     * @param key a String, integer, Boolean, UUID or LocalDate, or a List of these in the table's column order
     * @throws Usage for any other type; pass it as text, which outside a {@link Table} must be that of {@code _key}
     */
    public static String key(Object key) {
        List<?> parts = key instanceof List<?> list && !list.isEmpty() ? list : Collections.singletonList(key);
        for (Object part : parts) {
            // The text of a float, decimal or timestamp depends on the column's exact type.
            if (!(isInteger(part) || part instanceof String || part instanceof Boolean || part instanceof UUID
                    || part instanceof LocalDate)) {
                throw new Usage("unsupported key " + part + "; pass it as text");
            }
        }
        return parts.size() == 1 ? parts.get(0).toString() : toJson(parts);
    }

    /** Returns the partition that DLog and Kafka's Java client choose for a key. */
    public static int partition(byte[] key, int partitions) {
        Errors.check(partitions > 0, "partitions must be at least 1");
        return Utils.toPositive(Utils.murmur2(key)) % partitions;
    }

    /** Returns a byte[] or null unchanged, a String as UTF-8, and any other value as JSON. */
    public static byte[] value(Object value) {
        if (value == null || value instanceof byte[]) return (byte[]) value;
        return (value instanceof String text ? text : toJson(value)).getBytes(UTF_8);
    }

    static byte[] keyBytes(Object key) { return value(key == null || key instanceof byte[] ? key : key(key)); }

    static boolean isInteger(Object value) {
        return value instanceof Long || value instanceof Integer || value instanceof Short || value instanceof Byte
                || value instanceof BigInteger;
    }

    static String toJson(Object value) {
        try {
            return JSON.writeValueAsString(value);
        } catch (IOException error) {
            throw new Usage("cannot encode the value as JSON: " + error.getMessage()).with("", error);
        }
    }

    static <T> T fromJson(String text, Class<T> type) {
        try {
            return JSON.readValue(text, type);
        } catch (IOException error) {
            throw new Usage("cannot decode the value as JSON: " + error.getMessage()).with("", error);
        }
    }
}
