"""The theorems in models/ hold, fail when their model is broken, and name a test of the code that exists."""

import pathlib
import re
import shutil
import subprocess

import pytest
from node import ROOT
from waiting import PATIENCE_S

MODELS = ROOT / "models"
# For each model, a plausible bug: the text to find, and its replacement.
BUGS = {
    "duality.v": ("| Choose a b => Offer (dual a) (dual b)", "| Choose a b => Offer (dual b) (dual a)"),
    "stored_step.v": ("| None => handled step rest", "| None => handled 0 rest"),
    "attenuation.v": ("| None => false", "| None => true"),
    "caveat_chain.v": ("Hmac (signature id earlier) caveat", "Hmac (Public id) caveat"),
    "rounds.v": ("snd row ++ own (fst r)", "own (fst r) ++ snd row"),
    "stages.v": ("(c ++ [change a])", "(change a :: c)"),
    "demand.v": ("0 < d ->", "0 <= d ->"),
    "intensity.v": ("stored) < limit", "stored) <= limit"),
    "quorums.v": ("> length all", ">= length all"),
    "one_effect.pml": (":: own == epoch ->", ":: own <= epoch ->"),
    "no_lost_update.pml": (":: expected == version -> is_open", ":: expected <= version -> is_open"),
    "nothing_lost.pml": ("is_counted = starts >= STARTS", "is_counted = false"),
}


def run(directory: pathlib.Path, *command: str) -> str:
    if not shutil.which(command[0]):
        pytest.skip(f"{command[0]} is not installed: run ./dev setup full")
    ran = subprocess.run(command, cwd=directory, capture_output=True, text=True, timeout=PATIENCE_S)
    return ran.stdout + ran.stderr


def holds(name: str, text: str, directory: pathlib.Path) -> bool:
    """Checks the model's theorem. An invalid model, or an incomplete search, fails the test instead."""
    file = directory / name
    if file.suffix == ".pml":
        file.write_text(text)
        output = run(directory, "spin", "-run", "-O0", *(["-a"] if "\nltl " in text else []), name)
        assert "errors: " in output and "depth too small" not in output, output
        return "errors: 0" in output and "Search not completed" not in output
    file.write_text(f"{text}Print Assumptions {file.stem}.\n")
    output = run(directory, "coqc", "-q", name)
    if error := re.search(r"line (\d+), characters \S+\nError", output):
        before = "\n".join(text.splitlines()[: int(error[1])])
        assert before.rfind("Proof.") > before.rfind("Qed.\n"), f"the error is outside a proof: {output}"
        return False
    assert output.strip() == "Closed under the global context", output  # No axiom, and nothing admitted.
    return True


@pytest.mark.full
@pytest.mark.parametrize("name", BUGS)
def test_a_theorem_holds_until_its_model_is_broken(name, tmp_path):
    text = (MODELS / name).read_text()
    assert holds(name, text, tmp_path)
    correct, broken = BUGS[name]
    assert text.count(correct) == 1
    assert not holds(name, text.replace(correct, broken), tmp_path)


def test_each_model_is_listed_and_names_only_tests_that_exist():
    readme = (MODELS / "README.md").read_text()
    files = {file.name for file in MODELS.iterdir() if file.suffix in (".v", ".pml")}
    assert set(re.findall(r"^\| \[(\S+)\]", readme, re.MULTILINE)) == files == BUGS.keys()
    tests = re.findall(r"\| `(\S+)`: `(.+)` \|$", readme, re.MULTILINE)
    assert len(tests) == len(files)
    for file, test in tests:
        assert test in (ROOT / file).read_text()
