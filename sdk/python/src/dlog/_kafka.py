"""Translates librdkafka's errors."""

import contextlib
from collections.abc import Iterator

from confluent_kafka import KafkaError, KafkaException

from . import errors

_NAMES = {
    errors.UnavailableError: """_TRANSPORT _RESOLVE _ALL_BROKERS_DOWN _TIMED_OUT _TIMED_OUT_QUEUE _MSG_TIMED_OUT
        _WAIT_COORD _PURGE_INFLIGHT _DESTROY REQUEST_TIMED_OUT NETWORK_EXCEPTION LEADER_NOT_AVAILABLE NOT_CONTROLLER
        NOT_LEADER_FOR_PARTITION NOT_COORDINATOR COORDINATOR_NOT_AVAILABLE COORDINATOR_LOAD_IN_PROGRESS
        NOT_ENOUGH_REPLICAS NOT_ENOUGH_REPLICAS_AFTER_APPEND KAFKA_STORAGE_ERROR _FATAL UNKNOWN""",
    errors.AuthenticationError: "_AUTHENTICATION SASL_AUTHENTICATION_FAILED",
    errors.TlsError: "_SSL",
    errors.PermissionDeniedError: """TOPIC_AUTHORIZATION_FAILED GROUP_AUTHORIZATION_FAILED
        CLUSTER_AUTHORIZATION_FAILED TRANSACTIONAL_ID_AUTHORIZATION_FAILED""",
    errors.ConflictError: """REBALANCE_IN_PROGRESS ILLEGAL_GENERATION UNKNOWN_MEMBER_ID STALE_MEMBER_EPOCH
        _ASSIGNMENT_LOST""",
    errors.FencedError: "_FENCED PRODUCER_FENCED INVALID_PRODUCER_EPOCH",
    errors.NotFoundError: """_UNKNOWN_TOPIC _UNKNOWN_PARTITION _AUTO_OFFSET_RESET UNKNOWN_TOPIC_OR_PART
        GROUP_ID_NOT_FOUND RESOURCE_NOT_FOUND""",
    errors.AlreadyExistsError: "TOPIC_ALREADY_EXISTS",
    errors.UsageError: "_INVALID_ARG _STATE",
}
_CLASSES = {getattr(KafkaError, name): kind for kind, names in _NAMES.items() for name in names.split()}


def translate(error: KafkaError, action: str, *, writes: bool = False) -> errors.Error:
    """`writes` means that the request may have taken effect although no response arrived."""
    kind: type[errors.Error] = _CLASSES.get(error.code(), errors.RequestError)
    if error.code() == KafkaError._TRANSPORT and "certificate" in error.str():
        kind = errors.TlsError
    message = f"cannot {action}: {error.str()}"
    if kind is errors.UnavailableError and writes:
        kind = errors.OutcomeUnknownError
        message = f"the request to {action} was not acknowledged and may have taken effect: {error.str()}"
    result = kind(message, error.name())
    result.__cause__ = KafkaException(error)
    return result


@contextlib.contextmanager
def translating(action: str, *, writes: bool = False) -> Iterator[None]:
    try:
        yield
    except KafkaException as error:
        raise translate(error.args[0], action, writes=writes) from error
    except (TypeError, ValueError, OverflowError) as error:
        raise errors.UsageError(f"cannot {action}: {error}") from error
