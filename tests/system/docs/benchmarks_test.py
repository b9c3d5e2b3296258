"""docs/reference/benchmarks.md is rendered from the committed results, and reports losses, failures and conditions."""

import sys

import pytest
from node import ROOT

sys.path.append(str(ROOT / "bench/report"))

import measuring  # noqa: E402
import rendering  # noqa: E402


def size(label: str, **warm_cpu_ms: list[float]) -> dict:
    others = dict.fromkeys([*rendering.COLUMNS, "warm_ratio_range"], [1, 2])
    cases = {case: others | {"warm_cpu_ms": pair} for case, pair in warm_cpu_ms.items()}
    return {"size": label, "failure": None, "totals": {"disk, MB": [30, 10]}, "cases": cases}


@pytest.fixture
def result() -> dict:
    targets = [("get", 1.5, None), ("scan", 4, None), ("scan", 1.8, "get"), ("disk, MB", 1, None)]
    return {
        "title": "Rows", "description": "One client.", "peer": "PostgreSQL", "peer_version": "15.1",
        "date": "2026-01-02", "commit": "0123abcd", "machine": "2 cores", "foreign_cores": 0.01,
        "page_cache_dropped": True,
        "targets": [dict(zip(("figure", "limit", "reference"), target)) for target in targets],
        "sizes": [size("10 rows", get=[4, 1], scan=[2, 8]), size("100 rows", get=[3, 2], scan=[6, 12])],
    }


def test_the_page_and_its_charts_match_the_committed_results():
    directory = ROOT / "docs/reference/benchmarks"
    results = rendering.read_results(directory)
    page = (ROOT / "docs/reference/benchmarks.md").read_text()
    assert page == rendering.page(results), "run ./dev bench report --render"
    assert {file.stem for file in directory.glob("*.svg")} == set(results)


def test_a_target_is_judged_at_the_larger_size_against_its_reference(result):
    page = rendering.page({"keys": result})
    assert "| get | PostgreSQL | 4 and 1.5 | 1.5 | met | `0123abcd` |" in page
    assert "| scan | PostgreSQL | 0.25 and 0.5 | 4 | met |" in page
    assert "| scan | get | 0.5 and 2 | 1.8 | **missed** |" in page
    assert "| disk, MB | PostgreSQL | 3 and 3 | 1 | **missed** |" in page
    assert "| get | 3 ÷ 2 = **1.5** (1 to 2) | 1 ÷ 2 = 0.5 |" in page


def test_a_workload_without_results_is_listed_and_results_outlive_their_workload(result):
    page = rendering.page({"removed": result})
    assert "Not measured. `./dev bench report keys`" in page
    assert "| get by key | PostgreSQL |  | 1.5 | not measured |" in page
    assert "](benchmarks/removed.svg)" in page


def test_a_failure_misses_the_targets(result):
    result["sizes"][1] |= {"failure": "out of memory", "cases": {}}
    page = rendering.page({"keys": result})
    assert "| get | PostgreSQL | 4 and failed | 1.5 | **missed**" in page
    assert "`out of memory`" in page


def test_a_busy_machine_and_a_warm_page_cache_are_reported(result):
    warnings = ["**The machine was busy**", "`0123abcd`, busy machine", "**The page cache was not dropped**"]
    assert not any(warning in rendering.page({"keys": result}) for warning in warnings)
    page = rendering.page({"keys": result | {"foreign_cores": 0.9, "page_cache_dropped": False}})
    assert all(warning in page for warning in warnings)


def test_results_may_differ_only_in_type_and_in_the_rounding_of_fractions():
    assert measuring.is_equal([(1, 0.1 + 0.2, None, "a.b")], [["1", "0.30", "", "a.b"]])
    for ours, theirs in [([1], [1, 1]), (10**12, 10**12 + 1), (0.3, 0.30001), ("a.b", "a.c"), (None, 0)]:
        assert not measuring.is_equal(ours, theirs)
