package dlog;

import dlog.DLogException.*;
import java.sql.SQLException;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.function.Function;
import javax.net.ssl.SSLHandshakeException;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.InvalidOffsetException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.RetriableException;
import org.postgresql.util.PSQLException;

/** Translates the exceptions of kafka-clients and pgjdbc. */
final class Errors {
    /** Says whether a request may have changed something although no response arrived. */
    enum Effect { READS, WRITES }

    private Errors() {}

    static void check(boolean condition, String problem) {
        if (!condition) throw new Usage(problem);
    }

    static <T> T call(String action, Effect effect, Callable<T> request) {
        try {
            return request.call();
        } catch (Exception error) {
            if (error instanceof InterruptedException) Thread.currentThread().interrupt();
            throw translate(error, action, effect);
        }
    }

    static void run(String action, Effect effect, Runnable request) {
        call(action, effect, Executors.callable(request));
    }

    static DLogException translate(Throwable error, String action, Effect effect) {
        if (error instanceof DLogException own) return own;
        Throwable cause = error;
        // Kafka wraps the reason for a failed constructor, transaction or metadata lookup.
        while (cause.getCause() != null && (cause instanceof ExecutionException
                || cause.getClass() == KafkaException.class || cause.getCause() instanceof ApiException)) {
            cause = cause.getCause();
            if (cause instanceof DLogException own) return own;
        }
        String code = cause instanceof SQLException sql
                ? Objects.toString(sql.getSQLState(), "") : cause.getClass().getSimpleName();
        String reason = Objects.toString(cause.getMessage(), code);
        var kind = cause instanceof SQLException sql ? sqlKind(sql, code, reason) : kind(cause, code, reason);
        DLogException result = kind.apply("cannot " + action + ": " + reason);
        if (effect == Effect.WRITES && (result instanceof Unavailable || result instanceof Tls)) {
            result = new OutcomeUnknown(
                    "the request to " + action + " was not acknowledged and may have taken effect: " + reason);
        }
        return result.with(code, cause);
    }

    private static Function<String, DLogException> kind(Throwable error, String name, String reason) {
        return switch (name) {
            case "SslAuthenticationException", "SSLHandshakeException" -> Tls::new;
            case "ProducerFencedException", "InvalidProducerEpochException" -> Fenced::new;
            case "TopicExistsException" -> AlreadyExists::new;
            case "RebalanceInProgressException" -> Conflict::new;
            case "UnknownTopicOrPartitionException", "UnknownTopicIdException", "GroupIdNotFoundException",
                    "ResourceNotFoundException" -> NotFound::new;
            case "UnknownServerException" -> Unavailable::new;
            // docs/guides/models/conditional-records.md fixes the form of this message.
            case "InvalidRecordException" -> reason.contains("Conflict on key \"") ? Conflict::new : Rejected::new;
            default -> {
                if (error instanceof AuthenticationException) yield Authentication::new;
                if (error instanceof AuthorizationException) yield PermissionDenied::new;
                if (error instanceof CommitFailedException) yield Conflict::new;
                if (error instanceof InvalidOffsetException) yield NotFound::new;
                if (error instanceof ApiException && !(error instanceof RetriableException)) yield Rejected::new;
                boolean invalid = error instanceof ConfigException || error instanceof IllegalArgumentException
                        || error instanceof IllegalStateException;
                // An unknown cause counts as a lost connection, which is the safe assumption.
                yield invalid ? Usage::new : Unavailable::new;
            }
        };
    }

    private static Function<String, DLogException> sqlKind(SQLException error, String state, String reason) {
        if (!(error instanceof PSQLException own) || own.getServerErrorMessage() == null) {
            if (error.getCause() instanceof SSLHandshakeException || reason.contains("could not be verified")
                    || reason.contains("does not support SSL")) return Tls::new;
            if (state.equals("08004")) return Authentication::new;
            return state.startsWith("08") || state.equals("55000") ? Unavailable::new : Usage::new;
        }
        return switch (state) {
            case "08007", "40003" -> OutcomeUnknown::new;
            case "40001", "40P01" -> Conflict::new;
            case "42501" -> PermissionDenied::new;
            case "42710", "42P07" -> AlreadyExists::new;
            case "42P01" -> NotFound::new;
            case "55D03" -> Fenced::new;
            case "57014" -> Rejected::new;
            default -> state.startsWith("28") ? Authentication::new
                    : state.matches("08...|57...|53300") ? Unavailable::new : Rejected::new;
        };
    }
}
