package dlog;

import java.time.Instant;

/**
 * A key's value and version.
 *
 * @param key the encoded key; see {@link Encoding#key}
 * @param value a JSON object if the table has columns, and otherwise the record's text; null for a missing key
 * @param version the offset of the key's record, or {@link #ABSENT}
 * @param time the record's timestamp with millisecond precision, or null if there is no record
 * @param partition the record's partition, or -1 if there is no record
 */
public record Entry(String key, String value, long version, Instant time, int partition) {
    /** The version of a key that has no value. */
    public static final long ABSENT = -1;

    /** Returns whether the key has a value. */
    public boolean exists() { return version != ABSENT; }

    /** Decodes the value as JSON, and ignores unknown fields. A missing key is {@link DLogException.NotFound}. */
    public <T> T as(Class<T> type) {
        if (!exists()) throw new DLogException.NotFound("key '" + key + "' has no value");
        return Encoding.fromJson(value, type);
    }
}
