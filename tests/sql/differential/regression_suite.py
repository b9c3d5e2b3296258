"""Reads the statements of PostgreSQL's regression suite, and the record of their outcomes.

EXPLAIN, roles, psql's commands, C functions and server-side files are left out.
"""

import collections
import dataclasses
import hashlib
import re
import textwrap
from collections.abc import Iterator
from pathlib import Path

from answers import Outcome, Statement
from node import ROOT

SUITE = ROOT / ".cache/postgres-suite"
RECORD = Path(__file__).with_name("regression_outcomes.txt")
# In the order of execution. A file can use the objects of earlier ones.
FILES = """test_setup boolean char varchar text int2 int4 int8 float8 numeric uuid enum strings date time timestamp
timestamptz interval horology regex expressions insert insert_conflict create_view create_function_sql constraints
triggers select select_into select_distinct select_distinct_on select_implicit select_having subselect union case join
aggregates transactions arrays update delete groupingsets identity generated merge tsrf foreign_key window json jsonb
limit plpgsql copy2 domain prepare truncate alter_table sequence rowtypes returning with fast_default""".split()
# The suite creates these in create_index.sql. Without them, PostgreSQL takes minutes for some joins.
INDEXES = [f"CREATE INDEX ON {table} ({column});" for table in ("onek", "tenk1", "tenk2")
           for column in ("unique1", "unique2", "hundred", "thousand")]  # fmt: skip

TOKEN = re.compile(r"""--[^\n]* | /\*.*?\*/ | \\; | \\[^\n]* | [eE]'(?:[^'\\]|\\.|'')*' | '[^']*' | "[^"]*"
                       | (\$(?:[^\W\d]\w*)?\$).*?\1 | \w[\w$]* | \s+ | .""", re.X | re.S)  # fmt: skip
# Roles belong to the whole server, whose databases would share them.
LEFT_OUT = re.compile(r"""(explain | load | alter\s+system | create\s+(subscription|tablespace) | grant | revoke
                           | (create|drop|alter|set|reset)\s+(role | user | session\s+(authorization|role)
                                                              | default\s+privileges | owned)
                           | alter\b.*\bowner\s+to)\b
                          | copy\b.*\b(from|to)\s+(program\b|') | .*[\s(]:'\w+'""", re.I | re.S | re.X)  # fmt: skip
# The results of these depend on the order of tied rows, which varies between runs of a parallel UNION ALL.
TIES = re.compile(r"last_value\(y\) over w.*union all select null, 42", re.S)


def split(text: str) -> Iterator[tuple[int, Statement]]:
    """Splits a script as psql does. Yields each statement with its first line."""
    position, line, depth, tokens, data_file, is_atomic = 0, 1, 0, [], None, False
    while position < len(text):
        start, token = position, TOKEN.match(text, position)[0]
        position += len(token)
        if token.startswith(("--", "/*")):
            token = " "
        if found := re.match(r"\\set filename :abs_srcdir '/(.*)'", token):
            data_file = SUITE / found[1]
        if token.lower() in ("atomic", "end"):
            is_atomic = token.lower() == "atomic"
        if (token == ";" and depth <= 0 and not is_atomic) or re.match(r"\\(;|g(set|exec|x)?\b)", token):
            sql, tokens, depth, data = "".join(tokens).strip(), [], 0, b""
            if re.match(r"copy\b.*\bfrom\s+stdin", sql, re.I | re.S):
                data, position = inline_data(text, position)
            elif data_file and re.match(r"copy\b.*\bfrom :'filename'", sql, re.I):
                sql, data = sql.replace(":'filename'", "STDIN"), data_file.read_bytes()
            if sql and not LEFT_OUT.match(sql) and not TIES.search(sql):
                yield line, Statement(sql, copy_data=data)
        elif not token.startswith("\\") and (tokens or token.strip()):
            line = line if tokens else text.count("\n", 0, start) + 1
            depth += (token == "(") - (token == ")")
            tokens.append(token)


def inline_data(text: str, position: int) -> tuple[bytes, int]:
    """Returns the rows after a COPY, and their end. A COPY that is meant to fail has none."""
    first = text.find("\n", position) + 1
    end = re.compile(r"^\\\.$", re.M).search(text, first)
    if not end or re.match(r"\s*(--|copy\s)", text[first : first + 80], re.I):
        return b"", position
    return text[first : end.start()].encode(), end.end()


def read_file(name: str) -> tuple[str, dict[str, Statement]]:
    """Returns the file's hash, and its statements by place: the line, and `+` for each earlier one in that line."""
    text = (SUITE / "sql" / f"{name}.sql").read_text(errors="replace")
    statements = {}
    for line, statement in split(text + "\n".join(INDEXES) * (name == FILES[0])):
        place = str(line)
        while place in statements:
            place += "+"
        statements[place] = statement
    return hashlib.sha256(text.encode()).hexdigest()[:12], statements


@dataclasses.dataclass
class FileRecord:
    text_hash: str
    # By place, without those that agree. None is a cascade: it depends on an earlier gap, or is not deterministic.
    outcomes: dict[str, Outcome | None] = dataclasses.field(default_factory=dict)


def read_record() -> dict[str, FileRecord]:
    files = {}
    for name, text_hash, lines in re.findall(r"^(\w+)\.sql (\w+)\n((?: .*\n)*)", RECORD.read_text(), re.M):
        files[name] = FileRecord(text_hash)
        for label, places in re.findall(r"([a-z]+):([^a-z]*)", lines):
            outcome = None if label == "cascade" else Outcome[label.upper()]
            files[name].outcomes |= dict.fromkeys(places.split(), outcome)
    return files


def write_record(files: dict[str, FileRecord]) -> None:
    lines = ["# The lines of the statements on which DLog and PostgreSQL disagree. regression_test.py writes this."]
    for name, record in files.items():
        places = collections.defaultdict(list)
        for place, outcome in record.outcomes.items():
            places[outcome].append(place)
        lines.append(f"{name}.sql {record.text_hash}")
        for outcome in filter(places.__contains__, [*reversed(Outcome), None]):
            label = outcome.name.lower() if outcome else "cascade"
            lines += textwrap.wrap(" ".join(places[outcome]), 120, initial_indent=f"  {label}: ",
                                   subsequent_indent="    ")  # fmt: skip
    RECORD.write_text("\n".join(lines) + "\n")
