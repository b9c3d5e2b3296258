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


LONG_OVERLAY = Accepted("overlay", "^accepts.*integer out of range", "Positions have 64 bits, so they do not overflow.")

ACCEPTED: dict[str, list[Accepted]] = {
    "json": [
        Accepted("::jsonb", "^accepts.*u0000", "Text may contain NUL, since records may."),
        Accepted("json_strip_nulls", "^value.*u00e4", "Strings keep their escapes, and are equal."),
    ],
    "rows": [
    ],
    "arrays": [
        Accepted("array_agg", "^accepts.*cannot accumulate", "Nested arrays may be NULL or differ in length."),
        Accepted("array_position", "^rejects.*initial position", "PostgreSQL skips this check if nothing can match."),
    ],
    "times": [
        Accepted(r"[-+]\((date, int4|int4, date)", "^accepts.*date out of range", "DLog's dates have a wider range."),
        Accepted(r"avg\(interval", r"^value.*(20:37:14\.0|12:00:00\.000001)",
                 "PostgreSQL divides in floating point, and rounds the fraction of a day to six digits."),
        Accepted(r"mode\(interval", "'1 mon'; PostgreSQL: '30 days'", "The two intervals are equal."),
    ],
    "bytes": [
        LONG_OVERLAY,
        Accepted("::bytea", r"^accepts: 'a\\x61'", "This is the format of bytes in records."),
    ],
    "text": [
        LONG_OVERLAY,
        Accepted(r"regexp_|!?~\*?\(|substring", r"^value.*[^\x00-\x7f].*'(\\[wsy]|\[\[:upper:)",
                 'Character classes are ASCII, as in PostgreSQL with DLog\'s lc_ctype "C". The test uses C.UTF-8.'),
        Accepted(r"::bpchar|.*\(bpchar", r"^rejects.*trailing spaces",
                 "Functions that see trailing spaces reject a bpchar without a length (docs/limitations.md)."),
        Accepted("chr", r"^accepts: chr\('0'", "Text may contain NUL, since records may."),
        Accepted("like escape", "^accepts: NULL", "The escape character is not checked if the text is NULL."),
    ],
    "numbers": [
        Accepted("avg|corr|stddev|var", "^accepts.*'1e308'.* -> ('0'|'5e.307'|NULL); .*overflow",
                 "The result is right. Only PostgreSQL's intermediate sums overflow."),
        Accepted("corr|covar|regr|var|stddev|percentile_cont|to_char", "^value.*(Infinity|NaN)'::float",
                 "The statistics and the formatting of values that are not finite are arbitrary."),
        Accepted("cot|atan2d|to_char|width_bucket", r"cot\('0'|'(-0|1e-307|1e308)'::float",
                 "Poles, negative zero, subnormal results, and an overflow in PostgreSQL 15."),
        Accepted("::numeric", r"'1e-30?7'::float.*-> '0'", "A float is rounded to NUMERIC's 18 decimal places."),
        Accepted(r"\^|pow", "^rejects.*(more than 20 digits|too small for 18)", "NUMERIC has 38 digits."),
        Accepted(r"exp\(numeric", "^value", "The result is a float8, because 38 digits would end at exp(46)."),
        Accepted("gcd|lcm|to_char|to_number", "^accepts.*PostgreSQL: 22003", "The result has a wider type."),
        Accepted("ntile", "", "PostgreSQL reads the argument only in the first row, and DuckDB in each."),
        Accepted(r"pg_size_pretty\(numeric", r"\.\d+ bytes", "Fractions of a byte are rounded."),
    ],
    "booleans": [
    ],
}
