"""Runs the ```console and ```sql blocks of a Markdown page and compares what they print.

In such a block a line that begins with "$ " is a command, the lines after it are its output; "..." in the output
stands for anything, over lines too. The statements of an ```sql block are given to `dlog sql`, and have to succeed.
`dlog` and `kcat` are on the path, and 127.0.0.1:9092 is replaced by the node's address.

A block that follows a line `<!-- not run: REASON -->` is left alone. A block of any kind that follows a line
`<!-- file: NAME -->` is written to that file.
"""

import os
import pathlib
import re
import signal
import subprocess

from waiting import PATIENCE_S

BLOCK = re.compile(
    r"(?:(?P<mark><!-- not run:[^>]*-->\s*)?^```(?P<kind>console|sql)\n|^<!-- file: (?P<file>\S+) -->\n```\w*\n)"
    r"(?P<text>.*?)^```",
    re.MULTILINE | re.DOTALL,
)


def steps(markdown: str) -> list[tuple[str, str]]:
    """(command, expected output) of every block that is to be run. A command goes on after a trailing backslash."""
    found = []
    for block in BLOCK.finditer(markdown):
        if block["mark"]:
            continue
        if block["file"]:
            found.append((f"cat > {block['file']} <<'END OF FILE'\n{block['text']}END OF FILE", ""))
            continue
        if block["kind"] == "sql":
            found.append((f"dlog sql <<'END OF SQL'\n{block['text']}END OF SQL", "..."))
            continue
        for part in re.split(r"^\$ ", block["text"], flags=re.MULTILINE)[1:]:
            lines = part.split("\n")
            end = next(i for i, line in enumerate(lines) if not line.endswith("\\"))
            found.append(("\n".join(lines[: end + 1]), "\n".join(lines[end + 1 :]).strip()))
    return found


def matches(expected: str, printed: str) -> bool:
    pattern = ".*".join(re.escape(part) for part in expected.split("..."))
    return re.fullmatch(pattern, printed.strip(), re.DOTALL) is not None


def run(command: str, folder: pathlib.Path, environment: dict[str, str]) -> str:
    ran = subprocess.run(
        ["bash", "-euo", "pipefail", "-c", command], cwd=folder, env=environment, stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE_S,
    )
    if ran.returncode:
        raise AssertionError(f"`{command}` ended with {ran.returncode}:\n{ran.stdout}")
    return ran.stdout


def run_until(expected: str, command: str, folder: pathlib.Path, environment: dict[str, str]) -> str:
    """Runs an endless command until its output matches, or for PATIENCE_S, and returns the output."""
    printed = ""
    with subprocess.Popen(
        ["timeout", str(PATIENCE_S), "bash", "-c", command], cwd=folder, env=environment, stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True,
    ) as process:
        try:
            while not matches(expected, printed) and (line := process.stdout.readline()):
                printed += line
        finally:
            os.killpg(process.pid, signal.SIGKILL)
    return printed
