"""The checker of histories finds each planted anomaly, and nothing where all is well."""

import random

from histories import ABORTED, COMMITTED, LEVELS, READ_COMMITTED, SERIALIZABLE, Transaction, problems


def made(*steps, begin: float = 0, end: float = 100, outcome: str = COMMITTED) -> Transaction:
    """Of steps like ("x", 1), which appends 1 to x, and ("x", [1, 2]), which reads x."""
    made.count = getattr(made, "count", 0) + 1
    t = Transaction(f"t{made.count}", begin, end, outcome)
    for key, value in steps:
        t.read(key, value) if isinstance(value, list) else t.append(key, value)
    return t


def only(found: list[str], *words: str) -> None:
    assert found, "nothing was found"
    assert all(word in found[0] for word in words), found


def test_what_snapshots_allow_is_no_problem():
    assert problems([made(("x", 1)), made(("x", [1]), ("x", 2), ("x", [1, 2])), made(("x", [1, 2]))]) == []
    write_skew = [made(("x", []), ("y", []), ("x", 1)), made(("x", []), ("y", []), ("y", 2))]
    assert problems([*write_skew, made(("x", [1]), ("y", [2]), begin=200, end=300)]) == []


def test_a_lost_update_is_found():
    both_read_nothing = [made(("x", []), ("x", 1)), made(("x", []), ("x", 2))]
    only(problems([*both_read_nothing, made(("x", [1, 2]))]), "cycle", "overwritten")


def test_half_of_a_transaction_is_found():
    only(problems([made(("x", 1), ("y", 2)), made(("x", [1]), ("y", [])), made(("y", [2]))]), "cycle")
    only(problems([made(("x", 1), ("x", 2)), made(("x", [1])), made(("x", [1, 2]))]), "amid")


def test_two_readers_who_see_two_writers_in_different_order_are_found():
    writers = [made(("x", 1)), made(("y", 2))]
    readers = [made(("x", [1]), ("y", [])), made(("x", []), ("y", [2]))]
    only(problems([*writers, *readers, made(("x", [1]), ("y", [2]))]), "cycle")


def test_what_was_aborted_or_never_written_is_found():
    only(problems([made(("x", 1), outcome=ABORTED), made(("x", [1]))]), "nobody committed")
    only(problems([made(("x", [7]))]), "nobody committed")


def test_a_read_that_misses_what_was_acknowledged_is_found():
    late = made(("x", []), begin=20, end=30)
    only(problems([made(("x", 1), end=10), late, made(("x", [1]), begin=40, end=50)]), "cycle")
    only(problems([made(("x", 1), end=10), late]), "lost")


def test_a_read_that_changes_within_a_transaction_is_found():
    only(problems([made(("x", 1)), made(("x", []), ("x", [1]))]), "twice")
    only(problems([made(("x", 1), ("x", []))]), "appended")


def test_write_skew_is_found_only_under_serializable():
    skew = [made(("x", []), ("y", 1)), made(("y", []), ("x", 2)), made(("x", [2]), ("y", [1]))]
    assert [level for level in LEVELS if problems(skew, level)] == [SERIALIZABLE]


def test_only_read_committed_allows_a_commit_between_two_reads():
    for reader in made(("x", []), ("y", [2])), made(("x", []), ("x", [1])):
        history = [made(("x", 1), ("y", 2)), reader, made(("x", [1]), ("y", [2]))]
        assert [level for level in LEVELS if not problems(history, level)] == [READ_COMMITTED]


def test_read_committed_forbids_write_cycles_and_stale_reads():
    crossed = [made(("x", 1), ("y", 2)), made(("x", 3), ("y", 4)), made(("x", [1, 3]), ("y", [4, 2]))]
    only(problems(crossed, READ_COMMITTED), "cycle")
    only(problems([made(("x", 1), end=10), made(("x", []), ("x", [1]), begin=20)], READ_COMMITTED), "stale")


class Lists:
    """Of which each change makes a version."""

    def __init__(self):
        self.versions = {key: [(0, ())] for key in "abc"}

    def at(self, key: str, time: int) -> tuple:
        return next(value for since, value in reversed(self.versions[key]) if since <= max(time, 0))

    def has_changed(self, key: str, since: int) -> bool:
        return self.versions[key][-1][0] > since


def run_on_snapshots(seed: int, lag: int = 0) -> tuple[list[Transaction], bool]:
    """Transactions of random length that overlap. Some see the lists as they were `lag` before their begin: the second
    value says whether one that committed read something else for that."""
    rng, lists = random.Random(seed), Lists()
    history, running, clock, number, is_wrong = [], [], 0, 0, False
    while len(history) < 60 or running:
        clock += 1
        if len(history) < 60 and (len(running) < 4 or rng.random() < 0.5):
            history.append(Transaction(f"s{len(history)}", clock))
            running.append((history[-1], clock - (lag if rng.random() < 0.2 else 0), {}))
            continue
        t, snapshot, own = running[rng.randrange(len(running))]
        key = rng.choice("abc")
        if len(t.steps) < 4 and rng.random() < 0.7:
            seen = own.get(key) or lists.at(key, snapshot)
            if rng.random() < 0.5:
                t.read(key, seen)
            else:
                number += 1
                t.append(key, number)
                own[key] = (*seen, number)
            continue
        running = [one for one in running if one[0] is not t]
        t.end = clock
        t.outcome = ABORTED if any(lists.has_changed(key, snapshot) for key in own) else COMMITTED
        if t.outcome == COMMITTED:
            read = {step[1] for step in t.steps if step[0] == "read"} - own.keys()
            is_wrong |= any(lists.at(key, snapshot) != lists.at(key, t.begin) for key in read)
            for key, value in own.items():
                lists.versions[key].append((clock, value))
    end = Transaction("end", clock + 1, clock + 2, COMMITTED)
    for key in "abc":
        end.read(key, lists.at(key, clock))
    return [*history, end], is_wrong


def test_random_histories_on_snapshots_have_no_problem():
    for seed in range(300):
        assert problems(run_on_snapshots(seed)[0]) == [], seed


def test_each_read_of_an_old_snapshot_is_found():
    runs = [run_on_snapshots(seed, lag=20) for seed in range(100)]
    assert sum(is_wrong for _, is_wrong in runs) > 20
    for seed, (history, is_wrong) in enumerate(runs):
        assert bool(problems(history)) == is_wrong, seed
