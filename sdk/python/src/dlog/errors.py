"""The exception hierarchy. An error of an underlying library is available as `__cause__`."""


class Error(Exception):
    """Base class of all DLog errors. `code` is the SQLSTATE, Kafka error name or HTTP status, if there is one."""

    def __init__(self, message: str, code: str | None = None) -> None:
        super().__init__(message)
        self.code = code


class UsageError(Error):
    """An argument or setting is invalid, or the object is closed."""


class ForkError(UsageError):
    """The object was created before a fork. Connect again in the child process."""


class UnavailableError(Error):
    """No node responded in time. The operation had no effect and can be retried."""


class OutcomeUnknownError(Error):
    """A write or commit was not acknowledged and may have taken effect. Check before retrying it."""


class AuthenticationError(Error):
    """The node rejected the credentials."""


class TlsError(Error):
    """The TLS handshake failed, usually because the node's certificate is not trusted."""


class PermissionDeniedError(Error):
    """The user lacks a privilege."""


class ConflictError(Error):
    """Another client changed the same data first. Nothing was written: read again and retry."""


class FencedError(Error):
    """A newer producer has taken the transactional ID, the transaction has timed out, or a lease has expired."""


class RequestError(Error):
    """The node rejected a statement, record or request."""


class NotFoundError(RequestError):
    """The topic, table, group or record does not exist."""


class AlreadyExistsError(RequestError):
    """The topic or table already exists."""


class CannotResumeError(RequestError):
    """A subscription would have a gap. Discard its rows, and subscribe again without a token."""


class VerificationError(Error):
    """A receipt is malformed, forged, signed by an untrusted key, or about other content."""


class ReceiptUnavailableError(Error):
    """The record was written, but its receipt could not be fetched. Retry with `client.prove(*error.position)`."""

    position: tuple[str, int, int]
