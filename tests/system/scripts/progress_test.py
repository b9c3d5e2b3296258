"""What the scripts show while they work: tools/progress.sh."""

import os
import pty
import re
import select
import signal
import subprocess
import time

import pytest
from node import ROOT
from waiting import PATIENCE_S

PROGRESS = f"set -euo pipefail; source {ROOT}/tools/progress.sh; "


def bash(script: str, **more) -> subprocess.CompletedProcess:
    command = ["bash", "-c", PROGRESS + script]
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, **more)


def on_a_terminal(script: str, updates: int) -> str:
    """What a terminal gets that the script runs on. Enter is pressed once a line was written `updates` times."""
    ours, its = pty.openpty()
    command = ["bash", "-c", f"{PROGRESS}stty -echo; {script}"]
    process = subprocess.Popen(command, stdin=its, stdout=its, stderr=its, env={**os.environ, "TERM": "xterm"})
    os.close(its)
    shown, deadline = b"", time.monotonic() + PATIENCE_S
    with process, open(ours, "r+b", buffering=0) as terminal:
        while time.monotonic() < deadline and select.select([terminal], [], [], PATIENCE_S)[0]:
            try:
                shown += terminal.read(4096)
            except OSError:  # all of it was read, and nobody is at the other end
                return shown.decode()
            if shown.count(b"\r\x1b[K") >= updates:
                terminal.write(b"\n")
        pytest.fail(f"the script has not ended: {shown!r}")


def test_a_log_file_gets_a_line_for_a_step_and_not_what_it_prints():
    command = ["bash", "-c", PROGRESS + "step fetching sh -c 'echo noise; read line <&3' 3<&0"]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True) as process:
        assert select.select([process.stderr], [], [], PATIENCE_S)[0], "the step shows nothing"
        output, errors = process.communicate("\n", PATIENCE_S)
    assert (process.returncode, output) == (0, "")
    assert re.fullmatch(r"fetching(, \d+ s)?\n", errors)


def test_a_step_that_has_ended_at_once_shows_nothing():
    ran = bash("show_progress fetching /dev/null </dev/null")
    assert (ran.returncode, ran.stdout, ran.stderr) == (0, "", "")


def test_a_terminal_has_one_line_for_a_step_that_is_written_anew():
    shown = on_a_terminal("step fetching sh -c 'echo noise; read line <&3' 3<&0", updates=2)
    assert shown.count("\r\x1b[Kfetching") >= 2 and "noise" not in shown
    assert shown.count("\n") == 1 and shown.endswith("\n")


def test_what_a_failed_step_has_printed_is_shown_in_full():
    ran = bash("step compiling sh -c 'echo \"[1/2] one.cc\"; echo first; echo second >&2; exit 3'")
    errors = re.sub(r"(?m)^compiling.*\n", "", ran.stderr)  # A busy machine adds a line of progress.
    assert (ran.returncode, ran.stdout, errors) == (3, "", "first\nsecond\n")


def test_a_step_does_not_wait_for_a_service_that_it_has_started(tmp_path):
    ran = bash("step installing sh -c 'sleep 50 & echo $! > service'", cwd=tmp_path)
    os.kill(int((tmp_path / "service").read_text()), signal.SIGTERM)  # it is still there
    assert ran.returncode == 0


@pytest.mark.parametrize(
    ("printed", "seconds", "expected"),
    [
        ("", 0, ""),
        ("Get:1 lld-22\n", 75, ", 75 s"),
        ("[0/2] Re-checking globbed directories...\n", 3, ", 3 s"),
        ("[1/835] one.cc\n[2/835] two.cc\n", 5, " 2 of 835"),
        ("[1/835] one.cc\n[200/800] two.cc\na warning\n", 300, " 200 of 800, about 15 minutes left"),
        ("[790/800] two.cc\n", 790, " 790 of 800, about 1 minute left"),
        ("[800/800] dlog\n", 900, " 800 of 800"),
    ],
)
def test_ninja_tells_how_far_a_build_is(tmp_path, printed, seconds, expected):
    (tmp_path / "output").write_text(printed)
    assert bash(f"so_far output {seconds}", cwd=tmp_path).stdout == expected
