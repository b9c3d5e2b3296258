"""Every deterministic operator, cast, function and aggregate in PostgreSQL's catalog that DLog has too, on both.

Ordinary arguments must give the same value. Exotic ones may get an error from DLog instead, but never another value,
and DLog must reject what PostgreSQL rejects. catalog_accepted.py lists the exceptions.

Select a family with -k. DLOG_ROUTINES is a pattern for the start of the signatures to run, such as "round|::int4".
DLOG_EXAMPLES is the number of lines to report for each name and kind of difference. -s lists what DLog lacks.
"""

import collections
import os
import re

import pytest
from catalog_accepted import ACCEPTED
from catalog_calls import FAMILIES, routines
from catalog_comparison import Comparison, Difference

pytestmark = pytest.mark.full

ROUTINES = os.environ.get("DLOG_ROUTINES", "")
EXAMPLES = int(os.environ.get("DLOG_EXAMPLES", 3))


@pytest.fixture(scope="module")
def comparison(postgres, topics):
    return Comparison(postgres, topics)


def report(differences: list[Difference]) -> list[str]:
    grouped = collections.defaultdict(list)
    for difference in differences:
        grouped[difference.routine.name, difference.kind].append(difference)
    lines = []
    for (name, _), group in sorted(grouped.items()):
        signatures = dict.fromkeys(f"({', '.join(one.routine.types)})" for one in group)
        lines.append(f"{name}: {len(group)} in {' '.join(signatures)}"[:200])
        count = min(EXAMPLES, len(group))
        lines += [f"    {group[i * len(group) // count]}" for i in range(count)]
    return lines


@pytest.mark.parametrize("family", FAMILIES)
def test_results_equal_those_of_postgresql(comparison, family):
    chosen = [one for one in routines(comparison.postgres) if one.family == family and re.match(ROUTINES, str(one))]
    results = {routine: comparison.differences(routine) for routine in chosen}
    missing = [str(routine) for routine, found in results.items() if found is None]
    print(f"{family}: compared {len(chosen) - len(missing)} routines. DLog lacks: {' '.join(missing)}")
    differences = [difference for found in results.values() for difference in found or []]
    lines = report([one for one in differences if not any(entry.covers(one) for entry in ACCEPTED[family])])
    if not ROUTINES:
        assert len(missing) < len(chosen) / 2, "most routines were not compared"
        lines += [f"stale: {entry}" for entry in ACCEPTED[family] if not any(map(entry.covers, differences))]
    if lines:
        pytest.fail("\n".join(lines), pytrace=False)
