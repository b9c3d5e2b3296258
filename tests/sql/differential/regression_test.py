"""PostgreSQL's regression suite, on DLog and on PostgreSQL. No statement's outcome may become worse than its record,
and each different result must have been reviewed.

PostgreSQL has two databases. The reference runs every statement, and the shadow only those that DLog runs too. If they
disagree on a statement, it is a cascade of an earlier gap, and is not counted.

DLOG_UPDATE_OUTCOMES=1 records the outcomes of each file that passes, or whose text has changed. -s prints the totals,
and each wrong answer.
"""

import collections
import os
import re

import pytest
from answers import QUERY_CANCELED, Answer, Outcome, Server, Statement, empty_database, follow, outcome_of
from regression_reviewed import is_reviewed
from regression_suite import FILES, SUITE, FileRecord, read_file, read_record, write_record

pytestmark = [pytest.mark.full,
              pytest.mark.skipif(not SUITE.exists(), reason="the suite is missing: run ./dev setup full")]  # fmt: skip

UPDATES = "DLOG_UPDATE_OUTCOMES" in os.environ  # Tests run without these variables.
TIMEOUT_S = 20
# These cannot run in the transaction or savepoint of an attempt.
CONTROL = re.compile(r"""(begin | start | commit | end | rollback | abort | savepoint | release | vacuum | discard
                          | (set|prepare)\s+transaction | (create|drop|reindex)\s[\w\s]*\bconcurrently)\b""",
                     re.I | re.X)  # fmt: skip


@pytest.fixture(scope="module")
def servers(postgres, topics):
    addresses = [empty_database(postgres, "reference"), empty_database(postgres, "shadow"), topics.info.dsn]
    opened = [Server(address, TIMEOUT_S, "SET TimeZone = 'America/Los_Angeles'") for address in addresses]
    yield opened
    for server in opened:
        server.close()


@pytest.fixture(scope="module")
def totals():
    counts = collections.Counter()
    yield counts
    cascades = counts.pop(None, 0)
    print(f"\n{cascades} cascades. Of the other {counts.total()} statements:")
    for outcome in Outcome:
        print(f"{counts[outcome]:6} {outcome.name.lower():10} {counts[outcome] / max(counts.total(), 1):.1%}")


def run(servers: list[Server], statement: Statement) -> tuple[Outcome | None, Answer, Answer]:
    """Returns None for a cascade, and the answers of the shadow and DLog."""
    reference, shadow, dlog = servers
    if CONTROL.match(statement.sql):
        whole, wanted, found = (server.run(statement) for server in servers)
        if shadow.link.transaction_status != dlog.link.transaction_status:
            for server in shadow, dlog:
                server.run(Statement("ROLLBACK")) if server.is_connected else server.connect()
    else:
        whole = reference.attempt(statement)
        reference.settle(not whole.sqlstate)
        wanted = shadow.attempt(statement, may_undo=True)
        if wanted.sqlstate not in ("", whole.sqlstate) or wanted.sqlstate == QUERY_CANCELED:
            shadow.settle(False)
            return None, wanted, Answer()
        found = follow(shadow, dlog, statement, wanted)
    outcome = outcome_of(statement.sql, wanted, found)
    is_cascade = outcome != Outcome.INTERNAL and outcome_of("", whole, wanted) != Outcome.AGREES
    return None if is_cascade else outcome, wanted, found


def is_worse(outcome: Outcome | None, recorded: Outcome | None) -> bool:
    """A closed gap can uncover another one, but not a wrong answer. Ties may come in any order."""
    if outcome is None or outcome == Outcome.ORDER:
        return False
    return outcome.is_wrong if recorded is None else outcome.value > recorded.value


@pytest.mark.parametrize("name", FILES)
def test_no_outcome_is_worse_than_its_record(servers, totals, name):
    text_hash, statements = read_file(name)
    record = read_record()
    before, after, worse = record.get(name, FileRecord("")), FileRecord(text_hash), []
    for server in servers:
        server.connect()
    for place, statement in statements.items():
        outcome, wanted, found = run(servers, statement)
        totals[outcome] += 1
        if outcome == Outcome.AGREES:
            continue
        after.outcomes[place] = outcome
        report = (f"{name}.sql:{place} {outcome and outcome.name.lower()}: {statement.sql[:1000]}\n"
                  f"  PostgreSQL: {wanted.summary(found)}\n  DLog:       {found.summary(wanted)}")  # fmt: skip
        if outcome and outcome.is_wrong:
            print(report)
        is_wrong_value = outcome == Outcome.DIFFERENT and not is_reviewed(name, place, statement.sql)
        if before.text_hash == text_hash:
            is_failure = is_wrong_value or is_worse(outcome, before.outcomes.get(place, Outcome.AGREES))
        else:
            is_failure = is_wrong_value and UPDATES
        if is_failure:
            worse.append(report)
    if worse:
        pytest.fail("\n".join(worse), pytrace=False)
    if UPDATES:
        write_record(record | {name: after})
    elif before.text_hash != text_hash:
        pytest.skip(f"{name}.sql is not the recorded version: run this test with DLOG_UPDATE_OUTCOMES=1")
