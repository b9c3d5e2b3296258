"""The program is linked so that a hole in it is hard to use: read from the binary itself."""

import subprocess

import pytest
from node import BINARY


def read(*words: str) -> str:
    return subprocess.run(["readelf", "-W", *words, str(BINARY)], check=True, capture_output=True, text=True).stdout


@pytest.mark.parametrize(
    ("words", "sign"),
    [
        (["-h"], "Position-Independent Executable"),
        (["-l"], "GNU_RELRO"),
        (["-d"], "BIND_NOW"),
    ],
)
def test_the_program_lies_anywhere_and_its_tables_are_read_only(words, sign):
    assert sign in read(*words)


def test_a_function_notices_that_its_frame_was_overwritten():
    library = BINARY.parent / "src/core/libdlog_tls.a"
    wanted = subprocess.run(["nm", "-u", library], check=True, capture_output=True, text=True).stdout
    assert "__stack_chk_fail" in wanted


def test_nothing_is_run_that_was_written():
    segments = [line.split() for line in read("-l").split("\n") if line.strip().startswith(("LOAD", "GNU_STACK"))]
    flags = ["".join(words[6:-1]) for words in segments]
    assert flags and not any("W" in each and "E" in each for each in flags), flags
