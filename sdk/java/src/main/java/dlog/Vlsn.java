package dlog;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dlog.DLogException.Rejected;
import java.util.*;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.utils.Utils;

/** Virtual log sequence numbers, which restore one writer's order across the partitions of a topic. */
public final class Vlsn {
    private static final String HEADER = "dlog-vlsn";
    private static final Pattern FORMAT = Pattern.compile("(\\d{1,18}):(.*)", Pattern.DOTALL);

    private Vlsn() {}

    /** Numbers its records in the header dlog-vlsn. It is not thread-safe. */
    public static final class Writer {
        private final RecordProducer producer;
        private final String topic;
        private final String name;
        private final int partitions;
        private final boolean hasRanges;
        private long next;

        /**
         * {@code name} must be new to the topic and {@code first} 0, unless it continues that name's numbers exactly:
         * readers drop a number that they have seen. The topic must exist.
         */
        public Writer(RecordProducer producer, String topic, String name, long first) {
            Errors.check(first >= 0, "the first VLSN is negative");
            this.producer = producer;
            this.topic = topic;
            this.name = name;
            partitions = producer.client.admin().partitions(topic).size();
            hasRanges = producer.client.admin().ranges(topic, producer.client.config.timeout) != null;
            next = first;
        }

        /** Queues a record, and returns its number. Without a key, the partition is that modulo their count. */
        public long send(Object key, Object value) {
            byte[] bytes = Encoding.keyBytes(key);
            int partition = (int) ((bytes == null ? next : Utils.toPositive(Utils.murmur2(bytes))) % partitions);
            var record = new ProducerRecord<>(topic, hasRanges ? null : partition, bytes, Encoding.value(value));
            record.headers().add(HEADER, (next + ":" + name).getBytes(UTF_8));
            producer.send(record);
            return next++;
        }
    }

    /** Restores each writer's order from the records of all partitions of one topic. It is not thread-safe. */
    public static final class Reader {
        private static final class Stream {
            long next;
            final TreeMap<Long, ConsumerRecord<byte[], byte[]>> held = new TreeMap<>();
        }

        private final Map<String, Stream> writers = new HashMap<>();
        private final int pendingMax;
        private int pending;

        /** Holds back at most 100,000 records. */
        public Reader() { this(100_000); }

        /** {@code pendingMax} limits the records that are held back, and the writers. */
        public Reader(int pendingMax) { this.pendingMax = pendingMax; }

        /** Sets a writer's next number, for a reader that does not start at the beginning. */
        public void resume(String writer, long number) {
            writers.computeIfAbsent(new String(writer.getBytes(UTF_8), ISO_8859_1), name -> new Stream()).next = number;
        }

        /**
         * Returns the records that are now in order. One without a VLSN is returned at once; a duplicate is dropped.
         *
         * @throws Rejected for a malformed header, or with the code 54000 at the limit
         */
        public List<ConsumerRecord<byte[], byte[]>> add(ConsumerRecord<byte[], byte[]> record) {
            var header = record.headers().lastHeader(HEADER);
            if (header == null) return List.of(record);
            var match = FORMAT.matcher(header.value() == null ? "" : new String(header.value(), ISO_8859_1));
            if (!match.matches()) throw new Rejected("the header dlog-vlsn is not NUMBER:WRITER").with("22023", null);
            if (!writers.containsKey(match.group(2)) && writers.size() >= pendingMax) {
                throw new Rejected("there are too many VLSN writers").with("54000", null);
            }
            Stream stream = writers.computeIfAbsent(match.group(2), name -> new Stream());
            long number = Long.parseLong(match.group(1));
            if (number < stream.next || stream.held.containsKey(number)) return List.of();
            if (number > stream.next && pending >= pendingMax) {
                throw new Rejected("too many records wait, such as for VLSN " + stream.next + ":" + match.group(2))
                        .with("54000", null);
            }
            stream.held.put(number, record);
            var ready = new ArrayList<ConsumerRecord<byte[], byte[]>>();
            while (stream.held.containsKey(stream.next)) ready.add(stream.held.remove(stream.next++));
            pending += 1 - ready.size();
            return ready;
        }

        /** Gives up on the missing records, and returns those that were held back. */
        public List<ConsumerRecord<byte[], byte[]>> skipGaps() {
            var ready = new ArrayList<ConsumerRecord<byte[], byte[]>>();
            for (Stream stream : writers.values()) {
                if (!stream.held.isEmpty()) stream.next = stream.held.lastKey() + 1;
                ready.addAll(stream.held.values());
                stream.held.clear();
            }
            pending = 0;
            return ready;
        }

        /** Returns the number of records that are held back. Commit offsets only while it is 0. */
        public int pending() { return pending; }
    }
}
