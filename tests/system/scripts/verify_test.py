"""examples/verify.py, and the C interface that it calls."""

import os
import pathlib
import subprocess
import sys

import pytest
from node import BUILD
from waiting import PATIENCE_S

ROOT = pathlib.Path(__file__).resolve().parents[3]

DATA = ROOT / "src/core/format/merkle/testdata"
RECEIPT = DATA / "receipt.txt"
FILE = DATA / "notarized.txt"
OTHER_KEY = (DATA / "go_keys.txt").read_text().split("\n")[1]


def verify(*arguments: pathlib.Path | str) -> tuple[int, str]:
    outcome = subprocess.run(
        [sys.executable, ROOT / "examples" / "verify.py", *arguments],
        text=True,
        capture_output=True,
        timeout=PATIENCE_S,
        env={**os.environ, "LD_LIBRARY_PATH": str(BUILD / "release")},
    )
    assert not outcome.stderr
    return outcome.returncode, outcome.stdout


def test_a_receipt_is_checked_from_python():
    code, answer = verify(RECEIPT, FILE)
    assert code == 0
    assert "is in the log example.com/orders/3" in answer
    key = answer.split("signed by ")[1].split()[0]
    assert verify(RECEIPT, FILE, key)[0] == 0


def test_another_file_or_key_is_refused_with_the_reason(tmp_path):
    other = tmp_path / "other.txt"
    other.write_bytes(FILE.read_bytes() + b"\n")
    assert verify(RECEIPT, other) == (3, "the receipt is for another file: the hashes differ\n")
    code, answer = verify(RECEIPT, FILE, OTHER_KEY)
    assert code == 2
    assert "no trusted key matches the log" in answer
    code, answer = verify(FILE, FILE)
    assert code == 1
    assert answer.startswith("a receipt begins with the line")


@pytest.mark.parametrize("language", ["c", "c++"])
def test_the_header_is_plain_c(tmp_path, language):
    source = tmp_path / "program"
    source.write_text('#include <dlog/verify.h>\nint main(void) { return DLOG_PROVEN; }\n')
    subprocess.run(
        ["gcc", "-x", language, "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-fsyntax-only",
         "-I", ROOT / "sdk/cpp/include", source],
        check=True, timeout=PATIENCE_S,
    )
