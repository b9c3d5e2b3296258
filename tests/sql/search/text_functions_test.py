"""matches(), highlight() and bm25() in SQL, and the error of a node without their component."""

import math
import re
import shutil

import psycopg
import pytest
from node import BINARY, ROOT, Node
from sql_clients import connect

full = pytest.mark.full


@pytest.fixture(scope="module")
def session():
    with Node() as node, connect(node) as connection:
        yield connection


def value(session, statement: str, *parameters):
    return session.execute(statement, parameters or None).fetchone()[0]


def test_a_node_without_the_component_names_the_command_that_installs_it(tmp_path):
    programs = tmp_path / "programs"
    programs.mkdir()
    for name in ("dlog", "dlog-engine"):
        shutil.copy(BINARY.with_name(name), programs)
    (programs / "libduckdb.so").symlink_to(BINARY.with_name("libduckdb.so"))
    with Node(program=programs / "dlog") as node, connect(node) as connection:
        connection.execute("CREATE TABLE t (line TEXT)")
        for statement in ("SELECT matches(line, 'a') FROM t", "CREATE INDEX ON t USING fulltext (line)"):
            with pytest.raises(psycopg.errors.FeatureNotSupported, match=r"\./run --with fulltext"):
                connection.execute(statement)
    shutil.rmtree(programs)


@full
def test_matches_takes_any_text_and_a_query_for_each_row(session):
    cases = {"disk full": True, "disk empty": False, '"is full"': True, '"full is"': False, "CAFE": True, "ful*": True,
             "10.0.0.1": True, "10.0.1": False, "NOT disk": False, "x y OR disk": True, "x (y OR disk)": False,
             "disks": False, "disk or x": False, None: None}
    rows = session.execute("SELECT q, matches('Café: disk 10.0.0.1 is full', q) FROM unnest(%s::text[]) t(q)",
                           [list(cases)])
    assert dict(rows) == cases
    assert value(session, "SELECT matches('the disks failed', 'failing disk', 'english')") is True
    assert value(session, "SELECT matches(NULL, 'NOT disk')") is None
    assert value(session, "SELECT matches(%s, %s)", "5 \N{MICRO SIGN}s", "\N{GREEK SMALL LETTER MU}s") is True


@full
def test_highlight_marks_the_occurrences_in_a_matching_text(session):
    text = "Café is out of space, out!"
    assert value(session, "SELECT highlight(%s, %s)", text, 'caf* "out of" "of space" NOT (is x)') == (
        "<b>Café</b> is <b>out of space</b>, out!")
    assert value(session, "SELECT highlight(%s, 'spaces', 'english', '[', ']')", text) == "Café is out of [space], out!"
    assert value(session, "SELECT highlight(%s, 'out x')", text) == text
    with pytest.raises(psycopg.errors.InvalidParameterValue, match="at most 64 bytes"):
        value(session, "SELECT highlight('a', 'a', 'simple', repeat('x', 65), '')")


@full
def test_bm25_follows_its_formula_and_needs_a_table(session):
    session.execute("CREATE TABLE scored (id INT, line TEXT)")
    session.execute("INSERT INTO scored VALUES (1, 'disk disk full'), (2, 'all is well here now'), (3, NULL)")
    expected = math.log(1 + 1.5 / 1.5) * 2 * 2.2 / (2 + 1.2 * (0.25 + 0.75 * 3 / 4))
    scores = session.execute("SELECT bm25(line, 'disk') FROM scored ORDER BY id").fetchall()
    assert scores == [(pytest.approx(expected),), (0,), (0,)]
    with pytest.raises(psycopg.Error, match="column"):
        value(session, "SELECT bm25('disk', 'disk')")


@full
def test_an_invalid_query_is_an_error_with_its_position(session):
    cases = {"": "character 1 .*expected a term", "é AND": "character 6 .*expected a term", "a OR OR b": "character 6",
             '(a "b': "character 4 .*closing quote", "(a": "closing parenthesis", "a)": "not opened",
             "a -b": "write NOT", "level:error": "character 6 .*double quotes", "a*b": "character 3", "*": "expected",
             '"?"': "letter or a digit", "NEAR(a b)": "character 5", "a" * (1 << 20): "at most 255 bytes",
             "a " * 1000: "at most 256 words", "(" * 100_000: "32 deep", "NOT " * 100_000: "32 deep"}
    for query, message in cases.items():
        with pytest.raises(psycopg.errors.SyntaxError, match=message):
            value(session, "SELECT matches('a', %s)", query)
    with pytest.raises(psycopg.errors.UndefinedObject, match="klingon.*english"):
        value(session, "SELECT matches('a', 'a', 'klingon')")


@full
def test_the_statements_of_the_manual_work(session):
    page = (ROOT / "docs/guides/sql/full-text-search.md").read_text()
    blocks = re.findall(r"^```sql\n(.*?)^```", page, re.DOTALL | re.M)
    for statement in "".join(blocks).split(";")[:-1]:
        cursor = session.execute(statement)
        assert cursor.description is None or cursor.fetchall(), statement
