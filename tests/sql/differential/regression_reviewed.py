"""The statements of PostgreSQL's regression suite whose different results have been reviewed. Any other is a bug."""

import re

# The text of a definition is the user's, where PostgreSQL prints its tree.
DEFINITION = re.compile(r"\bpg_get_(view|rule|function)def\b")
# The lines, by reason and file.
REVIEWED = {
    "ties: the order of peers is unspecified": {
        "tsrf": "153",
        "window": "78 210 214 222 226 230 262 436 441 447 453 714 724 734 744 754 850 855 859 866 1230 1408",
    },
    "the catalog describes PostgreSQL's storage, statistics or tuning": {
        "alter_table": "326 1775 1783 2449 2461 2475 2488 3275 3279 3284 3288",
        "fast_default": "253",
        "insert": "51",
        "json": "126",
        "jsonb": "100",
        "sequence": "140",
        "strings": "577 587",
    },
    "names and numbers in the catalog": {
        "alter_table": "448 449",
        "create_function_sql": "29",
        "domain": "63 117",
        "enum": "41 46",
        "prepare": "37",
    },
    "precision: a quotient has 18 decimal places": {"numeric": "1144"},
    "a rollback does not undo the FETCH BACKWARD or PREPARE that only PostgreSQL has run": {
        "limit": "48 56 64 79 81",
        "prepare": "74",
    },
}


def is_reviewed(file: str, place: str, sql: str) -> bool:
    return bool(DEFINITION.search(sql)) or any(
        place in lines.get(file, "").split() for lines in REVIEWED.values()
    )
