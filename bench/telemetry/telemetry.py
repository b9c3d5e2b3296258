"""What spans and samples cost in CPU time and disk, and how fast they are found, beside other stores."""

import argparse
import contextlib
import json
import math
import pathlib
import random
import statistics
import sys
import tempfile
import time
import urllib.parse
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "support"))

import samples  # noqa: E402
import spans  # noqa: E402
from stores import DLog, Jaeger, Prometheus, Store, VictoriaMetrics  # noqa: E402

# A little more than a node puts into a column file at once.
SPANS_A_ROUND = 240 * spans.SPANS_A_REQUEST
SAMPLES_A_ROUND = 120 * samples.SERIES
TRACES_ASKED = 200
QUERIES_ASKED = 7


def rounded(value: float) -> str:
    return f"{value:.3g}" if value < 100 else f"{value:,.0f}"


def spread(values: list[float]) -> str:
    median = rounded(statistics.median(values))
    return f"{median} ({rounded(min(values))} to {rounded(max(values))})" if len(values) > 1 else median


def report(title: str, figures: dict[Store, list[dict[str, float]]]) -> None:
    """A line for each store, with the parts of its median, and its ratios to DLog's figures of the same rounds."""
    print(title)
    own = [sum(parts.values()) for parts in next(iter(figures.values()))]
    for store, rounds in figures.items():
        totals = [sum(parts.values()) for parts in rounds]
        ratios = [total / ours for total, ours in zip(totals, own, strict=True)]
        if isinstance(store, DLog):
            medians = {name: statistics.median(parts[name] for parts in rounds) for name in rounds[0] if name}
            remark = ", ".join(f"{name} {rounded(median)}" for name, median in medians.items() if median)
        else:
            remark = f"{spread(ratios)} times DLog's"
        print(f"  {store.name:16}{spread(totals):30}{remark}", flush=True)


def used_since(store: Store, before: dict[str, float], scale: float) -> dict[str, float]:
    return {name: (used - before[name]) * scale for name, used in store.cpu_s().items()}


def write(stores: list[Store], rounds: int, rows: int, make: Callable[[], list[bytes]], send: Callable) -> dict:
    """CPU-µs a row, in each round. A round ends when no store works on it any more."""
    costs = {store: [] for store in stores}
    for done in range(rounds):
        requests = make()
        before = {store: store.cpu_s() for store in stores}
        for store in stores:
            send(store, requests)
        stores[0].await_files((done + 1) * rows)
        for store in stores:
            store.settle()
            costs[store].append(used_since(store, before[store], 1e6 / rows))
    return costs


def read(title: str, stores: list[Store], paths: list[str]) -> dict[Store, list]:
    """Asks the stores in turn, reports the times, and returns the answers. The first time is not counted."""
    connections = {store: store.connect() for store in stores}
    answers, waits, costs = ({store: [] for store in stores} for _ in range(3))
    for path in paths:
        for store in stores:
            before, began = store.cpu_s(), time.perf_counter()
            answer = store.ask(connections[store], path)
            waits[store].append({"": (time.perf_counter() - began) * 1000})
            costs[store].append(used_since(store, before, 1000))
            answers[store].append(json.loads(answer))
    report(f"ms, {title}", {store: waits[store][1:] for store in stores})
    report(f"CPU-ms, {title}", {store: costs[store][1:] for store in stores})
    return answers


def report_disk(title: str, stores: list[Store], rows: int) -> None:
    report(title, {store: [{name: size / rows for name, size in store.disk().items()}] for store in stores})


def compare_spans(stores: list[Store], rounds: int) -> None:
    shop, total = spans.Shop(time.time() - 200 * rounds), rounds * SPANS_A_ROUND
    count = SPANS_A_ROUND // spans.SPANS_A_REQUEST
    costs = write(stores, rounds, SPANS_A_ROUND, lambda: list(shop.requests(count)), Store.send_spans)
    print(f"{total:,} spans in {len(shop.span_ids):,} traces, by OTLP over gRPC")
    report("CPU-µs a span", costs)
    asked = random.sample(list(shop.span_ids), TRACES_ASKED)
    for store, answers in read("a trace by its id", stores, [f"/api/traces/{one}" for one in asked]).items():
        for trace_id, answer in zip(asked, answers, strict=True):
            found = [span["spanID"] for span in answer["data"][0]["spans"]]
            assert sorted(found) == sorted(shop.span_ids[trace_id]), f"{store.name} has other spans in {trace_id}"
    assert stores[0].count_rows() == total
    report_disk("bytes a span", stores, total)


def values_of(answer: dict) -> dict[tuple, float]:
    return {
        (*sorted(series["metric"].items()), time_s): float(value)
        for series in answer["data"]["result"]
        for time_s, value in series.get("values") or [series["value"]]
    }


def compare_samples(stores: list[Store], rounds: int) -> None:
    total = rounds * SAMPLES_A_ROUND
    fleet = samples.Fleet(time.time() - total // samples.SERIES * samples.INTERVAL_MS / 1000 - 1)
    count = SAMPLES_A_ROUND // samples.SAMPLES_A_REQUEST
    costs = write(stores, rounds, SAMPLES_A_ROUND, lambda: list(fleet.requests(count)), Store.send_samples)
    print(f"{total:,} samples in {samples.SERIES:,} series, by remote write 1")
    report("CPU-µs a sample", costs)
    end_s = fleet.now_ms // 1000 + 1
    for title, (query, is_range) in samples.QUERIES.items():
        times = {"start": end_s - 3600, "end": end_s, "step": 60} if is_range else {"time": end_s}
        path = f"/api/v1/query{'_range' if is_range else ''}?{urllib.parse.urlencode({'query': query} | times)}"
        answers = read(title, stores, [path] * QUERIES_ASKED)
        # VictoriaMetrics computes a rate in another way, on purpose.
        ours, theirs, others = (answers[store][-1] for store in stores)
        assert len(others["data"]["result"]) == len(theirs["data"]["result"]) > 0, query
        ours, theirs = values_of(ours), values_of(theirs)
        assert ours.keys() == theirs.keys() and all(math.isclose(ours[at], theirs[at]) for at in theirs), query
    assert stores[0].count_rows() == total
    for store in stores[1:]:
        assert store.count_samples(fleet.names, end_s) == total, f"{store.name} has lost samples"
    report_disk("bytes a sample", stores, total)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--only", choices=["spans", "samples"])
    options = parser.parse_args()
    cases = {
        "spans": (compare_spans, [lambda folder: DLog(folder, "dlog_traces"), Jaeger]),
        "samples": (compare_samples, [lambda folder: DLog(folder, "dlog_metrics"), Prometheus, VictoriaMetrics]),
    }
    for name in [options.only] if options.only else cases:
        compare, starters = cases[name]
        with tempfile.TemporaryDirectory(prefix="dlog-bench-") as folder, contextlib.ExitStack() as servers:
            stores = []
            for number, start in enumerate(starters):
                stores.append(start(pathlib.Path(folder) / str(number)))
                servers.enter_context(stores[-1].server)
            compare(stores, options.rounds)


if __name__ == "__main__":
    main()
