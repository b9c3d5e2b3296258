"""Counters, ids, timestamps, leases and locks. The node decides; these classes call its SQL functions."""

import contextlib
import threading
import time
import uuid
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from . import _waiting, errors
from ._resource import Resource
from ._sql import Session, identifier

if TYPE_CHECKING:
    from ._client import Client

_RANGE_MAX = 65_536
# The leader's monotonic clock may run a few percent faster than this one.
_VALID_SHARE = 15 / 16


def _call(client: Client, query: str, *parameters: object) -> list[Any]:
    with client._sessions.borrow() as session:
        return [row[0] for row in session.look_up(query, *parameters)]


def _in_public(name: str) -> str:
    """With the search path, two users could resolve one name to different tables, and both hold a lock."""
    return f"public.{identifier(name)}"


def _check_count(count: int) -> None:
    if not 1 <= count <= _RANGE_MAX:
        raise errors.RequestError(f"a range must have 1 to {_RANGE_MAX} values, not {count}", "22003")


def snowflake_ids(client: Client, count: int) -> list[int]:
    _check_count(count)
    (first,) = _call(client, "SELECT snowflake_range($1::BIGINT)", count)
    # The sequence number carries into the milliseconds, past the generator id.
    ids: list[int] = []
    while len(ids) < count:
        ids += range(first, min(first + count - len(ids), (first | 4095) + 1))
        first = (first & ~4095) + (1 << 22)
    return ids


def timestamps(client: Client, count: int, after: int) -> range:
    _check_count(count)
    (first,) = _call(client, "SELECT hybrid_timestamp_range($1::BIGINT, $2::BIGINT)", count, after)
    return range(first, first + 1024 * count, 1024)


class Counter:
    """A counter on an SQL sequence, which its first use creates. It is thread-safe.

    Its values never repeat, but have gaps, and increase only among the clients of one node.
    """

    def __init__(self, client: Client, name: str) -> None:
        self._client = client
        self._name = _in_public(name)

    def next(self) -> int:
        """Returns one value. At the sequence's MAXVALUE it raises `RequestError` with the code 2200H."""
        return self.take(1)[0]

    def take(self, count: int) -> list[int]:
        """Returns 1 to 65,536 values in one request."""
        _check_count(count)
        query = f"SELECT nextval($1::TEXT) FROM range({count:d})"
        with contextlib.suppress(errors.NotFoundError):
            return _call(self._client, query, self._name)
        with contextlib.suppress(errors.AlreadyExistsError):
            self._client.execute(f"CREATE SEQUENCE IF NOT EXISTS {self._name}")
        return _call(self._client, query, self._name)


@dataclass(frozen=True)
class Lease:
    """A grant. `token` is its fencing token, which is greater than that of every earlier holder."""

    name: str
    holder: str
    value: str
    token: int


class Leases:
    """The leases, locks and elections of one table, which the first grant creates. It is thread-safe."""

    def __init__(self, client: Client, table: str) -> None:
        self._client = client
        self._table = table

    def _acquire(self, name: str, ttl: float, value: str, holder: str | None, wait: float) -> tuple[Lease, float]:
        """Also returns when the successful request was sent."""
        holder = holder or f"dlog-python-{uuid.uuid4()}"
        query = "SELECT lease_acquire($1::TEXT, $2::TEXT, $3::TEXT, $4::BIGINT, $5::TEXT)"
        deadline, pauses = time.monotonic() + wait, _waiting.pauses()
        while True:
            sent = time.monotonic()
            (token,) = _call(self._client, query, _in_public(self._table), name, holder, round(ttl * 1000), value)
            if token is not None:
                return Lease(name, holder, value, token), sent
            if (left := deadline - time.monotonic()) <= 0:
                raise errors.ConflictError(f"lease {name!r} has another holder", "55P03")
            _waiting.sleep(min(left, next(pauses)))

    def acquire(
        self, name: str, *, ttl: float = 15, value: str = "", holder: str | None = None, wait: float = 0
    ) -> Lease:
        """Acquires a lease for `ttl` seconds. Raises `ConflictError` if it has another holder after `wait` seconds.

        `holder` is a unique name by default. A client that gives the present holder's name takes over at once.
        """
        return self._acquire(name, ttl, value, holder, wait)[0]

    def renew(self, lease: Lease) -> None:
        """Starts the TTL again. Raises `FencedError` if the lease has expired, or was released or replaced."""
        self._change("lease_renew", lease)

    def release(self, lease: Lease) -> None:
        """Ends the lease. It has the errors of `renew`."""
        self._change("lease_release", lease)

    def _change(self, function: str, lease: Lease) -> None:
        _call(self._client, *self._statement(function, lease))

    def _statement(self, function: str, lease: Lease) -> tuple[str, str, str, int]:
        return f"SELECT {function}($1::TEXT, $2::TEXT, $3::BIGINT)", _in_public(self._table), lease.name, lease.token

    def describe(self, name: str) -> Lease | None:
        """Returns the present holder of a lease or lock, or the leader of an election."""
        query = f"SELECT name, holder, value, token FROM {_in_public(self._table)} WHERE name = $1"
        with contextlib.suppress(errors.NotFoundError):
            for row in self._client._look_up(query, name):
                return Lease(*row)
        return None

    def lock(self, name: str, *, ttl: float = 15, value: str = "", wait: float = float("inf")) -> Lock:
        """Waits for a lease, and renews it until the result is closed. It has the errors of `acquire`."""
        return Lock(self, *self._acquire(name, ttl, value, None, wait), ttl)

    def campaign(self, election: str, value: str, *, ttl: float = 15) -> Lock:
        """Blocks until this candidate is the election's leader, and publishes `value`."""
        return self.lock(election, ttl=ttl, value=value)


class Lock(Resource):
    """A lease that a thread renews. Closing it releases the lease, and raises `FencedError` if that was lost.

    A lock that is still open when its client closes is not released, and ends with its TTL.
    """

    def __init__(self, leases: Leases, lease: Lease, sent: float, ttl: float) -> None:
        super().__init__(leases._client)
        self.token = lease.token
        self._leases, self._lease = leases, lease
        self._valid_until = sent + ttl * _VALID_SHARE
        self._ended = threading.Event()
        threading.Thread(target=self._keep_renewing, args=(ttl,), name="dlog-lock", daemon=True).start()

    @property
    def is_held(self) -> bool:
        """True while no other holder can have the lease. It does not contact a node."""
        return not self._closed and time.monotonic() < self._valid_until

    def _keep_renewing(self, ttl: float) -> None:
        # A node that hangs must leave time to try another, so the lock has its own session, with a short timeout.
        config = self._leases._client._config.within(ttl / 3)
        session: Session | None = None
        pause = ttl / 3
        while not self._ended.wait(pause):
            sent, pause = time.monotonic(), 0.1
            try:
                session = session or Session(self, config, any_node=True)
                session.look_up(*self._leases._statement("lease_renew", self._lease))
                self._valid_until, pause = sent + ttl * _VALID_SHARE, ttl / 3
            except errors.FencedError:
                self._valid_until = float("-inf")
                return
            except errors.Error:
                # A new leader extends the lease, so a later renewal may still succeed.
                if session:
                    session.close()
                session = None

    def _release(self) -> None:
        self._ended.set()
        if not self._leases._client._closed:
            self._leases.release(self._lease)
