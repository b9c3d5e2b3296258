// Nexmark in Kafka Streams. dlog.sql says what each query asks. Each line of input is a job: QUERY BOOTSTRAP TOPIC.
// Prints "started" when the job has its partitions, and "done" when it has processed and written everything.
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.*;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;

public class NexmarkStreams {
    // The inputs have only the members that a query reads. The parser skips the others.
    record Person(long id, String name, String city, String state, long date_time) {}
    record Auction(long id, long date_time, long expires, long seller, long category) {}
    record Bid(long auction, long bidder, long price, long date_time, String extra) {}

    record ConvertedBid(long auction, long bidder, BigDecimal price, long date_time, String extra) {}
    record Price(long auction, long price) {}
    record LocalSeller(String name, String city, String state, long id) {}
    record Sale(long id, long seller, long category, long expires, long price) {}
    record Total(long sum, long count) {}
    record CategoryPrice(long category, double price) {}
    record BidCount(long starts, long auction, long bids) {}
    record SellerPrice(long seller, double price) {}
    record NewSeller(long id, String name, long starts) {}

    static final ObjectMapper JSON = new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);
    static final Serde<String> KEY = Serdes.String();
    static final BigDecimal RATE = new BigDecimal("0.908");
    static final Set<String> STATES = Set.of("OR", "ID", "CA");
    // Longer than any input. A repartition topic mixes the times of the partitions, and no record may be dropped.
    static final Duration GRACE = Duration.ofDays(1);
    static final TimeWindows TEN_SECONDS = TimeWindows.ofSizeAndGrace(Duration.ofSeconds(10), GRACE);

    static <T> Serde<T> json(Class<T> type) {
        var reader = JSON.readerFor(type);
        var writer = JSON.writerFor(type);
        return Serdes.serdeFrom((topic, value) -> {
            try {
                return value == null ? null : writer.writeValueAsBytes(value);
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }, (topic, bytes) -> {
            try {
                return bytes == null ? null : reader.<T>readValue(bytes);
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        });
    }

    static <T> Consumed<String, T> timed(Class<T> type, ToLongFunction<T> time) {
        return Consumed.with(KEY, json(type))
            .withTimestampExtractor((record, latest) -> time.applyAsLong(type.cast(record.value())));
    }

    /** A join of streams uses RocksDB: the window store in memory visits every time in the window for each record. */
    static <L, R> StreamJoined<String, L, R> joinStores(Serde<L> left, Serde<R> right) {
        return StreamJoined.with(KEY, left, right).withDslStoreSuppliers(BuiltInDslStoreSuppliers.ROCKS_DB);
    }

    /** The rows of both arrays that have the highest score, each once. */
    static <T> T[] highest(T[] some, T[] others, ToLongFunction<T> score) {
        if (some.length == 0) return others;
        long lead = score.applyAsLong(some[0]) - score.applyAsLong(others[0]);
        if (lead != 0) return lead > 0 ? some : others;
        var both = new LinkedHashSet<>(Arrays.asList(some));
        both.addAll(Arrays.asList(others));
        return both.toArray(Arrays.copyOf(some, 0));
    }

    /** A seller's last 10 sales. A new price of an auction replaces the old one. */
    static Sale[] lastTen(Sale[] sales, Sale sale) {
        return Stream.concat(Arrays.stream(sales).filter(old -> old.id() != sale.id()), Stream.of(sale))
            .sorted(Comparator.comparingLong(Sale::expires).thenComparingLong(Sale::id).reversed())
            .limit(10).toArray(Sale[]::new);
    }

    static long windowStart(long time) { return time - time % TEN_SECONDS.size(); }

    final StreamsBuilder builder = new StreamsBuilder();

    KStream<String, Person> people() { return builder.stream("person", timed(Person.class, Person::date_time)); }
    KStream<String, Auction> auctions() { return builder.stream("auction", timed(Auction.class, Auction::date_time)); }
    KStream<String, Bid> bids() { return builder.stream("bid", timed(Bid.class, Bid::date_time)); }

    /** The highest bid of each auction. An auction's time is moved back, so that it precedes bids of the same time. */
    KTable<String, Sale> sales() {
        var auctions = builder.table("auction", timed(Auction.class, auction -> auction.date_time() - 1));
        return bids()
            .join(auctions, (bid, a) -> bid.date_time() < a.date_time() || bid.date_time() > a.expires()
                ? null : new Sale(a.id(), a.seller(), a.category(), a.expires(), bid.price()))
            .filter((id, sale) -> sale != null)
            .groupByKey(Grouped.with(KEY, json(Sale.class)))
            .reduce((best, sale) -> sale.price() > best.price() ? sale : best);
    }

    KStream<String, ?> q3() {
        return auctions().filter((id, auction) -> auction.category() == 10)
            .selectKey((id, auction) -> Long.toString(auction.seller()))
            .join(people().filter((id, person) -> STATES.contains(person.state())),
                (auction, person) -> new LocalSeller(person.name(), person.city(), person.state(), auction.id()),
                JoinWindows.ofTimeDifferenceAndGrace(GRACE, GRACE),
                joinStores(json(Auction.class), json(Person.class)));
    }

    KStream<String, ?> q4() {
        return sales()
            .groupBy((id, sale) -> KeyValue.pair(Long.toString(sale.category()), sale.price()),
                Grouped.with(KEY, Serdes.Long()))
            .aggregate(() -> new Total(0, 0),
                (category, price, total) -> new Total(total.sum() + price, total.count() + 1),
                (category, price, total) -> new Total(total.sum() - price, total.count() - 1),
                Materialized.with(KEY, json(Total.class)))
            .toStream()
            .mapValues((key, total) -> new CategoryPrice(Long.parseLong(key), (double) total.sum() / total.count()));
    }

    KStream<String, ?> q5() {
        return bids().groupByKey().windowedBy(TEN_SECONDS.advanceBy(Duration.ofSeconds(2))).count()
            .toStream()
            .map((group, bids) -> KeyValue.pair(Long.toString(group.window().start()),
                new BidCount[] {new BidCount(group.window().start(), Long.parseLong(group.key()), bids)}))
            .groupByKey(Grouped.with(KEY, json(BidCount[].class)))
            .reduce((best, counts) -> highest(best, counts, BidCount::bids))
            .toStream();
    }

    KStream<String, ?> q6() {
        return sales().toStream()
            .groupBy((id, sale) -> Long.toString(sale.seller()), Grouped.with(KEY, json(Sale.class)))
            .aggregate(() -> new Sale[0], (seller, sale, last) -> lastTen(last, sale),
                Materialized.with(KEY, json(Sale[].class)))
            .toStream()
            .mapValues(last -> new SellerPrice(
                last[0].seller(), Arrays.stream(last).mapToLong(Sale::price).average().orElseThrow()));
    }

    /** Finds each auction's highest bids first, so that few bids go through the repartition topic. */
    KStream<String, ?> q7() {
        return bids().groupByKey().windowedBy(TEN_SECONDS)
            .aggregate(() -> new Bid[0], (auction, bid, best) -> highest(best, new Bid[] {bid}, Bid::price),
                Materialized.with(KEY, json(Bid[].class)))
            .toStream((group, best) -> Long.toString(group.window().start()))
            .groupByKey(Grouped.with(KEY, json(Bid[].class)))
            .reduce((best, bids) -> highest(best, bids, Bid::price))
            .toStream();
    }

    KStream<String, ?> q8() {
        return auctions().map((id, auction) -> KeyValue.pair(Long.toString(auction.seller()), auction.date_time()))
            .join(people(),
                (opened, person) -> windowStart(opened) != windowStart(person.date_time())
                    ? null : new NewSeller(person.id(), person.name(), windowStart(opened)),
                JoinWindows.ofTimeDifferenceAndGrace(Duration.ofSeconds(10), GRACE),
                joinStores(Serdes.Long(), json(Person.class)))
            .filter((id, seller) -> seller != null)
            .groupByKey(Grouped.with(KEY, json(NewSeller.class)))
            .reduce((first, again) -> first)
            .toStream();
    }

    Topology topology(String query, String topic) {
        KStream<String, ?> answer = switch (query) {
            case "q0" -> bids();
            case "q1" -> bids().mapValues(bid -> new ConvertedBid(bid.auction(), bid.bidder(),
                RATE.multiply(BigDecimal.valueOf(bid.price())), bid.date_time(), bid.extra()));
            case "q2" -> bids().filter((key, bid) -> bid.auction() % 123 == 0)
                .mapValues(bid -> new Price(bid.auction(), bid.price()));
            case "q3" -> q3();
            case "q4" -> q4();
            case "q5" -> q5();
            case "q6" -> q6();
            case "q7" -> q7();
            case "q8" -> q8();
            default -> throw new IllegalArgumentException(query);
        };
        answer.<Object>mapValues(row -> row).to(topic, Produced.with(KEY, json(Object.class)));
        return builder.build();
    }

    /** Streams commits an offset after it has written the record's results. So the ends are read after the offsets. */
    static boolean hasCaughtUp(KafkaStreams streams, Admin admin, String group) throws Exception {
        if (!streams.state().isRunningOrRebalancing()) throw new IllegalStateException("the job has failed");
        var inputs = new HashMap<TopicPartition, OffsetSpec>();
        for (var thread : streams.metadataForLocalThreads()) {
            for (var task : thread.activeTasks()) {
                task.topicPartitions().forEach(partition -> inputs.put(partition, OffsetSpec.latest()));
            }
        }
        var committed = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
        return !inputs.isEmpty() && admin.listOffsets(inputs).all().get().entrySet().stream().allMatch(end -> {
            var position = committed.get(end.getKey());
            return (position == null ? 0 : position.offset()) == end.getValue().offset();
        });
    }

    static void run(String query, String bootstrap, String topic) throws Exception {
        var settings = new Properties();
        settings.put("bootstrap.servers", bootstrap);
        settings.put("application.id", topic);
        settings.put("commit.interval.ms", "2000");
        settings.put("producer.batch.size", "262144");
        settings.put("dsl.store.suppliers.class", BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class);
        var streams = new KafkaStreams(new NexmarkStreams().topology(query, topic), settings);
        try (streams; var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", bootstrap))) {
            streams.start();
            while (streams.state() == KafkaStreams.State.REBALANCING) Thread.sleep(5);
            System.out.println("started");
            while (!hasCaughtUp(streams, admin, topic)) Thread.sleep(500);
            System.out.println("done");
        }
        streams.cleanUp();
    }

    public static void main(String[] arguments) throws Exception {
        for (var lines = new Scanner(System.in); lines.hasNextLine();) {
            String[] job = lines.nextLine().split(" ");
            run(job[0], job[1], job[2]);
            System.out.println("closed");
        }
    }
}
