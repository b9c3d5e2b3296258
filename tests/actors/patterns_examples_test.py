"""The actor examples print what their comments show, and docs/actor-patterns.md quotes them exactly."""

import functools
import re
import runpy

import dlog
import pytest
from node import ROOT
from waiting import PATIENCE_S

EXAMPLES = sorted((ROOT / "examples/python/actors").glob("*.py"))


@pytest.mark.full
@pytest.mark.parametrize("example", EXAMPLES, ids=lambda path: path.stem)
def test_an_example_prints_what_it_shows_and_can_run_again(node, example, monkeypatch, capsys):
    monkeypatch.setattr(dlog, "connect", functools.partial(dlog.connect, **node.options, timeout=PATIENCE_S))
    for _ in range(2):
        runpy.run_path(str(example))
        assert capsys.readouterr().out == "".join(re.findall("→ (.*\n)", example.read_text()))


def test_the_guide_quotes_the_examples():
    def unindented(text):
        return re.sub(r"(?m)^ +", "", text)

    programs = unindented("".join(example.read_text() for example in EXAMPLES))
    excerpts = re.findall(r"(?s)```python\n(.*?)```", (ROOT / "docs/actor-patterns.md").read_text())
    assert excerpts and [each for each in excerpts if unindented(each) not in programs] == []
