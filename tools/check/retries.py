"""Checks that no C++ source has a backoff of its own beside base/backoff.h."""

import pathlib
import re

import tree

EXEMPT = {
    "src/core/base/backoff.h",
    "src/sql/node/runner/table_refresher.cc",  # a polling interval that grows while a table is idle
}
PAUSE = r"[\w.>-]*(?:pause|backoff|delay)\w*"
OWN_BACKOFF = re.compile(
    rf"\b(?:class|struct) \w*Backoff\b|(?:^|[ (])({PAUSE}) (?:\*= 2\b|= .*(?:\1 \* 2\b|\b2 \* \1|\1 \+ \1))"
)


def check(root: pathlib.Path) -> list[str]:
    return [
        f"{file}:{number}: a hand-written backoff; use base/backoff.h"
        for file in tree.files(root, ".cc", ".h")
        if str(file) not in EXEMPT
        for number, line in enumerate(tree.lines(root, file), 1)
        if any(word in line for word in ("pause", "ackoff", "delay")) and OWN_BACKOFF.search(line)
    ]
