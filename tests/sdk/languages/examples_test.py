"""The Python examples print what their comments show. go_test.py and java_test.py run the quick starts."""

import doctest
import functools
import re
import runpy
import sys

import dlog
import pytest
from dlog.testing import Node
from node import BINARY, ROOT
from waiting import PATIENCE_S, eventually

EXAMPLES = sorted((ROOT / "examples/python").glob("*.py"))


@pytest.fixture(scope="module")
def observed():
    with Node({"observe": True, "observe.verification": True}, program=BINARY, timeout=PATIENCE_S) as node:
        yield node


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda path: path.stem)
def test_an_example_prints_what_it_shows_and_can_run_again(observed, example, monkeypatch, capsys):
    if example.stem == "observability":
        with observed.connect(timeout=PATIENCE_S) as client:
            eventually(lambda: client.admin.offsets("dlog_traces")[0], ignoring=dlog.NotFoundError)
    monkeypatch.setattr(dlog, "connect", functools.partial(dlog.connect, **observed.options, timeout=PATIENCE_S))
    runpy.run_path(str(example))
    shown = "".join(re.findall("→ (.*\n)", example.read_text()))
    printed = capsys.readouterr().out
    assert shown and doctest.OutputChecker().check_output(shown, printed, doctest.ELLIPSIS), printed
    runpy.run_path(str(example))


def test_the_readme_lists_each_example():
    listed = re.findall(r"\]\(python/(\w+\.py)\)", (ROOT / "examples/README.md").read_text())
    assert len(listed) == 7 and sorted(listed) == [example.name for example in EXAMPLES]


@pytest.mark.parametrize("command", ["check", "format --check"])
def test_ruff_is_clean(run, command):
    settings = ["--no-cache", "--config", ROOT / "sdk/python/pyproject.toml"]
    run(sys.executable, "-m", "ruff", *command.split(), *settings, "examples/python", cwd=ROOT)
