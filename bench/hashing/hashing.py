"""Minimal perfect hash functions and table files, beside their peers. The sides take turns, with the same keys.

functions: our five builders, CMPH, and the crates ptr_hash and ph. The crates need cargo; without it they are left out.
tables: a table file, LMDB, RocksDB, and a GlobalKTable of Kafka Streams. All files are in the page cache.
A figure is the median of the rounds, with the least and the greatest. A ratio is taken within each round.
"""

import argparse
import collections
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "tests/support"))

from node import BINARY, BUILD, ROOT, Node  # noqa: E402

PROGRAMS = BUILD / "release/bench/hashing"
JARS = ROOT / ".cache/jars/frameworks/*"
# Our builders, and the peers with the same algorithm.
PEERS = {
    "pthash": ["ptr_hash", "ptr_hash-balanced"],
    "bbhash": ["fmph"],
    "recsplit": [],
    "chd": ["cmph-chd"],
    "bdz": ["cmph-bdz"],
}
STORES = {"TableFile": "hashing_table_file", "LMDB": "hashing_lmdb", "RocksDB": "hashing_rocksdb"}
BITS_RATIO_MAX = 1.1
LOOKUP_RATIO_MAX = 1.5
SOONER_MIN = 50


def output(*command) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def spread(values: list[float], digits: int = 1) -> str:
    if not values:
        return "-"
    middle, least, greatest = (f"{pick(values):.{digits}f}" for pick in (statistics.median, min, max))
    return middle if least == greatest else f"{middle} ({least} to {greatest})"


def ratio(above: list[float], below: list[float], is_met=None) -> str:
    """`is_met` tells whether a ratio meets its aim."""
    if not below:
        return "-"
    ratios = [one / other for one, other in zip(above, below, strict=True)]
    verdict = "" if is_met is None else ": met" if is_met(statistics.median(ratios)) else ": MISSED"
    return spread(ratios, 2) + verdict


def print_table(note: str, head: list[str], rows: list[list[str]]) -> None:
    print(f"\n{note}\n")
    for row in (head, ["---", *["---:"] * (len(head) - 1)], *rows):
        print(f"| {' | '.join(row)} |", flush=True)


def new_figures() -> dict[str, dict[str, list[float]]]:
    """By side and by name, a value for each round."""
    return collections.defaultdict(lambda: collections.defaultdict(list))


def build_crates() -> pathlib.Path | None:
    """Builds a copy, since cargo writes its lock file beside the source."""
    copy = shutil.copytree(HERE / "crates", BUILD / "peers/hashing", dirs_exist_ok=True)
    target = pathlib.Path(os.environ.get("CARGO_TARGET_DIR", copy / "target")).resolve()
    # Our own instruction set, and AES for GxHash.
    settings = {"RUSTFLAGS": "-C target-cpu=x86-64-v2 -C target-feature=+aes", "CARGO_TARGET_DIR": str(target)}
    command = ["cargo", "build", "--release", "--quiet"]
    if shutil.which("cargo") and subprocess.run(command, cwd=copy, env=os.environ | settings).returncode == 0:
        return target / "release/hashing_crates"
    print("ptr_hash and fmph are left out: no cargo on PATH could build them. They need Rust 1.100.")
    return None


def measure_functions(keys: pathlib.Path, rounds: int) -> dict:
    crates = build_crates()
    programs = {}
    for builder, peers in PEERS.items():
        programs[builder] = PROGRAMS / "hashing_ours"
        programs |= {peer: PROGRAMS / "hashing_cmph" if peer.startswith("cmph") else crates for peer in peers}
    figures = new_figures()
    for _ in range(rounds):
        for side in filter(programs.get, programs):
            for name, value in json.loads(output(programs[side], side, keys)).items():
                figures[side][name].append(value)
    return figures


def print_functions(figures: dict) -> None:
    times = ("build_ns", "lookup_ns", "hashed_ns")
    print_table(
        "Functions, on one thread. We hash keys with keyed SipHash-1-3, the crates with GxHash, CMPH with Jenkins.\n"
        "ptr_hash has the crate's default parameters, ptr_hash-balanced has ours. RecSplit has no peer here.",
        ["function", "bits a key", "build, ns a key", "look-up, ns", "look-up from a hash, ns"],
        [[side, spread(own["bits"], 2), *(spread(own[name]) for name in times)] for side, own in figures.items()],
    )
    aims = {
        "bits": lambda ratio: ratio <= BITS_RATIO_MAX,
        "build_ns": None,
        "lookup_ns": lambda ratio: ratio <= LOOKUP_RATIO_MAX,
        "hashed_ns": lambda ratio: ratio <= LOOKUP_RATIO_MAX,
    }
    print_table(
        f"Ours divided by the peer. The aim: at most {BITS_RATIO_MAX} for bits, and {LOOKUP_RATIO_MAX} for a look-up.",
        ["functions", "bits", "build", "look-up", "look-up from a hash"],
        [
            [f"{ours} / {peer}", *(ratio(figures[ours][name], figures[peer][name], aim) for name, aim in aims.items())]
            for ours, peers in PEERS.items() for peer in peers if peer in figures
        ],
    )
    print_table(
        "Our builders alone, in ns a key. The builds above also hash the keys and sort the hashes.",
        ["builder", "one thread", f"{os.cpu_count()} threads"],
        [[ours, spread(figures[ours]["builder_ns"]), spread(figures[ours]["all_cores_ns"])] for ours in PEERS],
    )


def first_answer_ms(command: list, key: str) -> float:
    """The time from the start of the program until it has printed the key's value."""
    begin = time.perf_counter()
    with subprocess.Popen([*command, key], stdout=subprocess.PIPE, text=True) as process:
        answer = process.stdout.readline()
        took_s = time.perf_counter() - begin
    assert process.returncode == 0 and answer.startswith(key * 2), f"{command} has answered {answer!r}"
    return took_s * 1000


def build_table(node: Node, file: pathlib.Path) -> tuple[float, int]:
    """Returns the milliseconds and the peak of resident bytes. Linux reports at least this script's own peak."""
    file.unlink(missing_ok=True)
    begin = time.perf_counter()
    command = [BINARY, "table", "build", "users", file, "--bootstrap", node.bootstrap]
    _, status, usage = os.wait4((process := subprocess.Popen(command, stdout=subprocess.DEVNULL)).pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    assert process.returncode == 0, "dlog table build has failed"
    return (time.perf_counter() - begin) * 1000, usage.ru_maxrss * 1024


def bytes_in(path: pathlib.Path) -> int:
    return sum(map(bytes_in, path.iterdir())) if path.is_dir() else path.stat().st_size


def measure_tables(node: Node, keys: pathlib.Path, folder: pathlib.Path, rounds: int) -> dict:
    topic = ["users", "--partitions", "4", "--config", "cleanup.policy=compact"]
    output(BINARY, "topic", "create", *topic, "--bootstrap", node.bootstrap)
    for side, program in STORES.items():
        output(PROGRAMS / program, "load", node.bootstrap if side == "TableFile" else folder / side, keys)
    output("javac", "-cp", JARS, "-d", folder, HERE / "GlobalTable.java")
    options = [f"-Djava.io.tmpdir={folder}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"]
    streams = ["java", *options, "-cp", f"{JARS}:{folder}", "GlobalTable", node.bootstrap, folder / "state"]

    figures, key = new_figures(), "user-0"
    for _ in range(rounds):
        build_ms, resident_bytes = build_table(node, folder / "TableFile")
        figures["build"]["ms"].append(build_ms)
        figures["build"]["resident_mb"].append(resident_bytes / 1e6)
        for side, program in STORES.items():
            figures[side]["mb"].append(bytes_in(folder / side) / 1e6)
            figures[side]["lookup_ns"].append(float(output(PROGRAMS / program, "time", folder / side, keys)))
            figures[side]["first_ms"].append(first_answer_ms([PROGRAMS / program, "get", folder / side], key))
        figures["streams"]["empty_ms"].append(first_answer_ms(streams, key))
        figures["streams"]["kept_ms"].append(first_answer_ms(streams, key))
        shutil.rmtree(folder / "state")
    return figures


def print_tables(figures: dict) -> None:
    build, ours, streams = figures["build"], figures["TableFile"], figures["streams"]
    print_table(
        "Tables with values of 100 bytes. A first answer counts from the start of the process.\n"
        f"dlog table build: {spread(build['ms'], 0)} ms, {spread(build['resident_mb'], 0)} MB resident at its peak.",
        ["store", "MB", "first answer, ms", "look-up, ns", "divided by TableFile's"],
        [
            [side, spread(own["mb"]), spread(own["first_ms"]), spread(own["lookup_ns"]),
             ratio(own["lookup_ns"], ours["lookup_ns"])]
            for side, own in figures.items() if side in STORES
        ],
    )
    built_ms = [sum(pair) for pair in zip(build["ms"], ours["first_ms"], strict=True)]
    starts = {
        "the file is there; the state folder is empty": (ours["first_ms"], streams["empty_ms"]),
        "the file is there; the state is kept": (ours["first_ms"], streams["kept_ms"]),
        "the file is built first; the state folder is empty": (built_ms, streams["empty_ms"]),
    }
    print_table(
        f"The first answer, beside a GlobalKTable over the same topic. The aim: {SOONER_MIN} times sooner.",
        ["start", "TableFile, ms", "GlobalKTable, ms", "times sooner"],
        [
            [start, spread(own), spread(peer, 0), ratio(peer, own, lambda ratio: ratio >= SOONER_MIN)]
            for start, (own, peer) in starts.items()
        ],
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=10_000_000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--only", choices=("functions", "tables"))
    options = parser.parse_args()
    print(f"{options.keys:,} keys, {options.rounds} rounds: the median (the least to the greatest).", flush=True)
    with tempfile.TemporaryDirectory(prefix="bench-hashing-") as name:
        folder = pathlib.Path(name)
        keys = folder / "keys"
        # Other processes shuffle, so that this one stays small: see build_table.
        with keys.open("wb") as file:
            subprocess.run(f"shuf -i 0-{options.keys - 1} | sed s/^/user-/", shell=True, check=True, stdout=file)
        if options.only != "tables":
            print_functions(measure_functions(keys, options.rounds))
        if options.only != "functions":
            with Node(folder / "node") as node:
                print_tables(measure_tables(node, keys, folder, options.rounds))


if __name__ == "__main__":
    main()
