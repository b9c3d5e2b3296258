"""The differences from PostgreSQL that catalog_test.py accepts. An entry that matches nothing fails the test."""

import dataclasses
import re

from catalog_comparison import Difference


@dataclasses.dataclass(frozen=True)
class Accepted:
    routine: str  # a pattern for the start of the signature, such as "round(float8)"
    line: str  # a pattern for any part of the line in the report, such as "value: round(2.5) -> '3'; PostgreSQL: '2'"
    reason: str

    def covers(self, difference: Difference) -> bool:
        return bool(re.match(self.routine, str(difference.routine)) and re.search(self.line, str(difference)))


ACCEPTED: dict[str, list[Accepted]] = {
    "json": [
    ],
    "rows": [
    ],
    "arrays": [
    ],
    "times": [
    ],
    "bytes": [
    ],
    "text": [
    ],
    "numbers": [
    ],
    "booleans": [
    ],
}
