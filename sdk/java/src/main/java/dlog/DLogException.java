package dlog;

/** The base class of this library's exceptions. Its cause is the exception of the underlying client, if any. */
@SuppressWarnings("serial")
public abstract sealed class DLogException extends RuntimeException {
    private String code = "";

    DLogException(String message) { super(message); }

    /** Returns the SQLSTATE, HTTP status, actor's error code or simple name of Kafka's exception, or else "". */
    public String code() { return code; }

    DLogException with(String code, Throwable cause) {
        this.code = code;
        initCause(cause);
        return this;
    }

    /** No node responded in time. The operation had no effect and can be retried. */
    public static final class Unavailable extends DLogException {
        Unavailable(String message) { super(message); }
    }

    /** A write or commit was not acknowledged. Check whether it took effect before retrying it. */
    public static final class OutcomeUnknown extends DLogException {
        OutcomeUnknown(String message) { super(message); }
    }

    /** Another client changed the same data first, or a group rebalanced. Read again and retry. */
    public static final class Conflict extends DLogException {
        Conflict(String message) { super(message); }
    }

    /** A newer producer has taken the transactional ID, the transaction has timed out, or a lease has expired. */
    public static final class Fenced extends DLogException {
        Fenced(String message) { super(message); }
    }

    /** The node rejected the credentials. */
    public static final class Authentication extends DLogException {
        Authentication(String message) { super(message); }
    }

    /** The TLS handshake failed, usually because the node's certificate is not trusted. */
    public static final class Tls extends DLogException {
        Tls(String message) { super(message); }
    }

    /** The user lacks a privilege. */
    public static final class PermissionDenied extends DLogException {
        PermissionDenied(String message) { super(message); }
    }

    /** The topic, table, group or offset does not exist. */
    public static final class NotFound extends DLogException {
        NotFound(String message) { super(message); }
    }

    /** The name of the topic, table or user is taken. */
    public static final class AlreadyExists extends DLogException {
        AlreadyExists(String message) { super(message); }
    }

    /** The node rejected a statement, record or request for another reason, or an actor did not accept a message. */
    public static final class Rejected extends DLogException {
        Rejected(String message) { super(message); }
    }

    /** A subscription would have a gap. Discard its rows, and subscribe again without a token. */
    public static final class CannotResume extends DLogException {
        CannotResume(String message) { super(message); }
    }

    /** A receipt is malformed, forged, signed by an untrusted key, or for other content. */
    public static final class Verification extends DLogException {
        Verification(String message) { super(message); }
    }

    /** An argument or setting is invalid, or the object is closed. */
    public static final class Usage extends DLogException {
        Usage(String message) { super(message); }
    }

    /** The record was written, but its receipt could not be fetched. Retry with {@link DLogClient#prove}. */
    public static final class ReceiptUnavailable extends DLogException {
        private final transient Position position;

        ReceiptUnavailable(String message, Position position) {
            super(message);
            this.position = position;
        }

        /** Returns the position of the written record. */
        public Position position() { return position; }
    }
}
