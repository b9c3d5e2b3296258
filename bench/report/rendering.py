"""Renders docs/reference/benchmarks.md from the result files. The list of workloads adds those without results."""

import dataclasses
import json
import pathlib

from workloads import WORKLOADS

BUSY_CORES = 0.2
COLUMNS = {
    "warm_cpu_ms": "warm CPU, ms", "warm_elapsed_ms": "warm elapsed, ms", "cold_cpu_ms": "cold CPU, ms",
    "cold_elapsed_ms": "cold elapsed, ms", "memory_mb": "peak memory, MB",
}
INTRODUCTION = """# Benchmarks

<!-- Written by ./dev bench report from benchmarks/*.json. Do not edit. -->

This page compares one DLog node with a specialized system for each workload, including the workloads that DLog loses.
Each ratio is DLog's cost divided by the peer's. **Below 1, DLog is better.** Ratios above 1 are bold.
See [the method](#method) for what is counted."""
METHOD = f"""## Method

- **Both systems run in the same run**, on one machine with their clients, and take turns. They have default settings
  and equal durability, except where a workload says otherwise. Their results must be equal, with a relative tolerance
  of 10⁻⁹ for fractions.
- **CPU** is the user and system time of all server processes per operation, including the background work that
  follows it, until the server is idle. It excludes clients, except `dlog`'s import commands. An embedded peer
  (DuckDB, Kùzu, Oxigraph) runs in a Python process, all of which counts.
- **Elapsed** is the time that the client waits. It includes the client's own work, which is most of it for the
  shortest operations.
- **Cold** is the first operation, on a new connection, after a clean restart with the page cache dropped. It is a
  single measurement. The restart is listed separately. DLog starts its SQL engine on first use, which therefore
  counts as part of the cold operation.
- **Warm** is the median of at least three rounds, after a warm-up of at least five operations in which both systems
  may build caches and indexes. The range of the rounds' ratios is in parentheses.
- **Memory** is the highest proportional set size of all server processes, sampled five times a second. It excludes
  the page cache.
- **Disk** is the size of the data directory. For DLog, it includes the log and all files that are derived from it.
- **A busy machine** means that other processes or the hypervisor took more than {BUSY_CORES} cores on average. That
  distorts elapsed times most, and CPU times by up to a third.

To measure again, run `./dev bench report`, or `./dev bench report NAME` for one workload. `--list` shows the
names and durations. The raw results are the JSON files in `docs/reference/benchmarks/`."""


def read_results(directory: pathlib.Path) -> dict[str, dict]:
    return {file.stem: json.loads(file.read_text()) for file in sorted(directory.glob("*.json"))}


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def ratio_text(ratio: float) -> str:
    return f"**{number(ratio)}**" if ratio > 1 else number(ratio)


def table(header: list[str], rows: list[list[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in (header, ["---"] * len(header), *rows))


def pair_text(pair: list) -> str:
    ours, theirs = pair
    return f"{number(ours)} ÷ {number(theirs)} = {ratio_text(ours / theirs)}" if theirs else number(ours)


def target_ratio(target: dict, size: dict) -> float | None:
    figures = size["totals"] | {case: measured["warm_cpu_ms"] for case, measured in size["cases"].items()}
    if target["figure"] not in figures:
        return None
    ours, theirs = figures[target["figure"]]
    return ours / (figures[target["reference"]][0] if target["reference"] else theirs)


def target_row(target: dict, title: str, peer: str, result: dict | None) -> list[str]:
    ratios, verdict, commit = "", "not measured", ""
    if result:
        values = [target_ratio(target, size) for size in result["sizes"]]
        ratios = " and ".join("failed" if value is None else number(value) for value in values)
        is_met = not result["sizes"][-1]["failure"] and values[-1] is not None and values[-1] <= target["limit"]
        verdict = ("met" if is_met else "**missed**") + (", after a failure" if result["sizes"][-1]["failure"] else "")
        commit = f"`{result['commit']}`" + (", busy machine" if result["foreign_cores"] > BUSY_CORES else "")
    link = f"[{title}](#{title.lower().replace(' ', '-')})"
    return [link, target["figure"], target["reference"] or peer, ratios, number(target["limit"]), verdict, commit]


def targets_section(names: list[str], results: dict[str, dict]) -> str:
    rows = []
    for name in names:
        described = results.get(name) or dataclasses.asdict(WORKLOADS[name])
        title, peer = described["title"], described["peer"]
        rows += [target_row(target, title, peer, results.get(name)) for target in described["targets"]]
    header = ["workload", "figure", "compared with", "ratio at both sizes", "target", "result", "commit"]
    lead = "A target is an upper limit for the ratio at the larger size. A figure without a unit is warm CPU time."
    return f"## Targets\n\n{lead}\n\n{table(header, rows)}"


def conditions(name: str, result: dict) -> str:
    load = "**The machine was busy**" if result["foreign_cores"] > BUSY_CORES else "The machine was otherwise idle"
    text = (f"`./dev bench report {name}` measured commit `{result['commit']}` beside {result['peer']} "
            f"{result['peer_version']} on {result['date']}, on {result['machine']}. "
            f"{load}: other work took {result['foreign_cores']} cores.")
    if not result["page_cache_dropped"]:
        text += " **The page cache was not dropped** for cold figures: only the servers' data files were evicted."
    return text


def size_section(size: dict, peer: str) -> list[str]:
    parts = [f"**At {size['size']}**, as DLog ÷ {peer}:"]
    if size["failure"]:
        parts.append(f"**DLog failed**, so later figures are missing: `{size['failure'].replace('`', '')}`")
    rows = []
    for case, figures in size["cases"].items():
        rows.append([case, *(pair_text(figures[column]) for column in COLUMNS)])
        rows[-1][1] += f" ({' to '.join(map(number, figures['warm_ratio_range']))})"
    if rows:
        parts.append(table(["operation", *COLUMNS.values()], rows))
    if size["totals"]:
        parts.append(table(["resource", "usage"], [[name, pair_text(pair)] for name, pair in size["totals"].items()]))
    return parts


def workload_section(name: str, result: dict | None) -> list[str]:
    if not result:
        return [f"## {WORKLOADS[name].title}",
                f"Not measured. `./dev bench report {name}` compares DLog with {WORKLOADS[name].peer}."]
    chart = f"![{result['title']}: DLog's cost relative to {result['peer']}](benchmarks/{name}.svg)"
    parts = [f"## {result['title']}", result["description"], conditions(name, result), chart]
    return parts + [part for size in result["sizes"] for part in size_section(size, result["peer"])]


def page(results: dict[str, dict]) -> str:
    names = list(dict.fromkeys([*WORKLOADS, *results]))
    sections = [part for name in names for part in workload_section(name, results.get(name))]
    return "\n\n".join([INTRODUCTION, targets_section(names, results), *sections, METHOD]) + "\n"
