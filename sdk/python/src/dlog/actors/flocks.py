"""Flocks: sets of members with leases, and actors that are deployed for each member. See docs/formats/actors.md."""

import contextlib
import functools
import math
import threading
import time
import uuid
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Literal

from .._client import Client
from .._encoding import from_json, to_json
from .._resource import WAKE_INTERVAL_S, Resource
from .._sql import identifier
from .._subscription import Subscription
from ..errors import (
    ConflictError,
    Error,
    NotFoundError,
    OutcomeUnknownError,
    PermissionDeniedError,
    UnavailableError,
    UsageError,
)
from ._actor import Actor, Behavior, handler
from ._format import RejectedError, check_name, logger
from ._host import Host
from ._topics import _change, check_recipient

_LEASE_MS_MIN = 100
_LEASE_MS_MAX = 86_400_000
_DATA_BYTES_MAX = 16 << 10
_DEPLOYMENTS_AGE_MAX_S = 1
_OWED_RETRY_S = 10
# The format specifies this prefix, because all rejections have one code.
_IN_USE = "in use:"

# A lease also runs out while the machine is suspended, which time.monotonic() does not count on Linux.
_clock = (
    functools.partial(time.clock_gettime, time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic
)


@dataclass(frozen=True)
class Joined:
    """Tells a deployed actor that the member with its key is in the flock. `data` is what the member joined with."""

    flock: str
    session: str
    data: Any = None


@dataclass(frozen=True)
class Left:
    """Follows each `Joined` once, when the session or the deployment ends."""

    flock: str
    session: str
    reason: Literal["left", "expired", "undeployed"]


@dataclass(frozen=True)
class Join:
    session: str
    lease_ms: int
    data: Any = None


@dataclass(frozen=True)
class Renew:
    session: str


@dataclass(frozen=True)
class Leave:
    session: str


@dataclass(frozen=True)
class Lapse:
    pass


@dataclass(frozen=True)
class Expire:
    expires_at: datetime


class _Lease(Actor):
    """One member. It sends `Joined` and `Left` in the transaction that records them, so they alternate.

    A `Left` waits in `owed` while the host may not write to its type, and the row then outlasts the session.
    """

    session: str = ""
    data: Any = None
    lease_ms: int = 0
    expires_at: datetime | None = None
    overdue: bool = False
    deployed: list[str] = field(default_factory=list)
    owed: dict[str, Left] = field(default_factory=dict)

    def deployments(self, age_max_s: float) -> list[str]:
        raise NotImplementedError

    def problem(self, name: str) -> Error | None:
        """Returns the error with which the broker would reject a message to the actor type."""
        return None

    @handler
    def join(self, message: Join) -> None:
        if not 0 < len(message.session) <= 64 or not _LEASE_MS_MIN <= message.lease_ms <= _LEASE_MS_MAX:
            raise RejectedError(f"a session has 1 to 64 characters, and a lease {_LEASE_MS_MIN} to {_LEASE_MS_MAX} ms")
        if len(to_json(message.data).encode()) > _DATA_BYTES_MAX:
            raise RejectedError(f"a member's data must not exceed {_DATA_BYTES_MAX} bytes of JSON")
        if self.session not in ("", message.session):
            raise RejectedError(f"{_IN_USE} another session holds {self.context.address} until {self.expires_at}")
        if not self.session:
            self.session, self.data, self.lease_ms = message.session, message.data, message.lease_ms
        self._extend(overdue=False)
        self._notify(self.deployments(0), "undeployed")

    @handler
    def renew(self, message: Renew) -> None:
        if not self.session or message.session != self.session:
            raise RejectedError(f"the session of {self.context.address} has ended; join again")
        self._extend(overdue=False)
        try:
            deployments = self.deployments(_DEPLOYMENTS_AGE_MAX_S)
        except Error as error:  # The lease must not depend on this query, which the next renewal repeats.
            logger.warning("cannot read the deployments of the flock %s: %s", self.context.type, error)
        else:
            self._notify(deployments, "undeployed")

    @handler
    def leave(self, message: Leave) -> None:
        if self.session in ("", message.session):
            self._end("left")

    @handler
    def lapse(self, _: Lapse) -> None:
        """A timer overtakes the mailbox, so it must not end the lease itself: a renewal may be waiting there."""
        if self.expires_at is None:
            self._end("expired")
            return
        lease = timedelta(milliseconds=self.lease_ms)
        if not self.overdue and self.context.now - self.expires_at > lease / 3:
            # A late timer indicates an outage, during which the member may have been unable to write a renewal.
            self._extend(overdue=True)
            return
        self.overdue = True
        self.context.tell(self.context.type, self.context.key, Expire(self.expires_at))
        self.context.set_timer("lease", lease, Lapse())  # This repeats an Expire that becomes a dead letter.

    @handler
    def expire(self, message: Expire) -> None:
        if not self.session or self.expires_at == message.expires_at <= self.context.now:
            self._end("expired")

    def _extend(self, *, overdue: bool) -> None:
        # A host whose clock is behind its predecessor's must not shorten the lease.
        now = self.context.now
        self.expires_at = max(self.expires_at or now, now + timedelta(milliseconds=self.lease_ms))
        self.overdue = overdue
        self.context.set_timer("lease", self.expires_at, Lapse())

    def _notify(self, deployments: list[str], reason: Literal["left", "expired", "undeployed"]) -> None:
        context = self.context
        # A rejected message would fail the renewal too. A deleted type has no actors that could expect `Left`.
        self.owed |= {name: Left(context.type, self.session, reason) for name in {*self.deployed} - {*deployments}}
        problems = {name: self.problem(name) for name in sorted({*self.owed, *deployments})}
        deployed = {name for name in self.deployed if not isinstance(problems[name], NotFoundError)}
        for name, problem in problems.items():
            if name in self.owed and not isinstance(problem, PermissionDeniedError):
                left = self.owed.pop(name)
                if not problem:
                    context.tell(name, context.key, left)
        self.deployed = [name for name in deployments if name in deployed or not problems[name]]
        for name in sorted({*self.deployed} - deployed):
            context.tell(name, context.key, Joined(context.type, self.session, self.data))

    def _end(self, reason: Literal["left", "expired"]) -> None:
        self._notify([], reason)
        if self.owed:
            self.session, self.data, self.lease_ms, self.expires_at, self.overdue = "", None, 0, None, False
            self.context.set_timer("lease", _OWED_RETRY_S, Lapse())
        else:
            self.context.delete()


class Flock:
    """A named set of live members. It is an actor type with an actor for each member, so a process must `host` it."""

    def __init__(self, client: Client, name: str) -> None:
        self.name = check_name(name)
        self._client = client
        self._table = identifier(f"{name}_deployments")
        self._members = f"SELECT actor_id AS member, session, data::TEXT AS data FROM {identifier(f'{name}_state')}"
        self._members += " WHERE session <> ''"
        self._lock = threading.Lock()
        self._deployments: list[str] = []
        self._read_at = -math.inf
        self._problems: dict[str, tuple[float, Error | None]] = {}

    def _create_table(self) -> None:
        _change(self._client, f"CREATE TABLE IF NOT EXISTS {self._table} (actor_type TEXT PRIMARY KEY)")

    def _read_deployments(self, age_max_s: float) -> list[str]:
        oldest = time.monotonic() - age_max_s
        with self._lock:  # Handlers that wait here share the next query.
            if self._read_at <= oldest:
                started = time.monotonic()
                rows = self._client._look_up(f"SELECT actor_type FROM {self._table} ORDER BY 1")
                self._deployments, self._read_at = [row[0] for row in rows], started
            return self._deployments

    def _check_type(self, name: str) -> Error | None:
        checked_at, problem = self._problems.get(name, (-math.inf, None))
        if (now := time.monotonic()) - checked_at < _DEPLOYMENTS_AGE_MAX_S:
            return problem
        try:
            check_recipient(self._client, name)
            problem = None
        except Error as error:
            logger.warning("cannot reach the type %r, which is deployed on the flock %s: %s", name, self.name, error)
            if isinstance(error, NotFoundError | PermissionDeniedError):
                problem = error
        self._problems[name] = (now, problem)
        return problem

    def host(self, **options: Any) -> Host:
        """Creates the flock if it is missing, and runs its leases. `options` are those of `Client.host`."""
        self._create_table()
        read, check = self._read_deployments, self._check_type

        class Lease(_Lease):
            def deployments(self, age_max_s: float) -> list[str]:
                return read(age_max_s)

            def problem(self, name: str) -> Error | None:
                return check(name)

        return self._client.host(Lease, self.name, **options)

    def join(self, member: str, data: Any = None, *, lease: float = 10, timeout: float | None = None) -> Member:
        """Joins with a lease of `lease` seconds, which a thread renews. `data` is any JSON value of up to 16 KiB.

        If another session holds the name, such as that of a crashed predecessor, it waits for that lease to end.
        Raises ConflictError if the name is still in use after `timeout` seconds, by default the client's.
        """
        return Member(self, member, data, lease, self._client._config.timeout if timeout is None else timeout)

    def members(self) -> dict[str, Any]:
        """Returns the data of each member by its name, from one snapshot."""
        rows = self._client._look_up(self._members)
        return {member: None if data is None else from_json(data) for member, _, data in rows}

    def watch(self) -> Subscription:
        """Subscribes to the rows `(member, session, data)`, where `data` is JSON or None. Renewals are not changes.

        A subscription reports states, so it can skip a short session. `deploy` reports every session.
        """
        return self._client.stream_sql(self._members)


class Member(Resource):
    """A session in a flock, created by `Flock.join`. Closing it leaves the flock."""

    def __init__(self, flock: Flock, name: str, data: Any, lease: float, timeout: float) -> None:
        if not _LEASE_MS_MIN <= lease * 1000 <= _LEASE_MS_MAX:
            raise UsageError(f"lease must be between {_LEASE_MS_MIN / 1000} and {_LEASE_MS_MAX // 1000} s, not {lease}")
        self.name = name
        self.session = str(uuid.uuid4())
        self._actor = flock._client.actor(flock.name, name)
        self._lease_s = lease
        self._ended = threading.Event()
        self._sent_at = self._join(Join(self.session, math.ceil(lease * 1000), data), timeout)
        super().__init__(flock._client)
        threading.Thread(target=self._renew, name="dlog-lease", daemon=True).start()

    def _join(self, message: Join, timeout: float) -> float:
        deadline = _clock() + timeout
        while True:
            sent_at = _clock()
            try:
                self._actor.ask(message)
                return sent_at
            except RejectedError as error:
                if not str(error).startswith(_IN_USE):
                    raise
                if _clock() >= deadline:
                    raise ConflictError(f"cannot join, because the name is {error}") from error
            time.sleep(min(self._lease_s / 10, 1))

    def _renew(self) -> None:
        sent_at = self._sent_at
        while not self._ended.wait(max(0, sent_at + self._lease_s / 3 - _clock())):
            sent_at = _clock()
            try:
                self._actor.ask(Renew(self.session), timeout=self._lease_s / 2)
            except RejectedError, UsageError:
                self._ended.set()
            except Error as error:
                logger.warning("cannot renew the lease of %s: %s", self.name, error)
            else:
                # The host's lease starts after the request was sent, so the member's view of it ends first.
                self._sent_at = sent_at

    @property
    def state(self) -> Literal["held", "uncertain", "lost"]:
        """The lease is "held" while no other session can have the name, and "lost" for good once it has ended.

        It is "uncertain" if no renewal within the last lease was acknowledged: stop any work that needs the lease. It
        becomes "held" again only if the session was never interrupted.
        """
        if self._ended.is_set():
            return "lost"
        return "held" if _clock() < self._sent_at + self._lease_s else "uncertain"

    def wait(self, timeout: float = math.inf) -> Literal["held", "uncertain", "lost"]:
        """Blocks while the lease is held, for at most `timeout` seconds, and returns `state`."""
        deadline = _clock() + timeout
        while (state := self.state) == "held" and (now := _clock()) < deadline:
            self._ended.wait(min(WAKE_INTERVAL_S, deadline - now, self._sent_at + self._lease_s - now))
        return state

    def _release(self) -> None:
        self._ended.set()
        # If the message cannot be sent, or the client is closing, the lease expires instead.
        with contextlib.suppress(UsageError, UnavailableError, OutcomeUnknownError):
            self._actor.tell(Leave(self.session))


def deploy(flock: Flock, actor: type[Actor], name: str, **options: Any) -> Host:
    """Hosts `actor` as the type `name`, and keeps one actor of it for each member, with the member's name as its key.

    The actor receives `Joined` and `Left` exactly once for each session. A member that joined earlier is reported at
    its next renewal. The deployment outlasts the host, until `undeploy`. `options` are those of `Client.host`.
    """
    if actor.on_message is Actor.on_message and not {"Joined", "Left"} <= Behavior(actor)._handlers.keys():
        raise UsageError(f"{actor.__name__} needs handlers for Joined and Left to be deployed")
    flock._create_table()
    with contextlib.ExitStack() as on_failure:
        host = on_failure.enter_context(flock._client.host(actor, name, **options))
        flock._client.table(f"{flock.name}_deployments").put(name, {})
        on_failure.pop_all()
    return host


def undeploy(flock: Flock, name: str) -> None:
    """Ends a deployment, if it exists. Each of its actors receives `Left` at its member's next renewal."""
    flock._client.table(f"{flock.name}_deployments").delete(name)
