"""Whether a history of transactions is one that its isolation level allows.

Transactions append numbers to lists and read whole lists. Since no number is written twice, a list that was read tells
who wrote before whom (Kingsbury and Alvaro: "Elle", VLDB 2020). From that follow the edges of a graph:

    after        one transaction's writes come before another's, are read by it, or it began when the other had ended
    overwritten  what a transaction read, another changed

Snapshot isolation forbids just the cycles in which no two edges "overwritten" follow each other (Cerone and Gotsman:
"Analysing Snapshot Isolation", JACM 2018). Serializability forbids all cycles. READ COMMITTED forbids those without an
edge "overwritten" (Adya's G1c), and here also a read that misses a commit acknowledged before its transaction began.
"""

import bisect
import collections
import dataclasses
import math
from collections.abc import Iterable

COMMITTED, ABORTED, UNKNOWN = "committed", "aborted", "unknown"
LEVELS = READ_COMMITTED, REPEATABLE_READ, SERIALIZABLE = "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"


@dataclasses.dataclass
class Transaction:
    """`begin` is before its first statement, `end` behind the answer to its COMMIT, on one clock."""

    name: str
    begin: float
    end: float = math.inf
    outcome: str = UNKNOWN
    steps: list[tuple] = dataclasses.field(default_factory=list)

    def append(self, key, number: int) -> None:
        self.steps.append(("append", key, number))

    def read(self, key, numbers: Iterable[int]) -> None:
        self.steps.append(("read", key, tuple(numbers)))

    def appended(self, key) -> list[int]:
        return [step[2] for step in self.steps if step[0] == "append" and step[1] == key]


def problems(history: list[Transaction], level: str = REPEATABLE_READ) -> list[str]:
    """Returns one line for each anomaly that `level` forbids."""
    return History(history, level).problems()


class History:
    def __init__(self, history: list[Transaction], level: str):
        self.level = level
        self.found: list[str] = []
        self.writers = {step[2]: t for t in history for step in t.steps if step[0] == "append"}
        read = {number for t in history for step in t.steps if step[0] == "read" for number in step[2]}
        # Whose outcome is not known has committed if somebody saw it.
        seen = {id(writer) for number, writer in self.writers.items() if number in read}
        self.transactions = [
            t for t in history if t.outcome == COMMITTED or (t.outcome == UNKNOWN and id(t) in seen)
        ]
        self.reads = [(t, key, state) for t in self.transactions for key, state in self.states(t)]
        self.orders: dict = collections.defaultdict(tuple)
        for _, key, state in self.reads:
            self.orders[key] = max(self.orders[key], state, key=len)

    def states(self, t: Transaction) -> list[tuple]:
        """What it found of each list that it read, without what it had appended itself."""
        before: dict = {}
        states = []
        own = collections.defaultdict(list)
        for kind, key, value in t.steps:
            if kind == "append":
                own[key].append(value)
                continue
            rest = value[: len(value) - len(own[key])]
            if list(value[len(rest) :]) != own[key]:
                self.found.append(f"{t.name} read {value} of {key}, where it had appended {own[key]}")
            elif self.level != READ_COMMITTED and before.setdefault(key, rest) != rest:
                self.found.append(f"{t.name} read {key} twice, {before[key]} and then {rest}")
            else:
                states.append((key, rest))
        return list(dict.fromkeys(states))

    def problems(self) -> list[str]:
        for t, key, state in self.reads:
            self.check_read(t, key, state)
        self.check_lost()
        if not self.found:
            self.check_order()
        return self.found

    def check_read(self, t: Transaction, key, state: tuple) -> None:
        if state != self.orders[key][: len(state)]:
            self.found.append(f"{t.name} read {state} of {key}, another one {self.orders[key]}")
        if len(set(state)) < len(state):
            self.found.append(f"{t.name} read a number twice: {state} of {key}")
        for number in state:
            if number not in self.writers or self.writers[number].outcome == ABORTED:
                self.found.append(f"{t.name} read {number} of {key}, which nobody committed")
        if state and state[-1] in self.writers:
            writer = self.writers[state[-1]]
            if writer is not t and writer.appended(key)[-1] != state[-1]:
                self.found.append(f"{t.name} read {state} of {key}, amid what {writer.name} wrote")
        if self.level == READ_COMMITTED:  # At the other levels, a stale read closes a cycle.
            missed = (self.writers[number] for number in self.orders[key][len(state) :] if number in self.writers)
            if stale := [writer.name for writer in missed if writer.end < t.begin]:
                self.found.append(f"{t.name} read {state} of {key}, which is stale since {stale[0]}")

    def check_lost(self) -> None:
        """A number that no read knows has no place in the order."""
        latest: dict = collections.defaultdict(lambda: -math.inf)
        for t, key, _ in self.reads:
            latest[key] = max(latest[key], t.begin)
        for t in self.transactions:
            for kind, key, value in t.steps:
                if kind == "append" and value not in self.orders[key] and latest[key] > t.end:
                    self.found.append(f"{t.name} had appended {value} to {key}, and it was lost")

    def edges(self) -> dict:
        """To whom each leads, and whether by being overwritten. Besides the transactions there are the moments at which
        one of them ended: the way from one to all that began later leads over these."""
        edges = collections.defaultdict(set)

        def add(start, end, is_overwritten=False) -> None:
            if start is not end:
                edges[start].add((end, is_overwritten))

        by_name = {t.name: t for t in self.transactions}
        assert len(by_name) == len(self.transactions), "two transactions have one name"
        for key, order in self.orders.items():
            for before, after in zip(order, order[1:]):
                add(self.writers[before].name, self.writers[after].name)
            for t, _, state in (read for read in self.reads if read[1] == key):
                if state:
                    add(self.writers[state[-1]].name, t.name)
                if len(state) < len(order) and self.writers[order[len(state)]] is not t:
                    add(t.name, self.writers[order[len(state)]].name, True)
        ends = sorted((t.end, t.name) for t in self.transactions if t.end < math.inf)
        for number, (_, name) in enumerate(ends):
            add(name, number)
            if number > 0:
                add(number - 1, number)
        times = [end for end, _ in ends]
        for t in self.transactions:
            ended = bisect.bisect_left(times, t.begin)
            if ended > 0:
                add(ended - 1, t.name)
        return edges

    def check_order(self) -> None:
        """Walks over pairs of a place and whether an edge "overwritten" led there, which limits the next edge."""
        edges = self.edges()

        def next_of(pair):
            may_overwrite = self.level == SERIALIZABLE or (self.level == REPEATABLE_READ and not pair[1])
            return [(end, by) for end, by in edges.get(pair[0], ()) if may_overwrite or not by]

        done, path, on_path = set(), [], {}
        for start in [(t.name, False) for t in self.transactions]:
            stack = [(start, None)]
            while stack:
                pair, rest = stack.pop()
                if rest is None:
                    if pair in done:
                        continue
                    on_path[pair] = len(path)
                    path.append(pair)
                    rest = iter(next_of(pair))
                following = next(rest, None)
                if following is None:
                    done.add(pair)
                    path.pop()
                    del on_path[pair]
                    continue
                stack.append((pair, rest))
                if following in on_path:
                    self.found.append(told(path[on_path[following] :] + [following]))
                    return
                if following not in done:
                    stack.append((following, None))


def told(cycle: list[tuple]) -> str:
    text = str(cycle[0][0])
    for place, is_overwritten in cycle[1:]:
        if isinstance(place, str):
            text += f"{', overwritten by ' if is_overwritten else ', before '}{place}"
    return "the isolation level forbids this cycle: " + text
