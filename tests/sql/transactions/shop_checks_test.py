"""Every check of the shop accepts a correct history, and rejects one with its own kind of violation."""

from dataclasses import replace

import pytest
from histories import ABORTED, COMMITTED, LEVELS, READ_COMMITTED, SERIALIZABLE, UNKNOWN, Transaction
from shop.checks import CHECKS
from shop.history import History, Operation, Source, outcome_of_error
from shop.kafka import Record
from shop.workloads.accounts import ACCOUNTS, OPENING_BALANCE, TOTAL, Books, Transfer
from shop.workloads.deliveries import PARCELS, Report
from shop.workloads.jobs import Claim
from shop.workloads.kafka_transaction import OVERTAKING_TRANSFERS
from shop.workloads.leases import Grant
from shop.workloads.migrations import COUPONS, PRICES
from shop.workloads.orders import OrderBook
from shop.workloads.records import ATOMIC, PARTITIONS, PLAIN

FIRST, SECOND, FAILED, IN_DOUBT = (Transfer(number, number, 0, 10) for number in (1, 2, 3, 4))
DELIVERED = Report({1: PARCELS}, {1: PARCELS - 1}, failed={0}, listed={0})
PRODUCED = [Record(PLAIN, 0, offset, number) for offset, number in enumerate((1, 2, 4))]
STORED = [Record(ATOMIC, partition, 0, 5) for partition in PARTITIONS] + PRODUCED


def books(*transfers: Transfer, off_by: int = 0) -> Books:
    balances = dict.fromkeys(range(ACCOUNTS), OPENING_BALANCE)
    balances[0] += off_by
    for transfer in transfers:
        balances[transfer.payer] -= transfer.amount
        balances[transfer.payee] += transfer.amount
    return Books(tuple(balances.items()), frozenset(transfer.id for transfer in transfers))


def write(kind: str, value, outcome: str = COMMITTED, begin: float = 1, **fields) -> Operation:
    return Operation(kind, value, begin, begin + 1, outcome, is_read_committed=True, **fields)


def read(kind: str, value, source: Source = Source.STATEMENT, begin: float = 10) -> Operation:
    return Operation(kind, value, begin, begin + 1, COMMITTED, source=source)


def counters(first: int) -> list[tuple[int, int]]:
    return [(1, first), (2, 0), (3, 0), (4, 0), (5, 0)]


def lists(level: str, *steps: tuple, outcome: str = COMMITTED, begin: float = 1) -> Operation:
    """The step ("x", 1) appends 1 to x, and ("x", [1]) reads x."""
    transaction = Transaction("", 0)
    for key, value in steps:
        transaction.read(key, value) if isinstance(value, list) else transaction.append(key, value)
    return write(f"lists at {level}", transaction, outcome, begin)


def correct_nemesis_operations() -> list[Operation]:
    operations = [
        write("count", 1, node=1), write("count", 2, ABORTED, node=1), write("count", 3, UNKNOWN, node=1),
        read("counters", counters(0), begin=1.5), read("counters", counters(1)), read("counters", counters(3)),
        write("produce", PRODUCED[0]), write("produce", Record(PLAIN, 0, None, 2)),
        write("produce", Record(PLAIN, 0, None, 3), UNKNOWN), write("produce", Record(PLAIN, 0, None, 4), UNKNOWN),
        write("Kafka transaction", 5), write("Kafka transaction", 6, ABORTED), write("Kafka transaction", 7, UNKNOWN),
        write("poll", PRODUCED[:1] * 2), read("torn Kafka transactions", []), read("records", STORED, Source.FINAL),
        write("event", 3), write("event", 6, UNKNOWN), write("event", 9), write("event", 12, UNKNOWN),
        write("event poll", [3, 9, 3, 6]), read("events", [3, 6, 9], Source.FINAL),
        read("lease", Grant(2, until=13)), read("lease", Grant(None, until=13)),
        read("lease", Grant(4, until=15), begin=12.5), read("id", 5), replace(read("id", 4), node=2),
    ]
    for level in LEVELS:
        operations += [
            lists(level, ("x", 1), ("y", 2)), lists(level, ("x", 3), outcome=ABORTED, begin=2),
            lists(level, ("x", 4), ("y", 5), outcome=UNKNOWN, begin=3),
            replace(lists(level, ("x", [1]), ("y", [2]), begin=10), source=Source.FINAL),
        ]
    return operations


def correct_history() -> History:
    """It also has what a check might reject by mistake: unknown outcomes, concurrent reads and old copies."""
    operations = [
        write("transfer", FIRST), write("transfer", SECOND, begin=3), write("transfer", FAILED, ABORTED),
        write("transfer", IN_DOUBT, UNKNOWN), write("order change", [], ABORTED, begin=30, sqlstate="40001"),
        read("books", books(FIRST), begin=3.5), read("books", books(FIRST, SECOND, IN_DOUBT)),
        read("books", books(), Source.TIME_TRAVEL), read("books", books(FIRST), Source.FAILOVER),
        read("order id", 1), read("order id", 2),
        write("job", 1), write("job", 2, UNKNOWN), write("job", 3, UNKNOWN), write("job", 4, ABORTED),
        write("claim", Claim(7, 1)), write("claim", Claim(8, 1), ABORTED), write("claim", Claim(9, 2), UNKNOWN),
        write("claim", Claim(10)), read("jobs", {1: 7, 2: 9}, Source.FINAL),
        write("add column", "a"), write("add column", "b", ABORTED), read("columns", ["a"], Source.FINAL),
        write("replace coupons", 1), write("replace coupons", 2, ABORTED), write("replace coupons", 3, UNKNOWN),
        read("coupons", [1] * COUPONS), read("coupons", [3] * COUPONS),
        write("drop or restore", COUPONS), read("vouchers", COUPONS), read("vouchers", None, begin=30),
        read("stock", ({1}, {1})),
        write("import", 1), write("import", 2, UNKNOWN), write("import", 3, ABORTED),
    ]
    for source in Source:
        operations += [
            read("books", books(FIRST, SECOND), source), read("orders", OrderBook(((1, 1),), ((1, 1, 5),)), source),
            read("sequence position", (1, 2), source), read("branches", {0: 410, 1: 390}, source),
            read("company", [TOTAL], source), read("prices", PRICES, source), read("imports", {"idle"}, source),
            read("deliveries", DELIVERED, source),
        ]
    return History(operations + correct_nemesis_operations(), calm_periods=[(0, 20)])


TORN = books(FIRST, SECOND, off_by=10)
ORPHAN = OrderBook((), ((1, 1, 5),))
COPY_VIOLATIONS = [("books", TORN), ("books", books(SECOND)), ("orders", ORPHAN), ("sequence position", (2, 2))]
PLANTED = {
    "read_committed_has_no_serialization_failures_without_faults": [write("job", 5, ABORTED, sqlstate="40001")],
    "no_statement_fails_with_an_internal_error": [write("job", 5, ABORTED, begin=30, sqlstate="XX000")],
    "a_statement_sees_whole_transfers": [
        read("books", TORN),
        read("books", Books(books(FIRST).balances, books(FIRST, SECOND).ledger)),
        read("books", Books(books().balances[1:], frozenset())),
    ],
    "a_repeatable_read_transaction_sees_whole_transfers": [read("books", TORN, Source.REPEATABLE_READ)],
    "no_acknowledged_transfer_is_lost": [read("books", books(FIRST), Source.FINAL)],
    "no_failed_transfer_is_visible_anywhere": [
        read("books", books(Transfer(99, 1, 2, 3))), *(read("books", books(FAILED), source) for source in Source),
    ],
    "a_read_on_any_node_sees_all_acknowledged_transfers": [read("books", books(FIRST), begin=4.5)],
    "no_balance_is_negative": [read("books", books(off_by=-101))],
    "constraints_hold": [
        read("orders", ORPHAN),
        read("orders", OrderBook(((1, 1), (2, 1)), ())),
        read("orders", OrderBook(((1, 1), (1, 2)), ())),
        read("orders", OrderBook(((1, 1),), ((1, 1, 0),))),
    ],
    "sequence_values_are_unique": [read("order id", 2)],
    "each_job_is_taken_once": [
        write("claim", Claim(11, 1)), read("jobs", {1: None}, Source.FINAL), read("jobs", {1: 7, 2: 8}, Source.FINAL),
    ],
    "the_queue_has_the_acknowledged_jobs_and_no_failed_ones": [write("job", 5), write("job", 1, ABORTED)],
    "a_view_shows_whole_transfers": [read("branches", {0: 410, 1: 400})],
    "refreshed_views_equal_their_queries": [
        read("branches", {0: 400, 1: 400}, Source.FINAL), read("company", [], Source.FINAL),
    ],
    "a_view_over_views_shows_only_states_that_existed": [read("company", [TOTAL + 10]), read("company", [])],
    "an_import_is_all_or_nothing": [
        write("import", 4),
        *(read("deliveries", replace(DELIVERED, parcels={1: PARCELS} | more), source)
          for more in ({2: 1}, {3: PARCELS}) for source in (Source.FINAL, Source.FAILOVER)),
    ],
    "a_view_with_a_state_skips_and_lists_each_failed_record_once": [
        read("deliveries", replace(DELIVERED, weighed={1: PARCELS})),
        *(read("deliveries", replace(DELIVERED, **wrong), source)
          for wrong in ({"weighed": {}}, {"listed": set()}) for source in (Source.FINAL, Source.RESTORE)),
    ],
    "time_travel_shows_only_states_that_existed": [
        read("books", state, Source.TIME_TRAVEL) for state in (TORN, books(SECOND))
    ],
    "a_restore_shows_whole_transactions": [read("books", TORN, Source.RESTORE), read("orders", ORPHAN, Source.RESTORE)],
    "a_restore_to_any_time_shows_a_state_that_existed": [read(*bad, Source.POINT_IN_TIME) for bad in COPY_VIOLATIONS],
    "a_mirror_shows_only_states_that_existed": [read(*bad, Source.MIRROR) for bad in COPY_VIOLATIONS[:3]],
    "a_forced_failover_shows_a_state_that_existed": [read(*bad, Source.FAILOVER) for bad in COPY_VIOLATIONS],
    "renaming_a_column_is_atomic": [read("prices", dict.fromkeys(PRICES))],
    "concurrent_alters_take_effect_exactly_if_they_succeed": [
        write("add column", "c"), write("add column", "a", ABORTED),
    ],
    "replacing_a_table_is_atomic": [
        *(read("coupons", rows) for rows in ([], [0] * COUPONS, [2] * COUPONS, [1, 1, 3, 3])),
        write("coupons", None, ABORTED, sqlstate="42P01"),
    ],
    "every_node_sees_a_drop_and_an_undrop": [read("vouchers", None), read("vouchers", 0, begin=30)],
    "an_open_kafka_transaction_blocks_no_reader_and_hides_no_commit": [
        read("stock", ({2}, {1})), read("stock", ({2}, {2, -1})),
    ],
    "the_open_transaction_of_a_lost_node_is_aborted": [read("imports", {"abandoned"}, Source.FINAL)],
    "a_read_sees_each_acknowledged_update_whole_and_no_failed_one": [
        read("counters", rows) for rows in (counters(0), counters(2), [(1, 3), *counters(1)], counters(1)[1:])
    ],
    "a_produced_record_is_stored_once_at_its_acknowledged_offset": [
        write("produce", Record(PLAIN, 0, None, 8)), write("produce", Record(PLAIN, 0, 7, 4)),
        *(read("records", [*STORED, Record(PLAIN, 0, 3, number)], Source.FINAL) for number in (4, 99)),
    ],
    "an_idempotent_producer_has_no_fatal_error": [write("producer failure", None, UNKNOWN)],
    "a_kafka_transaction_is_all_or_nothing": [
        write("Kafka transaction", 8), write("Kafka transaction", 5, ABORTED), read("torn Kafka transactions", [(5,)]),
        read("records", [*STORED, Record(ATOMIC, 0, 2, 7)], Source.FINAL),
    ],
    "a_partition_keeps_the_order_of_its_producer": [read("records", [*STORED, Record(PLAIN, 0, 3, 3)], Source.FINAL)],
    "a_consumer_group_gets_exactly_the_stored_records": [
        write("poll", PRODUCED[2:]), write("poll", [Record(PLAIN, 0, 1, 3)]),
    ],
    "sql_on_every_node_and_a_consumer_read_the_same_records": [read("records", STORED[1:], Source.FINAL)],
    "splits_and_merges_lose_and_repeat_no_record": [write("event", 15), read("events", [3, 9, 9], Source.FINAL)],
    "a_consumer_group_gets_each_key_in_order_across_splits_and_merges": [write("event", 15), write("event", 6)],
    "a_lease_has_one_holder_and_increasing_tokens": [
        read("lease", Grant(token, until=30), begin=begin) for token, begin in ((5, 13), (4, 20), (3, 20))
    ],
    "ids_are_unique_and_increase_on_each_node": [read("id", 3), replace(read("id", 5), node=2)],
    "no_transaction_shows_an_anomaly_that_its_level_forbids": [
        *(lists(level, ("x", found), begin=20) for level in LEVELS for found in ([], [1, 3])),
        *(lists(level, ("x", []), ("y", [2]), begin=1.5) for level in LEVELS if level != READ_COMMITTED),
    ],
    "the_lists_have_all_or_none_of_a_transactions_appends": [
        replace(lists(SERIALIZABLE, ("x", found), ("y", [2]), begin=20), source=Source.FINAL)
        for found in ([], [1, 1], [1, 3], [1, 4])
    ],
}
PROGRESS = "clients_make_progress_during_and_after_faults"


def test_every_check_accepts_a_correct_history():
    assert [problem for check in CHECKS.values() for problem in check.problems(correct_history())] == []


@pytest.mark.parametrize("name", sorted(CHECKS.keys() - {PROGRESS}))
def test_a_check_finds_each_planted_violation(name):
    for operation in PLANTED[name]:
        history = correct_history()
        history.operations.append(operation)
        assert CHECKS[name].problems(history), operation


@pytest.mark.parametrize(("transfers", "problems"), [(1, 0), (OVERTAKING_TRANSFERS, 1)])
def test_a_timeout_beside_a_kafka_transaction_counts_only_if_others_have_progressed(transfers, problems):
    history = correct_history()
    history.operations += [write("stock", None, ABORTED, 5, sqlstate="57014")]
    history.operations += [write("transfer", FIRST, begin=5)] * transfers
    assert len(CHECKS["an_open_kafka_transaction_blocks_no_reader_and_hides_no_commit"].problems(history)) == problems


def test_a_stall_is_a_violation():
    assert CHECKS[PROGRESS].problems(History(stalls=["after kill of node 1"]))


def test_a_check_does_not_pass_without_reads():
    with pytest.raises(AssertionError, match="the history has no forced failover of books"):
        CHECKS["a_forced_failover_shows_a_state_that_existed"].problems(History())


def test_only_an_unanswered_commit_has_an_unknown_outcome():
    assert [outcome_of_error(code, True) for code in (None, "08007", "40001")] == [UNKNOWN, UNKNOWN, ABORTED]
    assert outcome_of_error(None, is_commit_sent=False) == ABORTED
