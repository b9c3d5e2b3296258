"""The build budget, on a build and a repository that the tests make."""

import collections
import subprocess

import budget
import pytest

NINJA = """
rule assemble
  command = as -o $out $in
build CMakeFiles/small.dir/small.o: assemble small.s
build CMakeFiles/large.dir/large.o: assemble large.s
rule link
  command = cat $in > $out
build first: link CMakeFiles/small.dir/small.o
build second: link CMakeFiles/small.dir/small.o CMakeFiles/large.dir/large.o
"""


def test_only_the_machine_code_of_the_targets_counts_and_only_once(tmp_path):
    (tmp_path / "build.ninja").write_text(NINJA)
    (tmp_path / "small.s").write_text('.text\n.zero 100\n.section .text.f,"ax"\n.zero 20\n.section .rodata\n.zero 7\n')
    (tmp_path / "large.s").write_text(".text\n.zero 5000\n.data\n.zero 9\n")
    subprocess.run(["ninja", "-C", tmp_path], check=True, capture_output=True)
    assert budget.code_bytes(tmp_path, ["first"]) == {"small": 120}
    assert budget.code_bytes(tmp_path, ["first", "second"]) == {"small": 120, "large": 5000}


@pytest.mark.parametrize(("kib", "words"), [(1001, "over its budget"), (1000, ""), (971, ""), (970, "limit to 984")])
def test_the_code_must_be_just_below_its_limit(kib, words):
    problems = budget.check_size("node", budget.Stage(1000, []), collections.Counter(module=kib * 1024))
    assert [words in problem for problem in problems] == [True] * bool(words)


@pytest.mark.parametrize(("limit", "other_files", "message", "words"), [
    (11, [], ["raise", "A new protocol."], ""),
    (9, ["code.cc"], ["remove code"], ""),
    (11, [], [], "not committed"),
    (11, [], ["raise"], "without a reason"),
    (11, ["code.cc"], ["add code", "A new protocol."], "changes other files"),
])
def test_raising_a_limit_takes_a_commit_of_its_own_with_a_reason(tmp_path, limit, other_files, message, words):
    def commit(*paragraphs: str) -> None:
        git = ["git", "-C", tmp_path, "-c", "user.name=Ann", "-c", "user.email=ann@example.com"]
        for command in ["init"], ["add", "."], ["commit", "-m", "\n\n".join(paragraphs)]:
            subprocess.run([*git, *command], check=True, capture_output=True)

    limits = tmp_path / "tools/limits.txt"
    limits.parent.mkdir()
    limits.write_text("node 10 dlog\n")
    assert budget.check_history(limits) == []
    commit("begin")
    limits.write_text(f"node {limit} dlog\n")
    for name in other_files:
        (tmp_path / name).touch()
    if message:
        commit(*message)
        (tmp_path / "later").touch()
        commit("a later change")
    assert [words in problem for problem in budget.check_history(limits)] == [True] * bool(words)
