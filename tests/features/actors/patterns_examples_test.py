"""The actor examples print what their comments show, and docs/guides/sql/actor-patterns.md quotes them exactly."""

import doctest
import functools
import re
import runpy
import subprocess

import cpp_client_test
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


@pytest.mark.full
@pytest.mark.parametrize("example", sorted((ROOT / "examples/cpp/actors").glob("*.cc")), ids=lambda path: path.stem)
def test_a_cpp_example_prints_what_it_shows_and_can_run_again(node, prefix, example):
    command = [cpp_client_test.build(example.parent, prefix) / example.stem, node.address]
    shown = "".join(re.findall("→ (.*\n)", example.read_text()))
    for _ in range(2):
        ran = subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=PATIENCE_S, check=True)
        assert doctest.OutputChecker().check_output(shown, ran.stdout, doctest.ELLIPSIS), ran.stdout


@pytest.mark.parametrize(("language", "files"), [("python", "python/actors/*.py"), ("cpp", "cpp/actors/*.cc")])
def test_the_guide_quotes_the_examples(language, files):
    def unindented(text):
        return re.sub(r"(?m)^ +", "", text)

    programs = unindented("".join(example.read_text() for example in (ROOT / "examples").glob(files)))
    excerpts = re.findall(f"(?s)```{language}\n(.*?)```", (ROOT / "docs/guides/sql/actor-patterns.md").read_text())
    assert excerpts and [each for each in excerpts if unindented(each) not in programs] == []
