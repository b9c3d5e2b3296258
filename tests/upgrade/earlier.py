"""The program of the earliest commit from which a cluster can be upgraded while it runs."""

import os
import pathlib
import shutil
import subprocess

import pytest
from node import ROOT

COMMIT = "26ba4317b499418f53746a072c729c03a7d235a0"
FILES = ["dlog", "libdlog_engine.so", "libduckdb.so"]


def earlier_program() -> pathlib.Path:
    """The one that EARLIER_DLOG names, or else one that is built into the cache, once."""
    if given := os.environ.get("EARLIER_DLOG"):
        return pathlib.Path(given).resolve()
    folder = ROOT / ".cache" / f"dlog-{COMMIT[:7]}"
    if not folder.exists():
        build(folder)
    return folder / "dlog"


def build(folder: pathlib.Path) -> None:
    """By that commit's own ./run, in a tree of its own."""
    tree = folder.with_name(f"{folder.name}-tree")
    shutil.rmtree(tree, ignore_errors=True)
    (tree / "programs").mkdir(parents=True)
    archive = subprocess.run(["git", "archive", COMMIT], cwd=ROOT, capture_output=True)
    if archive.returncode != 0:
        pytest.skip(f"this clone lacks {COMMIT}: fetch all of its history, or set EARLIER_DLOG")
    subprocess.run(["tar", "--extract", "--directory", tree], input=archive.stdout, check=True)
    environment = {name: value for name, value in os.environ.items() if not name.startswith("DLOG_")}
    subprocess.run([tree / "run", "--version"], env=environment, stdin=subprocess.DEVNULL, check=True)
    for name in FILES:
        shutil.copy(tree / "build/release" / name, tree / "programs")
    (tree / "programs").rename(folder)
    shutil.rmtree(tree)
