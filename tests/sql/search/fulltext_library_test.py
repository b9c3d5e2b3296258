"""The component `fulltext` through its C interface: segments and single texts agree with each other and with FTS5."""

import ctypes
import random
import sqlite3
import struct

import pytest
from node import BINARY

pytestmark = pytest.mark.full
WORDS = ["disk", "Disks", "DISK", "dis", "full", "out", "of", "space", "café", "Cafe", "cafe\u0301s", "Ärger", "й", "и",
         "ΟΔΟΣ", "οδος", "10", "x86", "and", "or"]
U64 = ctypes.c_uint64
FILTER = ctypes.CFUNCTYPE(ctypes.c_bool, ctypes.c_void_p, U64)


class Slice(ctypes.Structure):
    _fields_ = [("data", ctypes.c_char_p), ("size", U64)]


class Reply(ctypes.Structure):
    _fields_ = [("error", U64), ("number", U64), ("data", ctypes.c_void_p), ("size", U64), ("object", ctypes.c_void_p)]

    def bytes(self) -> bytes:
        return ctypes.string_at(self.data, self.size)

    def numbers(self) -> list[int]:
        return list(struct.unpack(f"{self.size // 8}Q", self.bytes()))


class Scope(ctypes.Structure):
    _fields_ = [("start", U64), ("end", U64), ("filter", FILTER), ("context", ctypes.c_void_p)]


class LibraryError(Exception):
    pass


def converted(argument):
    match argument:
        case str():
            return converted(argument.encode())
        case bytes():
            return Slice(argument, len(argument))
        case list():
            return Slice(struct.pack(f"{len(argument)}Q", *argument), len(argument))
        case Reply():
            return ctypes.c_void_p(argument.object)
        case Scope():
            return ctypes.byref(argument)
    return U64(argument)


@pytest.fixture(scope="module")
def call():
    library = ctypes.CDLL(str(BINARY.with_name("libdlog_fulltext.so")))

    def call(name: str, *arguments) -> Reply:
        function = getattr(library, f"dlog_fulltext_{name}")
        function.restype = Reply
        reply = function(*map(converted, arguments))
        if reply.error:
            raise LibraryError(reply.bytes().decode())
        return reply

    return call


def built(call, texts: dict[int, str], analyzer: str = "simple") -> bytes:
    builder = call("create", analyzer)
    for offset, text in texts.items():
        call("add", builder, offset, text)
    return call("finish", builder).bytes()


def random_texts(rng: random.Random, count: int) -> dict[int, str]:
    def text() -> str:
        words = rng.choices(WORDS, [1 / (i + 1) for i in range(len(WORDS))], k=rng.randrange(9))
        return "".join(word + rng.choice([" ", ", ", "_", "-", " — "]) for word in words)

    return {offset: text() for offset in sorted(rng.sample(range(3 * count), count))}


def random_query(rng: random.Random, depth: int, has_unary_not: bool) -> str:
    if depth == 0 or rng.random() < 0.3:
        words = rng.choices(WORDS, k=rng.choice([1, 1, 2, 3]))
        return (words[0] if len(words) == 1 else f'"{" ".join(words)}"') + rng.choice(["", "", "*"])
    left, right = (random_query(rng, depth - 1, has_unary_not) for _ in range(2))
    if has_unary_not and rng.random() < 0.2:
        return f"NOT {left}"
    return rng.choice(["({} {} {})", "{} {} {}"]).format(left, rng.choice(["AND", "OR", "OR", "NOT"]), right)


def test_random_queries_match_the_same_texts_as_in_fts5(call):
    rng = random.Random(1)
    texts = random_texts(rng, 3000)
    data = built(call, texts)
    segment = call("open", data)
    peer = sqlite3.connect(":memory:")
    peer.execute("CREATE VIRTUAL TABLE t USING fts5(line, tokenize = 'unicode61 remove_diacritics 2')")
    peer.executemany("INSERT INTO t (rowid, line) VALUES (?, ?)", texts.items())
    nonempty = 0
    for _ in range(1000):
        query = random_query(rng, 3, has_unary_not=False)
        expected = [row for row, in peer.execute("SELECT rowid FROM t(?) ORDER BY rowid", [query])]
        assert call("search", segment, call("parse", query, "simple"), Scope(0, 1 << 62)).numbers() == expected, query
        nonempty += bool(expected)
    assert nonempty > 500


@pytest.mark.parametrize("analyzer", ["simple", "english"])
def test_a_segment_gives_the_matches_statistics_and_scores_of_a_scan(call, analyzer):
    rng = random.Random(2)
    texts = random_texts(rng, 600)
    data = built(call, texts, analyzer)
    segment = call("open", data)
    for _ in range(100):
        text = random_query(rng, 3, has_unary_not=True)
        query = call("parse", text, analyzer)
        start, end = rng.choice([(0, 1 << 62), (rng.randrange(800), rng.randrange(900, 1900))])
        step = rng.choice([1, 1, 3])
        scope = Scope(start, end, FILTER(lambda _, offset: offset % 3 == 0) if step == 3 else FILTER())
        visible = {offset: line for offset, line in texts.items() if start <= offset < end and offset % step == 0}
        found = [offset for offset, line in visible.items() if call("matches", query, line).number]
        assert call("search", segment, query, scope).numbers() == found, text
        statistics = [sum(column) for column in zip(*(call("count", query, one).numbers() for one in visible.values()))]
        assert call("statistics", segment, query, scope).numbers() == statistics, text
        ranked = sorted((-call("score", query, visible[offset], statistics).number, offset) for offset in found)
        best = [number for score, offset in ranked[:20] for number in (offset, -score)]
        assert call("top", segment, query, scope, statistics, 20).numbers() == best, text


def test_a_word_of_a_megabyte_is_found_only_by_its_prefixes(call):
    data = built(call, {0: "a" * (1 << 20) + " end", 1: "a" * 255})
    segment = call("open", data)
    for query, expected in (("a" * 255, [1]), ("a" * 255 + "*", [0, 1]), ("end", [0])):
        assert call("search", segment, call("parse", query, "simple"), Scope(0, 9)).numbers() == expected


@pytest.mark.parametrize("texts", [{}, {0: "", 5: "?"}])
def test_a_segment_may_have_no_words(call, texts):
    data = built(call, texts)
    segment, query = call("open", data), call("parse", "NOT a*", "simple")
    assert call("search", segment, query, Scope(0, 9)).numbers() == list(texts)
    assert call("statistics", segment, query, Scope(0, 9)).numbers() == [len(texts), 0, 0]


def test_truncated_segments_and_panics_are_errors(call):
    data = built(call, {0: "disk full"})
    for size in range(len(data)):
        with pytest.raises(LibraryError, match="truncated"):
            call("open", data[:size])
    with pytest.raises(LibraryError, match="library failed"):
        call("search", call("open", data), call("parse", "disk", "english"), Scope(0, 9))
