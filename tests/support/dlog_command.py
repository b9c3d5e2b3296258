"""Runs commands of the dlog program."""

import re
import subprocess
from collections.abc import Callable

from node import BINARY
from waiting import PATIENCE_S


def dlog_at(address: str | None, *words: object, text: str = "", code: int = 0) -> str:
    """Checks the exit code. Returns the standard output, and the standard error too if the command has to fail."""
    command = [BINARY, *map(str, words), *(("--bootstrap", address) if address else ())]
    ran = subprocess.run(command, input=text, capture_output=True, text=True, timeout=PATIENCE_S)
    assert ran.returncode == code, ran
    return ran.stdout + (ran.stderr if code else "")


def dlog(node, *words: object, text: str = "", code: int = 0) -> str:
    """Like `dlog_at`, on the Kafka port of `node`."""
    return dlog_at(node.bootstrap, *words, text=text, code=code)


def plant(run: Callable[..., str], topic: str, *settings: str, author: str = "") -> None:
    """Creates a topic whose definition SQL has not checked, as a restore does. `run` runs dlog as a super user."""
    run("topic", "create", topic, *(f"--config={setting}" for setting in ("mirror.source=test", *settings)))
    if author and (hashes := re.search(r"sql\.authors\D+([\d,]+)", run("topic", "describe", topic))):
        run("topic", "alter", topic, f"--config=sql.authors={hashes[1]} User:{author}")
    run("topic", "alter", topic, "--delete-config", "mirror.source")
