package dlog;

import java.time.Instant;
import java.util.Map;

/** Says where reading begins. */
public sealed interface Start {
    /** The oldest retained record. */
    Start BEGINNING = Edge.BEGINNING;
    /** The position after the newest committed record, but before any open transaction. */
    Start END = Edge.END;

    /** The type of {@link #BEGINNING} and {@link #END}. */
    enum Edge implements Start { BEGINNING, END }

    /** The first record whose timestamp is this time or later, with millisecond precision. */
    record Time(Instant time) implements Start {}

    /** Maps partitions to their first offsets. Other partitions are not read. */
    record Offsets(Map<Integer, Long> offsets) implements Start {}
}
