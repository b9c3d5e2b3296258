package dlog;

/** The place of a record in the log. */
public record Position(String topic, int partition, long offset) {
    @Override
    public String toString() { return topic + ":" + partition + "@" + offset; }
}
