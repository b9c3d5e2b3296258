"""Statements that want more memory or time than there is."""

import pathlib

# Many minutes of work, which a cancel can stop.
LONG = "SELECT sum(levenshtein(repeat('a', 900 + i::INT % 9), repeat('b', 900))) FROM range(10000000) r(i)"

GREEDY = [
    "SELECT len(list(i)) FROM range(60000000) t(i)",
    "SELECT len(string_agg(i::VARCHAR, ',')) FROM range(40000000) t(i)",
    "SELECT i % 1000000 k, list(i::VARCHAR || 'abcdefghijkl') l FROM range(8000000) t(i)"
    " GROUP BY k ORDER BY len(l) DESC, k LIMIT 1",
    "SELECT len(list_transform(range(30000000), lambda x: x || 'a'))",
    "SELECT max(len(x)) FROM (SELECT repeat('x', 200000000) x FROM range(5))",
    "SELECT len(xpath('<r>' || repeat('<a/>', 3900000) || '</r>', '//a[1]'))",
    "SELECT len(json_group_array(i)) FROM range(30000000) t(i)",
    "SELECT histogram(i) IS NULL FROM range(8000000) t(i)",
    "SELECT len(regexp_extract_all(repeat('ab ', 30000000), '\\w+'))",
]


def written_mib(pid: int) -> int:
    """The memory that is the process's own; 0 for one that has just ended."""
    try:
        status = pathlib.Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return 0
    return int((status.partition("RssAnon:")[2].split() or ["0"])[0]) >> 10
