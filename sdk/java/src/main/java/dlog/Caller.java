package dlog;

import static dlog.Errors.Effect.READS;
import static dlog.Errors.Effect.WRITES;
import static java.nio.charset.StandardCharsets.UTF_8;

import dlog.DLogException.*;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;

/** The connections to one actor type. They are opened on first use, and the consumer again after it has failed. */
final class Caller {
    final DLogClient client;
    final String type;
    private RecordProducer producer;
    private Replies replies;

    Caller(DLogClient client, String type) {
        this.client = client;
        this.type = type;
    }

    Position tell(ProducerRecord<byte[], byte[]> record) {
        var kafka = producer().kafka;
        var written = Errors.call(sending(record), WRITES, () -> kafka.send(record).get());
        return new Position(type, written.partition(), written.offset());
    }

    /** Returns the value of the reply. */
    byte[] ask(ProducerRecord<byte[], byte[]> record, Duration timeout) {
        var kafka = producer().kafka;
        // The consumer has its offsets, and knows the request, before the message is sent. It cannot miss a fast reply.
        var source = replies();
        String id = UUID.randomUUID().toString(), action = sending(record);
        record.headers().add("actor-request", id.getBytes(UTF_8));
        var request = source.expect(id);
        var reply = request.reply;
        try {
            Errors.call(action, WRITES, () -> kafka.send(record, (written, error) -> {
                if (error != null) reply.completeExceptionally(Errors.translate(error, action, WRITES));
                else request.position.complete(written.partition() + "/" + written.offset());
            }));
            return reply.get(TimeUnit.NANOSECONDS.convert(timeout), TimeUnit.NANOSECONDS);
        } catch (ExecutionException error) {
            if (error.getCause() != source.failure) throw (DLogException) error.getCause();
            throw unknown(record, error.getCause().getMessage(), error.getCause());
        } catch (TimeoutException error) {
            throw unknown(record, "no reply arrived within " + timeout.toMillis() + " ms", error);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw unknown(record, "the thread was interrupted", error);
        } finally {
            source.waiting.remove(id);
        }
    }

    private String address(ProducerRecord<byte[], byte[]> record) {
        return type + "/" + new String(record.key(), UTF_8);
    }

    private String sending(ProducerRecord<byte[], byte[]> record) { return "send a message to " + address(record); }

    private DLogException unknown(ProducerRecord<byte[], byte[]> record, String reason, Throwable cause) {
        return new OutcomeUnknown(address(record) + " may still handle the message; check its hosts with"
                + " `dlog actor describe " + type + "`: " + reason).with("", cause);
    }

    private synchronized RecordProducer producer() {
        client.checkOpen();
        if (producer != null) return producer;
        try {
            client.admin().describe(type); // Kafka's producer would create a missing topic.
            try {
                client.admin().describe(type + "_shards");
            } catch (PermissionDenied error) {
                // That topic only distinguishes a mailbox from other topics. A caller needs no privilege on it.
            }
        } catch (NotFound error) {
            throw new NotFound("'" + type + "' is not an actor type; start its host first: " + error.getMessage())
                    .with(error.code(), error.getCause());
        }
        var opened = client.producer(Map.of("linger.ms", 0));
        try {
            // A timeout here is known to have written nothing.
            Errors.call("connect to '" + type + "'", READS, () -> opened.kafka.partitionsFor(type));
        } catch (DLogException error) {
            opened.abandon();
            throw error;
        }
        return producer = opened;
    }

    private synchronized Replies replies() {
        if (replies == null || replies.failure != null) {
            var opened = new Replies(client.consumer(type + ".replies").start(Start.END).open());
            var thread = new Thread(opened::run, "dlog-replies-" + type);
            thread.setDaemon(true);
            thread.start();
            replies = opened;
        }
        return replies;
    }

    /** Any sender can copy a request's id, so the reply must also name the request's position in the mailbox. */
    private static final class Request {
        final CompletableFuture<String> position = new CompletableFuture<>();
        final CompletableFuture<byte[]> reply = new CompletableFuture<>();

        /** A reply can arrive before the broker's acknowledgement. */
        void offer(ConsumerRecord<byte[], byte[]> record) {
            var named = record.headers().lastHeader("actor-position");
            if (named == null) return;
            position.thenAccept(own -> {
                if (Arrays.equals(own.getBytes(UTF_8), named.value())) reply.complete(record.value());
            });
        }
    }

    private static final class Replies {
        final Map<String, Request> waiting = new ConcurrentHashMap<>();
        volatile DLogException failure;
        private final RecordConsumer consumer;

        Replies(RecordConsumer consumer) { this.consumer = consumer; }

        Request expect(String id) {
            var request = new Request();
            waiting.put(id, request);
            if (failure != null) throw failure; // run() may have missed this request, which is not yet sent.
            return request;
        }

        void run() {
            try (consumer) {
                while (true) {
                    for (var record : consumer.poll(Duration.ofMinutes(1))) {
                        var request = record.key() == null ? null : waiting.get(new String(record.key(), UTF_8));
                        if (request != null) request.offer(record);
                    }
                }
            } catch (RuntimeException error) {
                failure = Errors.translate(error, "read replies", READS);
                waiting.values().forEach(request -> request.reply.completeExceptionally(failure));
            }
        }
    }
}
