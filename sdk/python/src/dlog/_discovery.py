"""Finds the PostgreSQL and HTTP listeners of all nodes through a Kafka listener (decision 0049)."""

import time
from collections.abc import Callable

from confluent_kafka import KafkaError
from confluent_kafka.admin import AdminClient, ConfigResource, ResourceType

from . import errors
from ._config import Address, Config, parse_addresses
from ._kafka import translate, translating
from ._waiting import blocking

_RESOURCE = "dlog:listeners"
# A refresh delays the report of a failure, which must stay prompt while the whole cluster is down.
_REFRESH_TIMEOUT_S = 2
_FATAL = (errors.AuthenticationError, errors.TlsError)


def _describe(config: Config, timeout: float) -> dict[str, str]:
    action, deadline = f"discover the listeners of {config.bootstrap}", time.monotonic() + timeout
    if find_brokers := config.known.find_brokers():
        config.known.brokers = find_brokers(timeout / 2) or config.known.brokers
    seen: list[KafkaError] = []
    while True:
        try:
            with translating(action):
                # A new client, because librdkafka would keep waiting for a controller that has failed.
                admin = AdminClient(config.kafka({"error_cb": seen.append}))
                resource = ConfigResource(ResourceType.TOPIC, _RESOURCE)
                limit = max(0.1, min(deadline - time.monotonic(), max(_REFRESH_TIMEOUT_S, timeout / 4)))
                (future,) = admin.describe_configs([resource], request_timeout=limit).values()
                while not future.done():
                    admin.poll(0.002)
                    while seen:
                        if isinstance(error := translate(seen.pop(), action), _FATAL):
                            raise error
                return {name: str(entry.value) for name, entry in future.result().items()}
        except errors.UnavailableError:
            if time.monotonic() > deadline:
                raise
        except (errors.RequestError, errors.PermissionDeniedError) as error:
            raise errors.UsageError(
                f"{config.bootstrap} is not a DLog node, and does not report its listeners; "
                'pass postgres="HOST:PORT" and http="HOST:PORT" to dlog.connect()'
            ) from error


def _discover(config: Config, service: str) -> dict[str, str]:
    """Concurrent first calls share one request. Each waits for at most the timeout."""
    deadline = time.monotonic() + config.timeout
    if not config.known.discovering.acquire(timeout=config.timeout):
        raise errors.UnavailableError(f"timed out discovering the listeners of {config.bootstrap}")
    try:
        if service not in config.known.listeners:
            config.known.listeners = _describe(config, max(0.1, deadline - time.monotonic()))
        return config.known.listeners
    finally:
        config.known.discovering.release()


def addresses(config: Config, listener: str) -> list[Address]:
    """Returns the given addresses of "postgres" or "http", or else the discovered ones."""
    if "oauth_cb" in config.settings:
        raise errors.UsageError(f"with a token, only the Kafka protocol is available; {listener} needs a password")
    if text := config.listeners[listener]:
        return parse_addresses(text)
    # Only the client decides whether to use TLS.
    service = "https" if listener == "http" and config.tls else listener
    found = config.known.listeners
    if service not in found:
        found = blocking(_discover, config, service)
    if service not in found:
        reason = found.get(f"{service}.error")
        raise errors.UsageError(f'cannot discover a listener: {reason}; change that, or pass {listener}="HOST:PORT"')
    return [address._replace(scheme=None) for address in parse_addresses(found[service])]


def check_cluster(config: Config, listener: str, address: Address, cluster_id: str | None) -> None:
    """Behind a tunnel or a port mapping that the node does not know, its port may lead to another server."""
    if not config.listeners[listener] and cluster_id != config.known.cluster_id:
        raise errors.UnavailableError(
            f"the discovered listener {address.host}:{address.port} does not belong to the cluster "
            f"{config.known.cluster_id}; set --{listener}-advertise on the node, or connect again if the cluster "
            "was replaced"
        )


def using[T](config: Config, listener: str, attempt: Callable[[list[Address]], T]) -> T:
    """Repeats a failed `attempt` once if the cluster now has other addresses."""
    known = addresses(config, listener)
    try:
        return attempt(known)
    except errors.UnavailableError, errors.NotFoundError:  # A new node may have the only replica.
        if config.listeners[listener]:
            raise
        try:
            config.known.listeners = blocking(_describe, config, min(config.timeout, _REFRESH_TIMEOUT_S))
            current = addresses(config, listener)
        except errors.Error:
            current = known
        if set(current) <= set(known):
            raise
    return attempt(current)
