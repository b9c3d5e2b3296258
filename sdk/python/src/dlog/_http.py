"""Fetches receipts and keys from the HTTP listener. It follows no redirects and uses no proxy."""

import base64
import contextlib
import http.client
import ipaddress
import ssl
from urllib.parse import quote

from . import _discovery, errors
from ._config import Address, Config
from ._receipt import RECEIPT_BYTES_MAX

_CLASSES = {401: errors.AuthenticationError, 403: errors.PermissionDeniedError, 404: errors.NotFoundError}


def _get(config: Config, address: Address, path: str, timeout: float) -> bytes:
    host, port, scheme = address
    tls = scheme == "https" if scheme else config.tls
    connection = (
        http.client.HTTPSConnection(host, port, timeout=timeout, context=config.ssl_context())
        if tls
        else http.client.HTTPConnection(host, port, timeout=timeout)
    )
    headers = {}
    try:
        with contextlib.closing(connection):
            connection.connect()
            if user := config.settings.get("sasl.username"):
                if not tls and not ipaddress.ip_address(connection.sock.getpeername()[0]).is_loopback:
                    raise errors.UsageError(f"HTTP would send the password to {host} in clear text; use TLS")
                credentials = f"{user}:{config.settings['sasl.password']}"
                headers["Authorization"] = "Basic " + base64.b64encode(credentials.encode()).decode()
            connection.request("GET", path, headers=headers)
            response = connection.getresponse()
            body = response.read(RECEIPT_BYTES_MAX + 1)
            if response.length:
                raise http.client.IncompleteRead(body, response.length)
    except (OSError, http.client.HTTPException) as error:
        is_tls = isinstance(error, ssl.SSLError) and not isinstance(error, ssl.SSLEOFError)
        raise (errors.TlsError if is_tls else errors.UnavailableError)(
            f"cannot get {path} from {host}:{port}: {error}"
        ) from error
    if response.status in (200, 404):
        _discovery.check_cluster(config, "http", address, response.getheader("DLog-Cluster-Id"))
    if response.status != 200:
        kind = _CLASSES.get(response.status, errors.UnavailableError if response.status >= 500 else errors.RequestError)
        reason = body[:500].decode(errors="replace").strip()
        raise kind(f"cannot get {path} from {host}:{port}: {reason}", str(response.status))
    return body


def get_proof(config: Config, topic: str, partition: int, resource: str, attempt: int = 0) -> bytes:
    """Each `attempt` begins with another node."""
    path = f"/v1/proofs/{quote(topic, safe='')}/{partition}/{resource}"

    def get(addresses: list[Address]) -> bytes:
        first = attempt % len(addresses)
        return _get_from_any(config, addresses[first:] + addresses[:first], path)

    return _discovery.using(config, "http", get)


def _get_from_any(config: Config, addresses: list[Address], path: str) -> bytes:
    """Tries each node in turn, because a node may be down, lag behind, or hold no replica."""
    failures = []
    for address in addresses:
        try:
            return _get(config, address, path, config.timeout_per_address(len(addresses)))
        except (errors.UnavailableError, errors.NotFoundError) as error:
            failures.append(error)
    raise next((error for error in failures if isinstance(error, errors.NotFoundError)), failures[0])
