"""Tells SQL code from the strings, quoted names and comments in it."""

import re
from collections.abc import Iterator

from .errors import UsageError

_LETTER = r"A-Za-z_\x80-\U0010ffff"
_TOKEN = re.compile(
    rf"""--[^\r\n]* | /\* | [eE]'(?:[^'\\]|\\.|'')*+'? | '(?:[^']|'')*+'? | "(?:[^"]|"")*+"?
    | (\$(?:[{_LETTER}][{_LETTER}0-9]*)?\$) .*? (?:\1|\Z) | [{_LETTER}][{_LETTER}0-9$]* | \s+ | .""",
    re.VERBOSE | re.DOTALL | re.ASCII,
)
_COMMENT_DELIMITER = re.compile(r"/\*|\*/")


def _comment_end(text: str, start: int) -> int:
    depth = 0
    for delimiter in _COMMENT_DELIMITER.finditer(text, start):
        depth += 1 if delimiter[0] == "/*" else -1
        if depth == 0:
            return delimiter.end()
    raise UsageError("the SQL text has an unterminated comment")


def _tokens(text: str) -> Iterator[str]:
    end = 0
    while match := _TOKEN.match(text, end):
        end = _comment_end(text, end) if match[0] == "/*" else match.end()
        yield text[match.start() : end]


def _is_code(token: str) -> bool:
    return not token.isspace() and not token.startswith(("--", "/*"))


def _statements(text: str) -> list[list[str]]:
    statements: list[list[str]] = [[]]
    for token in _tokens(text):
        if token == ";":
            statements.append([])
        else:
            statements[-1].append(token)
    return [tokens for tokens in statements if any(map(_is_code, tokens))]


def statement_words(text: str) -> list[list[str]]:
    """Returns the tokens of each statement, without whitespace and comments."""
    return [list(filter(_is_code, tokens)) for tokens in _statements(text)]


def single_query(text: str, has_parameters: bool) -> str:
    """Returns the query without its semicolon, if it is safe to embed it and to insert quoted parameters."""
    statements = _statements(text)
    if len(statements) != 1:
        raise UsageError(f"expected one query, but found {len(statements)} statements; execute() runs several")
    for token in statements[0] if has_parameters else ():
        # A parameter could end the comment or string, and the rest of it would run as SQL.
        if token != "%" and "%" in token.replace("%%", ""):
            raise UsageError(f"a placeholder cannot be in a comment or in quotes: {token!r}; write a literal % as %%")
    return "".join(statements[0])
