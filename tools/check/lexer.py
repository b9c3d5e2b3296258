"""Checks that no further source outside the SQL front end reads SQL as tokens."""

import pathlib
import re

import tree

USERS = "tools/check/lexer_users.txt"
FREE = ("src/sql/frontend/", "src/core/base/sql_")
LEXER = re.compile(r"\bSql(?:Lexer|Reader|Token)\b|\bparser::Tokens\b")


def users(root: pathlib.Path) -> set[str]:
    """Returns paths without their endings, so a header and its source count once."""
    return {
        str(file.with_suffix(""))
        for file in tree.files(root, ".cc", ".h")
        if not str(file).startswith(FREE) and not file.stem.endswith(("_test", "_fuzz", "_bench"))
        if any(LEXER.search(line) for line in tree.lines(root, file))
    }


def check(root: pathlib.Path) -> list[str]:
    lines = (root / USERS).read_text().splitlines() if (root / USERS).exists() else []
    listed, found = {line for line in lines if not line.startswith("#")}, users(root)
    added = [f"{name}: reads SQL as tokens; use the parse tree" for name in sorted(found - listed)]
    return added + [f"{USERS}: remove {name}, which no longer uses the lexer" for name in sorted(listed - found)]
