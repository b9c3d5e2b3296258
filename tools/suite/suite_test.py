"""The test runner counts what ran, and chooses and records slices."""

import collections
import subprocess

import groups
import history
import programs
import pytest
import suite
from groups import Group, Tier
from outcome import Outcome


@pytest.fixture(autouse=True)
def isolated(tmp_path, monkeypatch):
    monkeypatch.setattr(programs, "LOGS", tmp_path)
    monkeypatch.setattr(programs, "set_up", lambda level: True)
    monkeypatch.setattr(programs, "build", lambda preset, *targets: preset != "broken")
    monkeypatch.setattr(suite, "HISTORY", tmp_path / "full.md")
    monkeypatch.setattr(suite, "GROUPS", {})
    programs.begin_log("test")


def test_doctest_cases_are_counted_by_what_ran_now(tmp_path):
    (tmp_path / "cases.cc").write_text("""
        #define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
        #include <doctest/doctest.h>
        TEST_CASE("depends on a file") { CHECK_FALSE(std::ifstream(std::getenv("FLAG")).good()); }
        TEST_CASE("has no data" * doctest::skip()) {}
        TEST_CASE("needs a server" * doctest::test_suite("full")) { CHECK(false); }
    """)
    subprocess.run(["g++", "cases.cc", "-o", "cases"], cwd=tmp_path, check=True)
    program, flag = tmp_path / "cases", tmp_path / "flag"
    assert programs.doctest(program, FLAG=str(flag)) == Outcome(1, skips=["cases: has no data"])
    flag.touch()
    assert str(programs.doctest(program, FLAG=str(flag))) == "0 passed, 1 failed, 1 skipped"
    assert str(programs.doctest(program, "--source-file=*absent*")) == "0 passed, 1 failed, 0 skipped"


def test_pytest_cases_are_counted_and_the_reason_for_a_skip_is_recorded(tmp_path, monkeypatch):
    monkeypatch.setattr(programs, "ROOT", tmp_path)
    (tmp_path / "tests/cli").mkdir(parents=True)
    (tmp_path / "tests/pytest.ini").touch()
    (tmp_path / "tests/cli/some_test.py").write_text(
        "import os, pytest\n"
        "def test_passes(): pass\n"
        "def test_skips(): pytest.skip('needs root')\n"
        "def test_is_late(): raise TimeoutError('late')\n"
    )
    outcome = programs.pytest("tests/cli")
    assert outcome.failures == ["cli/some_test.py::test_is_late - TimeoutError: late"]
    suite.GROUPS["some"] = Group("", 1, Outcome)
    suite.record("some", "a", outcome, 1)
    assert history.read(suite.HISTORY)["some"].result == "1 passed, 1 failed, 1 skipped; needs root"


def test_pytest_fails_if_it_selects_no_test(tmp_path):
    assert str(programs.pytest(str(tmp_path))) == "0 passed, 1 failed, 0 skipped"


def test_a_skipped_test_fails_only_in_ci(capsys):
    suite.GROUPS["some"] = Group("", 1, lambda: Outcome(2, skips=["no data"]), Tier.DEFAULT)
    for arguments, code in (([], 0), (["--ci"], 1)):
        assert suite.main(arguments) == code
        assert capsys.readouterr().out.endswith("\n2 passed, 0 failed, 1 skipped\n")


@pytest.mark.parametrize("group", [Group("", 1, Outcome), Group("", 1, lambda: Outcome(1), build=("broken",))])
def test_a_group_without_tests_or_without_its_build_fails(group, capsys):
    suite.GROUPS["some"] = group
    assert suite.main(["some"]) == 1
    assert capsys.readouterr().out.endswith("\n0 passed, 1 failed, 0 skipped\n")


def test_a_group_fails_without_running_if_the_disk_is_nearly_full(monkeypatch, capsys):
    monkeypatch.setattr(suite, "TEST_DATA_MB", 1 << 60)
    suite.GROUPS["some"] = Group("", 1, lambda: Outcome(1))
    assert suite.main(["some"]) == 1
    assert "FAILED some did not run: the tests need" in capsys.readouterr().out


def test_a_slice_that_could_not_be_built_keeps_its_row():
    suite.GROUPS["some"] = Group("", 1, lambda: Outcome(1), build=("broken",))
    assert suite.main(["--full"]) == 1
    assert suite.last_runs() == {"some": history.Run()}


def test_the_stalest_slices_that_fit_run_and_are_recorded():
    ran = []
    for name, minutes in {"recent": 1, "old": 1, "long": 15, "never": 15}.items():
        suite.GROUPS[name] = Group("", minutes, lambda name=name: ran.append(name) or Outcome(1))
    years = {"recent": 2003, "old": 2002, "long": 2001}
    history.write(suite.HISTORY, {name: history.Run(f"{year}-01-01 00:00") for name, year in years.items()})
    assert suite.main(["--full", "--minutes", "10"]) == 0
    assert ran == ["never", "old", "recent"]
    assert history.read(suite.HISTORY)["old"].result == "1 passed, 0 failed, 0 skipped"
    assert next(suite.stalest(suite.last_runs(), lambda: 10)) == "long"


def test_a_failed_or_skipped_slice_keeps_the_commit_at_which_it_last_passed():
    suite.GROUPS["tidy"] = Group("", 1, Outcome)
    for commit, outcome in {"a": Outcome(1), "b": Outcome(1, ["finding"]), "c": Outcome(skips=["none"])}.items():
        suite.record("tidy", commit, outcome, 1)
        run = history.read(suite.HISTORY)["tidy"]
        assert (run.commit, run.passed_commit) == (commit, "a")


def test_some_slice_runs_the_long_tests_of_each_directory(monkeypatch):
    calls = []
    monkeypatch.setattr(programs, "pytest", lambda *arguments, **_: calls.append(arguments))
    for name in ("doctest", "doctests", "fuzzers", "check", "seeds"):
        monkeypatch.setattr(programs, name, lambda *_, **__: Outcome())
    for group in groups.GROUPS.values():
        if group.tier == Tier.FULL:
            group.run()
    selected = {programs.ROOT / word for call in calls for word in call if word.startswith("tests/")}
    assert all(path.exists() for path in selected)
    assert [file for file in programs.ROOT.glob("tests/**/*_test.py") if not {file, file.parent} & selected] == []


def test_the_names_of_test_modules_are_unique():
    """pytest imports them into one namespace."""
    names = collections.Counter(file.name for file in programs.ROOT.glob("tests/**/*_test.py"))
    assert [name for name, count in names.items() if count > 1] == []


def test_every_fuzz_target_has_seeds():
    targets = [name.split("_", 1) for name in programs.fuzz_targets()]
    seeds = programs.git("ls-files", "*/testdata/fuzz/*")
    assert [name for directory, name in targets if f"/{directory}/testdata/fuzz/{name}/" not in seeds] == []
    assert len(set(programs.fuzz_targets())) == len(targets)
