"""Resolves arguments, environment variables and CLI profiles into settings for the three protocols."""

import copy
import functools
import math
import os
import re
import ssl
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from .errors import UsageError

_ADDRESS = re.compile(r"(?:(https?)://)?(?:\[([0-9a-fA-F:.]+)\]|([\w.-]+)):([0-9]{1,5})/?")
_PROTOCOLS = {
    (False, False): "plaintext",
    (False, True): "ssl",
    (True, False): "sasl_plaintext",
    (True, True): "sasl_ssl",
}


class Address(NamedTuple):
    host: str
    port: int
    scheme: str | None = None


def parse_addresses(text: str) -> list[Address]:
    if "@" in text or "=" in text:  # A connection URL or string may contain a password, so it is not shown.
        raise UsageError("invalid address: expected HOST:PORT; pass user and password as arguments instead")
    addresses = []
    for part in text.split(","):
        match = _ADDRESS.fullmatch(part.strip())
        if not match or not 0 < int(match[4]) < 65536:
            raise UsageError(f"invalid address {part!r}: expected HOST:PORT, or several separated by commas")
        addresses.append(Address(match[2] or match[3], int(match[4]), match[1]))
    return addresses


def read_profile(name: str) -> dict[str, str]:
    if not re.fullmatch(r"[\w-][\w.-]{0,63}", name, re.ASCII):
        raise UsageError(f"invalid profile name {name!r}: use letters, digits, '-', '_' and '.'")
    base = Path(os.environ.get("XDG_CONFIG_HOME", ""))
    path = (base if base.is_absolute() else Path.home() / ".config") / "dlog" / f"{name}.conf"
    try:
        lines = path.read_bytes().decode().split("\n")
    except (OSError, UnicodeError) as error:
        raise UsageError(f"cannot read profile {name!r}: {error}; create it with `dlog profile add`") from error
    settings = {}
    for number, line in enumerate(lines, 1):
        if line.strip() and not line.lstrip().startswith("#"):
            setting, equals, value = line.partition("=")
            if not equals:
                raise UsageError(f"line {number} of {path} is not NAME=VALUE")
            settings[setting.strip()] = value if setting.strip() == "sasl.password" else value.strip()
    return settings


def _read_password(path: Path) -> str:
    try:
        if os.name == "posix" and path.stat().st_mode & 0o007:
            raise UsageError(f"other users can access the password file {path}; run `chmod 600` on it")
        return path.read_bytes().decode().removesuffix("\n").removesuffix("\r")
    except (OSError, UnicodeError) as error:
        raise UsageError(f"cannot read the password file {path}: {error}") from error


def _read_token(path: Path, _: str) -> tuple[str, float]:
    """Returns the token and a nominal expiry, before which librdkafka reads the file again."""
    try:
        return path.read_text().strip(), time.time() + 60
    except (OSError, UnicodeError) as error:
        raise UsageError(f"cannot read the token file {path}: {error}") from error


def resolve(profile: str | None, given: Mapping[str, Any], tls: bool) -> dict[str, Any]:
    """Returns librdkafka settings. As in the CLI, arguments override the profile, which overrides the environment."""
    name = os.environ.get("DLOG_PROFILE") if profile is None else profile
    settings: dict[str, Any] = read_profile(name) if name else {}
    if given.keys() & {"sasl.username", "sasl.password"}:
        # The profile's password belongs to the profile's user.
        settings.pop("sasl.password", None)
        settings.pop("sasl.password.file", None)
    settings.update(given)
    settings.setdefault("bootstrap.servers", os.environ.get("DLOG_BOOTSTRAP") or "127.0.0.1:9092")
    if "sasl.tokenauth" in settings:
        raise UsageError("the Python client does not support delegation tokens; use a password or a capability")
    if kafka_only := settings.keys() & {"ssl.ca.pem", "ssl.crl.location"}:
        raise UsageError(f"{min(kafka_only)} would not protect PostgreSQL and HTTP connections; only ca=FILE does")
    protocol = settings.get("security.protocol", "plaintext").lower()
    if protocol not in _PROTOCOLS.values():
        raise UsageError(f"security.protocol must be one of {', '.join(_PROTOCOLS.values())}")
    tls = tls or protocol.endswith("ssl") or any(key.startswith("ssl.") for key in settings)
    sasl = protocol.startswith("sasl") or any(key.startswith("sasl.") for key in settings)
    settings["security.protocol"] = _PROTOCOLS[sasl, tls]
    if certificate := settings.get("ssl.certificate.location"):
        settings.setdefault("ssl.key.location", certificate)
    if token_file := settings.pop("sasl.token.file", None):
        _read_token(Path(token_file), "")
        settings |= {"sasl.mechanism": "OAUTHBEARER", "oauth_cb": functools.partial(_read_token, Path(token_file))}
    elif sasl:
        settings.setdefault("sasl.mechanism", settings.pop("sasl.mechanisms", "SCRAM-SHA-256"))
        if file := settings.pop("sasl.password.file", None):
            settings["sasl.password"] = _read_password(Path(file))
        settings.setdefault("sasl.password", os.environ.get("DLOG_PASSWORD"))
        if not settings.get("sasl.username") or not settings["sasl.password"]:
            raise UsageError("authentication needs user=, and password= or DLOG_PASSWORD")
        if re.match(r"\s", settings["sasl.password"], re.ASCII):
            raise UsageError("librdkafka cannot send a password that starts with whitespace; change the password")
    return settings


class Known:
    """What a client has learned about its cluster."""

    def __init__(self) -> None:
        self.cluster_id = ""
        self.listeners: dict[str, str] = {}
        self.brokers: list[str] = []
        self.discovering = threading.Lock()
        # A weak reference to a function that gets the brokers from an open connection, within a timeout.
        self.find_brokers: Callable[[], Callable[[float], list[str]] | None] = lambda: None

    def __reduce__(self) -> tuple[Any, ...]:
        return Known, ()


@dataclass(frozen=True)
class Config:
    settings: dict[str, Any] = field(repr=False)
    listeners: Mapping[str, str | None]
    timeout: float
    query_timeout: float
    record_time: bool = False
    known: Known = field(default_factory=Known, init=False, repr=False, compare=False)

    def within(self, timeout: float) -> Config:
        """Returns a copy that waits at most `timeout` seconds, but at least one, and shares the known listeners."""
        shorter = copy.copy(self)
        object.__setattr__(shorter, "timeout", min(self.timeout, max(1, timeout)))
        return shorter

    def __post_init__(self) -> None:
        if not (1 <= self.timeout <= 900 and self.query_timeout > 0):
            raise UsageError("timeout must be between 1 and 900 seconds, and query_timeout must be positive")
        for listener, text in [
            ("address", self.bootstrap),
            *((key, text) for key, text in self.listeners.items() if text),
        ]:
            if any(address.scheme for address in parse_addresses(text)) and listener != "http":
                raise UsageError(f"{listener} takes HOST:PORT without a scheme; pass tls=True for encryption")

    @property
    def bootstrap(self) -> str:
        return str(self.settings["bootstrap.servers"])

    @property
    def tls(self) -> bool:
        return str(self.settings["security.protocol"]).endswith("ssl")

    @property
    def checks_host(self) -> bool:
        return str(self.settings.get("ssl.endpoint.identification.algorithm", "https")).lower() != "none"

    def timeout_per_address(self, count: int) -> float:
        """Leaves time for the next addresses, but also for a handshake in a large cluster."""
        return self.timeout / min(count, 4)

    def kafka(self, defaults: Mapping[str, Any]) -> dict[str, Any]:
        common = {
            "client.id": "dlog-python",
            "log_level": 0,
            "socket.keepalive.enable": True,
            "reconnect.backoff.max.ms": 1000,
        }
        servers = ",".join(dict.fromkeys([*self.bootstrap.split(","), *self.known.brokers]))
        return {**common, **defaults, **self.settings, "bootstrap.servers": servers}

    def libpq(self, addresses: list[Address]) -> dict[str, Any]:
        options = {
            "host": ",".join(address.host for address in addresses),
            "port": ",".join(str(address.port) for address in addresses),
            "dbname": "dlog",
            "user": self.settings.get("sasl.username", "ANONYMOUS"),
            "password": self.settings.get("sasl.password"),
            "application_name": "dlog-python",
            "client_encoding": "UTF8",
            "connect_timeout": math.ceil(self.timeout_per_address(len(addresses))),
            "keepalives_idle": math.ceil(self.timeout),
            "keepalives_interval": 5,
            "keepalives_count": 3,
            "gssencmode": "disable",
        }
        if not self.tls:
            # An unauthenticated server must not be able to request the password in clear text.
            return options | {"sslmode": "disable", "require_auth": "none,scram-sha-256"}
        return options | {
            "sslmode": "verify-full" if self.checks_host else "verify-ca",
            # The OpenSSL that is bundled with psycopg does not know this system's trust store.
            "sslrootcert": self.settings.get("ssl.ca.location") or ssl.get_default_verify_paths().cafile or "system",
            "sslcert": self.settings.get("ssl.certificate.location"),
            "sslkey": self.settings.get("ssl.key.location"),
        }

    def ssl_context(self) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.settings.get("ssl.ca.location"))
        context.check_hostname = self.checks_host
        if certificate := self.settings.get("ssl.certificate.location"):
            context.load_cert_chain(certificate, self.settings["ssl.key.location"])
        return context
