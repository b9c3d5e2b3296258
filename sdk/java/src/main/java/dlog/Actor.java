package dlog;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import dlog.DLogException.*;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * A thread-safe handle to a durable actor, whose records are specified in docs/formats/actors.md. A client's handles of
 * one actor type share a producer and a consumer of replies until it is closed.
 */
public final class Actor {
    private static final int KEY_BYTES_MAX = 1024;
    private final Caller caller;
    private final String key;

    Actor(Caller caller, String key) {
        Errors.check(key != null && !key.isEmpty() && key.indexOf(0) < 0 && UTF_8.newEncoder().canEncode(key)
                && key.getBytes(UTF_8).length <= KEY_BYTES_MAX,
                "an actor's key must be 1 to " + KEY_BYTES_MAX + " bytes of UTF-8 without NUL");
        this.caller = caller;
        this.key = key;
    }

    /** Returns the actor's address, TYPE/KEY. */
    @Override
    public String toString() { return caller.type + "/" + key; }

    /**
     * Returns when the message is in the mailbox, whether or not a host is running.
     *
     * @param body encoded as JSON; null is an empty object
     * @throws NotFound if no host has created the actor type
     * @throws OutcomeUnknown if the message was not acknowledged
     */
    public Position tell(String messageType, Object body) { return caller.tell(encode(messageType, body)); }

    /** Is like {@link #ask(String, Object, Class, Duration)}, with the client's timeout. */
    public <T> T ask(String messageType, Object body, Class<T> result) {
        return ask(messageType, body, result, caller.client.config.timeout);
    }

    /**
     * Sends a message like {@link #tell}, and returns the committed reply, decoded from JSON. It may be null.
     *
     * @param timeout limits the wait for the reply; the client's timeout limits connecting
     * @throws Rejected if the actor's state is unchanged. Its code is "rejected" if the handler rejected the message,
     *     or the code of its dead letter, such as "failed".
     * @throws OutcomeUnknown after the timeout or an interrupt. The message is not withdrawn, and the actor may still
     *     handle it.
     */
    public <T> T ask(String messageType, Object body, Class<T> result, Duration timeout) {
        Errors.check(result != null && timeout != null && timeout.compareTo(Duration.ZERO) > 0,
                "an ask needs a result class and a positive timeout");
        JsonNode reply = parse(caller.ask(encode(messageType, body), timeout));
        if (reply == null || reply.has("ok") == reply.path("error").isObject()) {
            throw new OutcomeUnknown("the reply of " + this + " to " + messageType + " is malformed");
        }
        if (!reply.has("ok")) {
            String code = reply.at("/error/code").asText(), reason = reply.at("/error/message").asText();
            throw new Rejected(this + " did not accept " + messageType + " (" + code + "): " + reason).with(code, null);
        }
        try {
            return Encoding.fromJson(reply.get("ok").toString(), result);
        } catch (Usage error) {
            throw new Usage(this + " has handled " + messageType + ", but its reply does not fit the result: "
                    + error.getMessage()).with("", error.getCause());
        }
    }

    private ProducerRecord<byte[], byte[]> encode(String messageType, Object body) {
        Errors.check(messageType != null && !messageType.isEmpty(), "the message type is empty");
        return new ProducerRecord<>(caller.type, key.getBytes(UTF_8),
                Encoding.value(Map.of(messageType, body == null ? Map.of() : body)));
    }

    /** Returns null unless the value is JSON. */
    private static JsonNode parse(byte[] value) {
        try {
            return value == null ? null : Encoding.fromJson(new String(value, UTF_8), JsonNode.class);
        } catch (Usage error) {
            return null;
        }
    }
}
