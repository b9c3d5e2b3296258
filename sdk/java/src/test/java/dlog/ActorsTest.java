package dlog;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import dlog.DLogException.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.Test;

/** The test plays the host, to send replies that a real one would not. tests/features/actors uses real hosts. */
class ActorsTest extends Support {
    private static <T> CompletableFuture<T> ask(Actor actor, Object body, Class<T> result) {
        return CompletableFuture.supplyAsync(() -> actor.ask("Echo", body, result), task -> new Thread(task).start());
    }

    private static ProducerRecord<byte[], byte[]> replyTo(ConsumerRecord<?, ?> request, long offset, String value) {
        byte[] id = request.headers().lastHeader("actor-request").value();
        var record = new ProducerRecord<>("cells.replies", id, value.getBytes(UTF_8));
        record.headers().add("actor-position", (request.partition() + "/" + offset).getBytes(UTF_8));
        return record;
    }

    private static void reply(DLogClient client, ConsumerRecord<byte[], byte[]> request, String value, boolean commit) {
        client.transact(transaction -> {
            // The first reply belongs to another message with a copy of the id.
            transaction.send(replyTo(request, request.offset() + 100, "{\"ok\":-2}"));
            transaction.send(replyTo(request, request.offset(), value));
            transaction.flush();
            if (!commit) throw new ArithmeticException();
        });
    }

    private static DLogException failure(CompletableFuture<?> outcome) {
        return (DLogException) assertThrows(CompletionException.class, outcome::join).getCause();
    }

    @Test
    void anAskGetsOnlyItsOwnCommittedReply(DLogClient client) {
        Actor ann = client.actor("cells", "ann");
        assertThrows(NotFound.class, () -> ann.tell("Get", null));
        assertEquals(List.of(), client.admin().topics());
        client.admin().createTopic("cells", 3, Map.of());
        assertThrows(NotFound.class, () -> ann.tell("Get", null));
        client.admin().createTopic("cells_shards", Map.of());
        assertThrows(NotFound.class, () -> ann.ask("Get", null, Object.class));
        client.admin().createTopic("cells.replies", 3, Map.of());
        for (String key : List.of("", "\0", "\ud800", "é".repeat(513))) {
            assertThrows(Usage.class, () -> client.actor("cells", key));
        }
        var mailbox = client.consumer("cells").open().records();
        assertEquals(Encoding.partition("ann".getBytes(UTF_8), 3), ann.tell("Get", null).partition());
        assertEquals("{\"Get\":{}}", new String(mailbox.next().value(), UTF_8));

        var outcomes = IntStream.range(0, 3).mapToObj(number -> ask(ann, number, Object.class)).toList();
        for (var request : mailbox.stream().limit(3).toList()) {
            assertThrows(ArithmeticException.class, () -> reply(client, request, "{\"ok\":-1}", false));
            reply(client, request, "{\"ok\":" + new String(request.value(), UTF_8) + "}", true);
        }
        assertEquals(List.of(Map.of("Echo", 0), Map.of("Echo", 1), Map.of("Echo", 2)),
                outcomes.stream().map(CompletableFuture::join).toList());

        Function<String, CompletableFuture<Long>> replied = value -> {
            var outcome = ask(ann, null, Long.class);
            reply(client, mailbox.next(), value, true);
            return outcome;
        };
        assertNull(replied.apply("{\"ok\":null}").join());
        assertInstanceOf(Usage.class, failure(replied.apply("{\"ok\":\"text\"}")));
        assertInstanceOf(OutcomeUnknown.class, failure(replied.apply("{}")));
        assertInstanceOf(OutcomeUnknown.class, failure(replied.apply("[")));
        var failed = failure(replied.apply("{\"error\":{\"code\":\"failed\",\"message\":\"division by zero\"}}"));
        assertEquals("failed", assertInstanceOf(Rejected.class, failed).code());

        assertThrows(OutcomeUnknown.class, () -> ann.ask("Get", null, Long.class, Duration.ofMillis(1)));
        mailbox.next();
        var interrupted = ask(ann, null, Long.class);
        mailbox.next();
        client.close();
        assertInstanceOf(OutcomeUnknown.class, failure(interrupted));
        assertThrows(Usage.class, () -> ann.tell("Get", null));
    }
}
