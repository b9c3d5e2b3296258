"""The shard as a pure machine: it does no I/O, runs no handler, and takes the time (in milliseconds) as an argument.

Its driver repeats these steps, and calls one method at a time:

1. `receive` mailbox records, report a `scanned` list of due actors, and `load` the rows that are `missing`.
2. Take each `next_job`, run it, and `finish` it. Jobs may also run and finish during the other steps.
3. `prepare` a commit, write it in one transaction, and report it as `committed`.

After any failure the driver discards the machine. Only `FailureHistory` passes to the next one.
"""

import collections
import heapq
import itertools
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from .._encoding import partition_for, to_json
from ._actor import Context, HeaderList, Outcome, Output, Supervision
from ._cell import (
    ENTRY_BYTES_MAX,
    Cell,
    Envelope,
    internal_message,
    is_reply_topic,
    load_cell,
    open_envelope,
    split_address,
)
from ._format import POSITION_HEADER, STATE_BYTES_MAX, is_type_name

WINDOW = 500
CRASH_LOOP_STARTS = 3
_ROUND_BYTES = 4 << 20
_DEAD_LETTER_BYTES = 15 << 20
_SCAN_ROWS = 1000
_SCAN_INTERVAL_MS = 60_000
_SCAN_GAP_MS = 200
_HORIZON_MS = 1000
_RESTART_HOPS_MAX = 999

# See Envelope.owner.
Owner = tuple[str, str]


@dataclass(frozen=True)
class Settings:
    type: str
    shard: int
    shards: int
    host: str
    supervision: Supervision
    initial: str
    actors_max: int
    idle_ms: int


@dataclass
class Progress:
    """A row of TYPE_shards."""

    next_offset: int = 0
    host: str | None = None
    status: str | None = None
    error: str | None = None
    starts: int = 0
    restarts: int = 0
    dead_letters: int = 0
    active: int = 0
    mailbox_id: str | None = None


class Rejection(NamedTuple):
    """The broker has rejected the output of a message so many `times`."""

    times: int
    reason: str
    topics: Collection[str]


@dataclass
class FailureHistory:
    """The conclusions that a host has drawn from failed transactions.

    Attributes:
        isolate_until: Each commit covers one message up to this offset, to find the one that the broker rejects.
        rejections: The messages that become dead letters instead of running again.
        started: The message that this host has marked as running. Its mark does not mean that a host has died.
    """

    isolate_until: int | None = None
    rejections: dict[Owner, Rejection] = field(default_factory=dict)
    started: Owner | None = None


@dataclass(slots=True, eq=False)
class Job:
    """One attempt. It has the arguments of `Behavior.run`."""

    context: Context
    state: str | None
    text: str
    restart: str | None
    deadline: int


class Commit(NamedTuple):
    """One transaction. `rows` maps each key to its expected version and its value."""

    rows: dict[str, tuple[int, bytes | None]]
    outputs: list[tuple[Owner, Output]]
    owners: set[Owner]
    next_offset: int
    progress: bytes


def _bounded(text: str) -> str:
    return text[:1024].encode(errors="replace")[:1024].decode(errors="ignore").replace("\0", " ") or "no reason"


def _text_in(body: Mapping[str, Any], name: str) -> str | None:
    return _bounded(body[name]) if isinstance(body.get(name), str) else None


class Shard:
    """The actors of one mailbox partition.

    Invariant: each message before the position of a commit has had its effect in that or an earlier commit, or is in
    the queue of a committed row, and never both.
    """

    def __init__(self, settings: Settings, progress: Progress, history: FailureHistory, end_offset: int) -> None:
        """`end_offset` is the present end of the mailbox."""
        self.progress = progress
        progress.host, progress.status, progress.error = settings.host, "running", None
        self._settings = settings
        self._policy = settings.supervision
        self._history = history
        self._replies = f"{settings.type}.replies"
        self._inbox: collections.deque[Envelope] = collections.deque()
        self._read_to = progress.next_offset
        self._held: Envelope | None = None  # It is too large for a row, so the position waits for it.
        self._cells: collections.OrderedDict[str, Cell] = collections.OrderedDict()  # Least recently used first.
        self._ready: collections.OrderedDict[str, Cell] = collections.OrderedDict()
        self._alarms: list[tuple[int, str]] = []
        self._jobs: dict[str, Job] = {}
        self._dirty: dict[str, Cell] = {}
        self._outputs: list[tuple[Owner, Output]] = []
        self._owners: set[Owner] = set()
        self._settled: set[Owner] = set()
        self._round_bytes = 0
        self._is_progress_dirty = True
        self._scan_at = self._scanned_at = self._sweep_at = -_SCAN_GAP_MS
        self._due_keys: list[str] = []
        self._has_scanned = False
        # The work that exists at the start may be what ended the earlier hosts, or what the broker has rejected.
        self._probation_end = end_offset if history.isolate_until is None else history.isolate_until
        self._probation_messages = WINDOW
        self._probation_cells: list[tuple[Cell, int]] | None = None
        self._marked: Cell | None = None
        self._prefers_inbox = False

    @property
    def is_crash_looping(self) -> bool:
        """Whether a handler may be ending the process, so that each attempt is committed before it runs."""
        return self.progress.starts >= CRASH_LOOP_STARTS

    @property
    def is_attempting(self) -> bool:
        return self._marked is not None or bool(self._jobs)

    @property
    def _is_serial(self) -> bool:
        return self.progress.starts >= CRASH_LOOP_STARTS or self._history.isolate_until is not None

    @property
    def _position(self) -> int:
        return self._held.offset if self._held else self._inbox[0].offset if self._inbox else self._read_to

    # Inputs

    def capacity(self) -> int:
        """Returns how many more records the shard accepts."""
        if self._inbox and sum(each.size for each in self._inbox) > _ROUND_BYTES:
            return 0
        return max(0, WINDOW - len(self._inbox))

    def receive(self, envelope: Envelope) -> None:
        """Takes the result of `open_record`."""
        if envelope.offset < self._read_to:
            raise AssertionError(f"received offset {envelope.offset} after {self._read_to}")
        self._inbox.append(envelope)
        self._read_to = envelope.offset + 1

    def reached(self, offset: int) -> None:
        """There are only transaction markers and aborted records between the last record and `offset`."""
        self._read_to = max(self._read_to, offset)

    def scan_limit(self, now: int) -> int:
        """Returns how many of the earliest values of actor_due the shard wants, or 0."""
        if now < self._scan_at or 0 <= now - self._scanned_at < _SCAN_GAP_MS or len(self._ready) >= _SCAN_ROWS:
            return 0
        return _SCAN_ROWS + len(self._cells)

    def scanned(self, now: int, rows: list[tuple[str, int]], limit: int) -> None:
        """`rows` are keys and their due times, earliest first."""
        self._has_scanned, self._scanned_at, self._scan_at = True, now, now + _SCAN_INTERVAL_MS
        for key, due in rows:
            if key not in self._cells:
                if due > now + _HORIZON_MS or len(self._due_keys) == _SCAN_ROWS:
                    self._scan_at = min(self._scan_at, due - _HORIZON_MS // 2)
                    return
                self._due_keys.append(key)
        if len(rows) == limit:
            self._scan_at = min(self._scan_at, rows[-1][1])

    def missing(self) -> list[str]:
        keys = {each.key for each in self._inbox if each.key not in self._cells and self._is_local(each)}
        return sorted(keys.union(self._due_keys))

    def load(self, now: int, keys: Iterable[str], rows: Mapping[str, tuple[int, str, str | None]]) -> None:
        """`rows` has the version, the JSON text and the error of each of the `keys` that has a row."""
        self._due_keys = []
        for key in keys:
            cell = self._cells[key] = load_cell(self._settings.type, key, *rows[key]) if key in rows else Cell(key)
            cell.used_at = now
            self._schedule(cell, now)

    def _is_local(self, envelope: Envelope) -> bool:
        return not envelope.fault and partition_for(envelope.key, self._settings.shards) == self._settings.shard

    # Scheduling

    def _schedule(self, cell: Cell, now: int) -> None:
        if cell.key in self._jobs or (due := cell.due(now)) is None:
            return
        if due <= now:
            self._ready[cell.key] = cell
        elif cell.wake_at is None or due < cell.wake_at:
            cell.wake_at = due
            heapq.heappush(self._alarms, (due, cell.key))

    def tick(self, now: int) -> list[Job]:
        """Wakes and evicts actors. Returns the jobs that have timed out, whose outcomes will be ignored."""
        while self._alarms and self._alarms[0][0] <= now:
            due, key = heapq.heappop(self._alarms)
            if (cell := self._cells.get(key)) and cell.wake_at == due:
                cell.wake_at = None
                self._schedule(cell, now)
        expired = [job for job in self._jobs.values() if job.deadline <= now]
        for job in expired:
            self.finish(now, job, Outcome("failed", f"the handler did not return within {self._policy.timeout:g} s"))
        if now >= self._sweep_at or len(self._cells) > self._settings.actors_max:
            self._evict(now)
        return expired

    def wake_at(self) -> int:
        scan_at = max(self._scan_at, self._scanned_at + _SCAN_GAP_MS)
        return min(scan_at, self._alarms[0][0]) if self._alarms else scan_at

    def _evict(self, now: int) -> None:
        self._sweep_at = now + 1000
        needed = {each.key for each in self._inbox}.union(self._dirty, self._jobs, self._ready)
        needed.update(each.key for each in (self._held, self._marked) if each)
        victims: list[Cell] = []
        for cell in self._cells.values():
            is_full = len(self._cells) - len(victims) > self._settings.actors_max
            if not is_full and now - cell.used_at < self._settings.idle_ms:
                break
            if cell.key not in needed:
                victims.append(cell)
        for cell in victims:
            del self._cells[cell.key]
            self._is_progress_dirty = True
            if (due := cell.due(now)) is not None:
                self._scan_at = min(self._scan_at, due - _HORIZON_MS // 2)
        if len(self._alarms) > 2 * len(self._cells):
            self._alarms = sorted((cell.wake_at, key) for key, cell in self._cells.items() if cell.wake_at is not None)

    def has_work(self) -> bool:
        if self._round_bytes > _ROUND_BYTES or (self._is_serial and (self._jobs or self._owners)):
            return False
        return bool(self._marked or self._ready) or self._can_pull()

    def has_uncommitted(self) -> bool:
        return self._is_progress_dirty or bool(self._owners) or self._position != self.progress.next_offset

    def _can_pull(self) -> bool:
        if not self._inbox or self._held:
            return False
        envelope = self._inbox[0]
        if (cell := self._cells.get(envelope.key)) is None:
            return not self._is_local(envelope)
        if envelope.system or envelope.fault or cell.has_room(envelope):
            return True
        return cell.failing_ms >= self._policy.stall * 1000

    def next_job(self, now: int) -> Job | None:
        """Does the work that needs no handler, until it finds a handler to run."""
        while self.has_work():
            if (cell := self._marked) is not None:
                if self._is_progress_dirty:  # The mark is prepared, but not yet committed.
                    return None
                self._marked = None
                return self._start(now, cell)
            # The mailbox and the ready actors take turns, so that neither can starve the other.
            self._prefers_inbox = not (self._ready and self._prefers_inbox)
            if self._prefers_inbox and self._can_pull():
                self._pull(now)
            elif self._ready and (job := self._advance(now, self._ready.popitem(last=False)[1])):
                return job
        return None

    def _touch(self, now: int, cell: Cell, envelope: Envelope) -> None:
        """Even an unchanged row is written, because only its condition shows that SQL has not updated it."""
        self._owners.add(envelope.owner)
        self._dirty[cell.key] = cell
        cell.used_at = now
        self._cells.move_to_end(cell.key)

    def _pull(self, now: int) -> None:
        envelope = self._inbox.popleft()
        self._owners.add(envelope.owner)
        self._probation_messages -= 1
        cell = self._cells.get(envelope.key)
        rejection = self._history.rejections.get(envelope.owner)
        if rejection and (rejection.times > 1 or envelope.fault or envelope.system or cell is None):
            self._dead_letter(envelope, *(envelope.fault or self._error_for(envelope, rejection)), 1)
            if cell and not cell.queue and (cell.attempts or cell.running):
                self._touch(now, cell, envelope)
                self._reset_attempts(now, cell)
        elif envelope.fault:
            self._dead_letter(envelope, *envelope.fault, 0)
        elif cell is None:
            forwarded = Output(self._settings.type, -1, envelope.raw_key, envelope.value, envelope.all_headers())
            self._send(envelope, forwarded)
        elif cell.unreadable:
            self._dead_letter(envelope, "failed", cell.unreadable, 0)
            if all(each.key != cell.key for each in self._inbox):
                del self._cells[cell.key]  # The next message finds out whether the row has been repaired.
        elif not envelope.system and not cell.has_room(envelope):
            self._dead_letter(envelope, "overflow", "the actor keeps failing, and its queue is full", 0)
        else:
            self._touch(now, cell, envelope)
            if envelope.system:
                self._supervise(now, cell, envelope, *envelope.system)
            else:
                cell.queue.append(envelope)
                cell.queue_bytes += envelope.size
                self._held = envelope if envelope.size > ENTRY_BYTES_MAX else None
            self._schedule(cell, now)

    def _advance(self, now: int, cell: Cell) -> Job | None:
        if (due := cell.due(now)) is None or due > now:
            self._schedule(cell, now)
            return None
        self._fire_timer(now, cell)
        envelope = cell.queue[0]
        owner = envelope.owner
        self._touch(now, cell, envelope)
        if rejection := self._history.rejections.get(owner):
            code, text = self._error_for(envelope, rejection)
            if code == "failed" and rejection.times == 1:
                self._restart_failed(cell, envelope, text)
            self._give_up(now, cell, code, text, cell.attempts + 1)
        elif cell.stopped:
            self._give_up(now, cell, "stopped", "the actor's supervisor has given up; restart it", cell.attempts)
        elif cell.running and self._history.started != owner:
            self._fail(now, cell, "the host's process ended while the handler ran")
        elif self.is_crash_looping:
            cell.running, self._marked, self._history.started, self._is_progress_dirty = True, cell, owner, True
        else:
            return self._start(now, cell)
        return None

    def _fire_timer(self, now: int, cell: Cell) -> None:
        """A timer joins the queue only when it runs, so that an earlier message can still cancel it."""
        is_retry = cell.attempts or cell.running
        if not cell.timers or cell.stopped or is_retry or (cell.was_timer and cell.queue):
            cell.was_timer = False
            return
        due, name = min((due, name) for name, (due, _) in cell.timers.items())
        cell.was_timer = due <= now
        if cell.was_timer:
            identity = f"{self._settings.type}/{cell.key}/timer/{name}/{due}"
            cell.queue.appendleft(internal_message(cell.key, identity, cell.timers.pop(name)[1]))
            cell.queue_bytes += cell.queue[0].size

    def _start(self, now: int, cell: Cell) -> Job:
        envelope = cell.queue[0]
        context = Context(self._settings.type, cell.key, envelope.id, envelope.sender, cell.attempts + 1, now)
        job = Job(context, cell.state, envelope.text, cell.restart or None, now + int(self._policy.timeout * 1000))
        self._ready.pop(cell.key, None)
        self._jobs[cell.key] = job
        return job

    # Outcomes

    def finish(self, now: int, job: Job, outcome: Outcome) -> None:
        context = job.context
        if self._jobs.get(context.key) is not job:
            return
        del self._jobs[context.key]
        cell = self._cells[context.key]
        envelope = cell.queue[0]
        self._touch(now, cell, envelope)
        if outcome.code == "ok" and (context._timers or context._children) and not self._adopt(cell, context):
            outcome = Outcome("failed", f"the actor's timers and children exceed {STATE_BYTES_MAX} bytes")
        if outcome.code in ("ok", "rejected"):
            cell.failing_ms = 0
        if outcome.code == "ok":
            cell.state = outcome.state
            self._round_bytes += len(outcome.state or "")
            if cell.restart == job.restart:
                cell.restart = ""
            for output in context._outputs:
                self._send(envelope, output)
            if context._is_deleted:
                self._delete(cell, envelope)
            self._reply(envelope, f'{{"ok":{outcome.text}}}')
            self._complete(now, cell)
        elif outcome.code == "rejected":
            self._reply(envelope, to_json({"error": {"code": "rejected", "message": _bounded(outcome.text)}}))
            self._complete(now, cell)
        elif outcome.code == "failed":
            cell.failing_ms += now - context._now_ms
            self._fail(now, cell, outcome.text)
        else:
            self._give_up(now, cell, outcome.code, outcome.text, cell.attempts + 1)

    def _adopt(self, cell: Cell, context: Context) -> bool:
        timers = {name: timer for name, timer in (cell.timers | context._timers).items() if timer}
        children = list(dict.fromkeys(cell.children + context._children))
        size = sum(len(name) + len(text) + 40 for name, (_, text) in timers.items()) + sum(map(len, children))
        if size <= STATE_BYTES_MAX:
            cell.timers, cell.children = timers, children
        return size <= STATE_BYTES_MAX

    def _delete(self, cell: Cell, envelope: Envelope) -> None:
        if cell.supervisor:
            self._signal(cell, envelope, [cell.supervisor], "$Exited", {})
        cell.state, cell.timers, cell.children, cell.failures = None, {}, [], []
        cell.supervisor, cell.restart, cell.restarts = "", "", 0

    def _complete(self, now: int, cell: Cell) -> None:
        envelope = cell.queue.popleft()
        cell.queue_bytes -= envelope.size
        cell.completed += 1
        if not cell.queue:
            cell.failing_ms = 0
        if self._held is envelope:
            self._held = None
        self._reset_attempts(now, cell)

    def _reset_attempts(self, now: int, cell: Cell) -> None:
        cell.attempts, cell.retry_at, cell.error, cell.running = 0, 0, "", False
        self._schedule(cell, now)

    def _fail(self, now: int, cell: Cell, error: str) -> None:
        cell.attempts, cell.error, cell.running = cell.attempts + 1, _bounded(error), False
        self._restart_failed(cell, cell.queue[0], cell.error)
        if cell.attempts >= self._policy.attempts:
            self._give_up(now, cell, "failed", cell.error, cell.attempts)
            return
        delay = min(self._policy.backoff * 2 ** min(cell.attempts - 1, 40), self._policy.backoff_max)
        cell.retry_at = now + int(delay * 1000)
        cell.failing_ms += cell.retry_at - now
        self._schedule(cell, now)

    def _give_up(self, now: int, cell: Cell, code: str, text: str, attempts: int) -> None:
        self._dead_letter(cell.queue[0], code, text, attempts)
        self._complete(now, cell)

    def _error_for(self, envelope: Envelope, rejection: Rejection) -> tuple[str, str]:
        is_custom = envelope.request and envelope.reply_to not in (None, self._replies)
        is_address = is_custom and (envelope.reply_to in rejection.topics or rejection.times > 1)
        return "bad-reply-address" if is_address else "failed", _bounded(f"the output was rejected: {rejection.reason}")

    def _dead_letter(self, envelope: Envelope, code: str, text: str, attempts: int) -> None:
        if envelope.size + len(envelope.raw_key or b"") > _DEAD_LETTER_BYTES:
            text = f"only offset {envelope.offset} of the mailbox has the message, which is too large to copy: {text}"
            envelope = replace(envelope, raw_key=envelope.key.encode(), value=None, headers=[])
        text, owner = _bounded(text), envelope.owner
        added = {"actor-error-code": code, "actor-error": text, "actor-attempts": str(attempts)}
        headers = [header for header in envelope.all_headers() if header[0] not in added]
        headers += [(name, each.encode()) for name, each in added.items()]
        topic = f"{self._settings.type}.dead"
        self._send(envelope, Output(topic, self._settings.shard, envelope.raw_key, envelope.value, headers))
        self.progress.dead_letters += 1
        if rejection := self._history.rejections.get(owner):
            self._settled.add(owner)
        # After a second rejection, the error reply itself may be at fault.
        if code != "bad-reply-address" and not (rejection and rejection.times > 1):
            self._reply(envelope, to_json({"error": {"code": code, "message": text}}))

    def _reply(self, envelope: Envelope, text: str) -> None:
        if envelope.request:
            topic = envelope.reply_to or self._replies
            shard = self._settings.shard
            headers: HeaderList = [(POSITION_HEADER, b"%d/%d" % (shard, envelope.offset))]
            self._send(envelope, Output(topic, shard, envelope.request.encode(), text.encode(), headers))

    def _send(self, cause: Envelope, output: Output) -> None:
        self._outputs.append((cause.owner, output))
        self._round_bytes += len(output.value or b"") + 100

    # Supervision

    def _signal(self, cell: Cell, cause: Envelope, addresses: Iterable[str], name: str, body: dict[str, Any]) -> None:
        value = to_json({name: body}).encode()
        headers: HeaderList = [("actor-sender", f"{self._settings.type}/{cell.key}".encode())]
        for actor_type, key in map(split_address, addresses):
            self._send(cause, Output(actor_type, -1, key, value, headers, is_message=True))

    def _restart(self, cell: Cell, error: str) -> None:
        cell.restart = error
        cell.restarts += 1
        self.progress.restarts += 1

    def _restart_failed(self, cell: Cell, cause: Envelope, error: str) -> None:
        self._restart(cell, error)
        if cell.supervisor:
            self._signal(cell, cause, [cell.supervisor], "$Failed", {"error": error})

    def _supervise(self, now: int, cell: Cell, envelope: Envelope, name: str, body: dict[str, Any]) -> None:
        sender, error = envelope.sender, _text_in(body, "error") or name
        is_from_above = sender is None or sender == cell.supervisor
        if name == "$Spawn":
            try:
                split_address(sender or "")
            except ValueError:
                self._dead_letter(envelope, "undecodable", "$Spawn needs an address in actor-sender", 0)
                return
            cell.supervisor = cell.supervisor or sender or ""
        elif name == "$Exited":
            cell.children = [child for child in cell.children if child != sender]
        elif name == "$Failed":
            if sender is not None and sender in cell.children and not cell.stopped:
                self._child_failed(now, cell, envelope, sender, error, body.get("escalated") is True)
        elif name == "$Stop":
            if is_from_above and not cell.stopped:
                cell.stopped = True
                self._signal(cell, envelope, cell.children, "$Stop", {"error": error})
        elif name == "$Restart":
            # Actors can spawn each other. The origin ends such a cycle, and the hop count does if that is forged.
            address = f"{self._settings.type}/{cell.key}"
            origin, hops = _text_in(body, "origin"), body.get("hops", 0)
            if type(hops) is not int or not 0 <= hops <= _RESTART_HOPS_MAX:
                self._dead_letter(envelope, "undecodable", f"$Restart needs 0 to {_RESTART_HOPS_MAX} hops", 0)
                return
            if is_from_above and origin != _bounded(address):
                cell.stopped, cell.failures = False, []
                self._restart(cell, error)
                body = {"error": error, "origin": origin or address, "hops": hops + 1}
                self._signal(cell, envelope, cell.children, "$Restart", body)
        else:
            self._dead_letter(envelope, "unknown-message", f"{name!r:.80} is not a system message", 0)
            return
        self._reply(envelope, '{"ok":null}')

    def _child_failed(self, now: int, cell: Cell, cause: Envelope, child: str, error: str, escalated: bool) -> None:
        policy = self._policy
        cell.failures = [*(time for time in cell.failures if now - time < policy.period * 1000), now]
        if len(cell.failures) > policy.intensity:
            error = _bounded(f"more than {policy.intensity} failures in {policy.period:g} s, last of {child}: {error}")
            cell.stopped = True
            self._signal(cell, cause, cell.children, "$Stop", {"error": error})
            if cell.supervisor:
                self._signal(cell, cause, [cell.supervisor], "$Failed", {"error": error, "escalated": True})
            return
        later = cell.children[cell.children.index(child) :]
        affected = {"one_for_one": [child], "one_for_all": cell.children, "rest_for_one": later}[policy.strategy]
        body = {"error": error, "origin": f"{self._settings.type}/{cell.key}"}
        self._signal(cell, cause, [each for each in affected if escalated or each != child], "$Restart", body)

    # Commits

    def _check_probation(self, now: int) -> None:
        """Ends the probation when the actors have completed the work that they had at its end offset."""
        if self._probation_cells is None:
            is_past = self._position >= self._probation_end or self._probation_messages <= 0
            if not (is_past and self._has_scanned and not self._due_keys):
                return
            self._probation_cells = [
                (cell, cell.completed + len(cell.queue) + sum(due <= now for due, _ in cell.timers.values()))
                for cell in self._cells.values()
            ]
        self._probation_cells = [
            (cell, target)
            for cell, target in self._probation_cells
            if cell.completed < target and (cell.queue or cell.key in self._ready) and self._cells.get(cell.key) is cell
        ]
        if not self._probation_cells:
            self._is_progress_dirty |= self.progress.starts > 0
            self.progress.starts, self._history.isolate_until = 0, None

    def release(self) -> None:
        """Abandons the running handlers without counting their attempts. The next commit is the last."""
        for cell in itertools.chain(map(self._cells.__getitem__, self._jobs), filter(None, [self._marked])):
            cell.running = False
            self._dirty[cell.key] = cell
        self._jobs, self._marked = {}, None
        self.progress.status, self._is_progress_dirty = "released", True

    def prepare(self, now: int) -> Commit | None:
        progress = self.progress
        if progress.starts or self._history.isolate_until is not None:
            self._check_probation(now)
        if not self.has_uncommitted():
            return None
        progress.next_offset = self._position
        progress.active = len(self._cells) if progress.status == "running" else 0
        initial = self._settings.initial
        rows = {key: (cell.version, cell.row(initial, now, self._held)) for key, cell in self._dirty.items()}
        commit = Commit(rows, self._outputs, self._owners, progress.next_offset, encode_progress(progress))
        self._dirty, self._outputs, self._owners, self._round_bytes = {}, [], set(), 0
        return commit

    def committed(self, commit: Commit, offsets: Mapping[str, int]) -> None:
        """`offsets` are those of the commit's rows. Call `tick` only before `prepare` or after this."""
        for key, (_, value) in commit.rows.items():
            self._cells[key].version = -1 if value is None else offsets[key]
        # A mark that was set during the transaction is still to be committed.
        self._is_progress_dirty = self._marked is not None and self._marked.key in self._dirty
        for owner in self._settled & commit.owners:
            self._settled.remove(owner)
            self._history.rejections.pop(owner, None)


def open_record(
    settings: Settings,
    offset: int,
    key: bytes | None,
    value: bytes | None,
    headers: HeaderList | None,
    is_usable: Callable[[str, bool], bool] = lambda topic, is_mailbox: True,
) -> Envelope:
    """Validates a mailbox record without a shard, so that the driver need not hold a lock during `is_usable`.

    That function checks a topic that the sender has named, because a rejected transaction delays all actors.
    """
    name = settings.type
    envelope = open_envelope(name, Envelope(f"{name}/{settings.shard}/{offset}", key, value, offset), headers)
    topic = envelope.request and envelope.reply_to
    if topic and topic != f"{name}.replies" and is_reply_topic(name, topic) and not is_usable(topic, False):
        envelope.fault = ("bad-reply-address", f"the topic {topic!r} does not exist, or is forbidden")
    if envelope.system and envelope.system[0] == "$Spawn" and not envelope.fault:
        parent = (envelope.sender or "").partition("/")[0]
        if is_type_name(parent) and not is_usable(parent, True):
            envelope.fault = ("undecodable", f"the sender's actor type {parent!r} does not exist, or is forbidden")
    return envelope


def encode_progress(progress: Progress) -> bytes:
    return to_json({name: value for name, value in vars(progress).items() if value is not None}).encode()


def blame(history: FailureHistory, commit: Commit, reason: str, topics: Collection[str], is_whole_topic: bool) -> bool:
    """Notes that the broker has rejected records in `topics`, which may be empty if it did not name any.

    The broker rejects whole batches, so a message is only blamed if it is the sole candidate, or if `is_whole_topic`
    says that no record can be written to these topics. Returns False if no message can be at fault.
    """
    candidates = {owner for owner, output in commit.outputs if output.topic in topics}
    if not candidates or not set(topics) <= {output.topic for _, output in commit.outputs}:
        candidates, is_whole_topic = commit.owners, False
    if len(candidates) > 1 and not is_whole_topic:
        history.isolate_until = commit.next_offset
        return True
    history.isolate_until = None
    for owner in candidates:
        earlier = history.rejections.get(owner, Rejection(0, reason, ()))
        history.rejections[owner] = Rejection(earlier.times + 1, earlier.reason, topics)
    return any(history.rejections[owner].times <= 2 for owner in candidates)
