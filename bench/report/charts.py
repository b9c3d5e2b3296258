"""Draws a workload's ratios as an SVG file. The same results give the same bytes."""

import pathlib

import matplotlib
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.ticker import FuncFormatter, NullLocator
from rendering import number

STYLE = {"svg.hashsalt": "dlog", "svg.fonttype": "none", "font.size": 9, "font.family": "sans-serif"}
CASE_BARS = {"warm_cpu_ms": "warm CPU", "cold_cpu_ms": "cold CPU", "memory_mb": "peak memory"}
COLORS = {"warm CPU": "#d55e00", "cold CPU": "#56b4e9", "peak memory": "#009e73", "other": "#999999"}
BAR_HEIGHT = 0.27


def rows_of(size: dict) -> dict[str, dict[str, float]]:
    """Returns the ratios of each row of the chart, by the kind of bar."""
    pairs = {case: {kind: figures[key] for key, kind in CASE_BARS.items()} for case, figures in size["cases"].items()}
    pairs |= {name: {"other": pair} for name, pair in size["totals"].items() if all(pair)}
    return {name: {kind: ours / theirs for kind, (ours, theirs) in bars.items()} for name, bars in pairs.items()}


def draw_panel(axes, rows: dict[str, dict[str, float]], names: list[str], limits: dict[str, float]) -> None:
    for name, bars in rows.items():
        top = names.index(name) - BAR_HEIGHT * (len(bars) - 1) / 2
        for index, (kind, ratio) in enumerate(bars.items()):
            place = top + index * BAR_HEIGHT
            axes.barh(place, ratio - 1, BAR_HEIGHT, left=1, color=COLORS[kind])
            axes.annotate(number(ratio), (ratio, place), (4 if ratio > 1 else -4, 0), textcoords="offset points",
                          ha="left" if ratio > 1 else "right", va="center", fontsize=7)
        if name in limits:
            axes.plot(limits[name], top, "k|", markersize=11, markeredgewidth=1.5)
    axes.axvline(1, color="black", linewidth=0.8)
    axes.set_xscale("log")
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _: number(value)))
    axes.xaxis.set_minor_locator(NullLocator())
    axes.spines[["top", "right"]].set_visible(False)


def draw(result: dict, file: pathlib.Path) -> None:
    panels = list(map(rows_of, result["sizes"]))
    names = list(dict.fromkeys(name for rows in panels for name in rows))
    ratios = [1, *(ratio for rows in panels for bars in rows.values() for ratio in bars.values())]
    limits = {target["figure"]: target["limit"] for target in result["targets"] if not target["reference"]}
    with matplotlib.rc_context(STYLE):
        figure = Figure((9, 1.3 + 0.45 * len(names)), layout="constrained")
        (all_axes,) = figure.subplots(1, len(panels), sharex=True, sharey=True, squeeze=False)
        for axes, size, rows in zip(all_axes, result["sizes"], panels, strict=True):
            draw_panel(axes, rows, names, limits if size is result["sizes"][-1] else {})
            axes.set_title(size["size"].replace("`", ""))
            axes.set_xlabel(f"DLog ÷ {result['peer']}; left of 1 is better")
        axes.set_xlim(min(*ratios, *limits.values(), 1) / 4, max(*ratios, *limits.values(), 1) * 4)
        axes.set_yticks(range(len(names)), [name.replace("`", "") for name in names])
        axes.invert_yaxis()
        legend = [Patch(color=COLORS[kind], label=kind) for kind in CASE_BARS.values()]
        legend += [Line2D([], [], color="black", marker="|", linestyle="", label="target")] if limits else []
        figure.legend(handles=legend, loc="outside lower center", ncols=len(legend), frameon=False)
        figure.savefig(file, metadata={"Date": None, "Creator": None})
