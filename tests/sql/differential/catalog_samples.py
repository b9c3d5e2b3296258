"""Argument values for catalog_test.py, by type and by the role of a parameter."""

import dataclasses
import re


@dataclasses.dataclass(frozen=True)
class Sample:
    sql: str
    is_ordinary: bool = True  # DLog may reject a call only if one of its arguments is not ordinary.


# For each type: ordinary values, exotic values, and further spellings, valid or not, that only test its input.
# Values are separated by "|".
VALUES = {
    "int2": ("2|0|1|-1|7|-12", "32767|-32768", " 5 |+5|32768|1.5|1e2|0x10|1_0"),
    "int4": ("2|0|1|-1|3|7|-12", "100|2147483647|-2147483648", " 5 |+5|2147483648|1.5|1.|1e2|0x10|0b1|1_0|-|- 1"),
    "int8": ("2|0|1|-1|7|-12", "5000000000|9223372036854775807|-9223372036854775808", "9223372036854775808|1.5|1e2"),
    "float4": ("2.5|0|1|-1.5|0.1", "-0|3e38|1e-37|16777216|NaN|Infinity|-Infinity", "1e39|1e-50|inf| 1 |1_0|1e|.5"),
    "float8": ("2.5|0|1|-1.5|0.1|0.5|45", "-0|1e15|1e308|1e-307|NaN|Infinity|-Infinity", "1e309|1e-400|+inf|1_0|1e|5."),
    "numeric": ("2.5|0|1|-1.5|0.1|3|19.99", "12345678901234567.89|0.000000001|NaN|Infinity", "1e3|1e-3| 1 |1_0|.|1,5"),
    "bool": ("true|false", "", "t|F|yes|no|on|off|of|o|1|0|2|tr|fal|ye| true |truex"),
    "text": ("abc||b|Hello, World| a b |abcabc|Äpfel é|12", "a%_\\|it's \"x\"|ßİǆ|e\u0301😀|\ta\n|\u00a0a\u2003", ""),
    "varchar": ("abc||b ", "", ""),
    "bpchar": ("abc||b", "b  ", ""),
    "bytea": (r"\x616263|\x|\x62|\x00ff5c27|\xc3a4", "", r"abc|a\\b|\001|\x6|\xzz|\x61 62|\X61|\9|\400|ä|a\x61"),
    "bit": ("1010|0110|1|000011111", "10" * 20, "102|b101|x1f| 1"),
    "varbit": ("1010|0110|1|000011111", "", "102|b101|x1f"),
    "uuid": (
        "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11|00000000-0000-0000-0000-000000000000",
        "ffffffff-ffff-ffff-ffff-ffffffffffff",
        "{A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11}|a0eebc999c0b4ef8bb6d6bb9bd380a11|a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a1|"
        "a-0eebc999c0b4ef8bb6d6bb9bd380a11|a0eebc99--9c0b4ef8bb6d6bb9bd380a11|a0eebc999c0b4ef8bb6d6bb9bd380a11-",
    ),
    "date": (
        "2024-02-29|2023-01-31|2021-01-03|1969-12-31|2000-12-31",
        "0001-01-01|0044-03-15 BC|1582-10-10|12345-06-07|infinity|-infinity",
        "2023-02-29|2024-13-01|0000-01-01|24-01-02|01-02-03|1/2/2024|13/1/2024|2024/1/2|2024.01.02|20240102|240102|"
        "Jan 2, 2024|2 January 2024|2024-Jan-02|2024-01-02x|2024-01-02 junk|2024-01-02 25:00|2024-01-02T23:00:00-08|"
        "2024-01-02 10:00 PST|2024-01|2024|2024-01-023|2024-01-02 03|-2024-01-02|2024 01 02|2024.060|J2451187|epoch|"
        "inf|2024-01-02 24:00:00|2024-01-02-03|2024-01/02|01-2-Mar|2024-01-02 AD BC",
    ),
    "time": (
        "13:14:15.678|00:00:00|01:30:00|23:59:59.999999",
        "24:00:00",
        "1:2|1:02 PM|12:00 AM|13:00 PM|25:00|10:60|10:00:60|24:00:01|101112|10|10:|10:00:00x|10:00:00 junk|10:00+02|"
        "10:00 PST|10:00:00.1234567|2024-01-02 10:00|2024-01-02|allballs|T10:11:12|10:11.5",
    ),
    "timetz": (
        "13:14:15.678+02|00:00:00+00|11:14:15.678+00|23:30:00-05:30",
        "24:00:00-15:59",
        "10:00 PST|10:00 CEST|10:00Z|10:00+16|10:00+0530|10:00+02 junk|2024-07-01 10:00 Europe/Berlin",
    ),
    "timestamp": (
        "2024-02-29 13:14:15.678|2023-01-31 00:00|2024-03-10 02:30|2024-11-03 01:30|1969-12-31 23:59:59.5",
        "2000-12-31 12:00|0001-01-01 00:00|0044-03-15 12:00 BC|12345-06-07 08:09|infinity|-infinity",
        "2024-01-02T03:04:05Z|2024-01-02 03:04:05+02|2024-01-02 03:04 PST|2024-01-02 03:04 Europe/Berlin|"
        "2024-01-02 03:04 junk|2024-01-02 24:00|2024-01-02 23:59:60|2024-01-02 03|2024-01-02 3:04 PM|24-01-02 03:04|"
        "20240102T030405|Tue Jan 02 03:04:05 2024|2024-01-02 03:04:05.1234567|2024-02-30 00:00|epoch|1700000000|10:00",
    ),
    "timestamptz": (
        "2024-02-29 13:14:15.678+00|2023-01-31 00:00-05|2024-03-09 07:30+00|2024-11-03 05:30+00|"
        "1969-12-31 23:59:59.5+00|2024-07-01 12:00 PDT",
        "2000-12-31 12:00+00|1500-01-01 00:00+00|0044-03-15 12:00+00 BC|infinity|-infinity",
        "2024-03-10 02:30|2024-11-03 01:30|2024-07-01|24-01-02 03:04|epoch|Mon, 01 Jul 2024 12:00:00 GMT|"
        + "|".join("2024-07-01 12:00" + zone for zone in (
            "Z", "+0530", "-8", "+16", " PST", " CET", " cest", " IST", " BST", " MSK", " UTC+3", " GMT-03:30",
            " Europe/Berlin", " europe/berlin", " Etc/GMT+3", " EST5EDT", " Japan", " junk", " Mars/Base", "+02 PST",
        )),
    ),
    "interval": (
        "1 day|0|1 mon|01:30:00.5|1 year 2 mons 3 days 04:05:06|-3 days|36 hours|1 mon -1 day|30 days",
        "-1 year -5 mons +2 days -00:00:01.25|1 day -25 hours|0.000001 sec|1234 years",
        "1.5 years|1.5 mons|1.5 weeks|1 day ago|@ 1 min|P1Y2M3DT4H5M6S|P1W|PT|1-2|1-13|3 4:05:06|5|1:2|1:61|1 d 2 h|"
        "1 day 1 day|1 day junk|day|1 quarter|2147483648 days|1 decade|1:00:00 junk|infinity|1e2 days|- 1 day",
    ),
    "json": (
        '{"a": 1, "b": {"c": [1, null]}}|[1, "b", null, [2]]|"abc"|1.50|null|true|{}|[]',
        '{"b":1,  "a":2, "a":3}|{"/a": 1, "$": 2, "": 3, "0": 4}|[1.000000000000000001, 1e2, -0]|"\\u00e4\\n"',
        "{a: 1}|[1,]|NaN|[Infinity]|01|1.|'a'|[1] x| 1 |\"\\ud800\"|\"\\u0000\"|tru",
    ),
    "int4[]": ("{1,2,3}|{}|{2}|{1,NULL,2}|{NULL}|{3,2,2}", "{{1,2},{3,4}}|[0:1]={1,2}", "{1,}|{1|{ 1 , 2 }|{1.5}|{1}x"),
    "text[]": ('{a,b}|{}|{b,c,0}|{abc,NULL}|{1}|{"a b","","NULL","x,\\"y"}', "{{a,b},{c,d}}",
               '{a,,b}|{"a}|{a b}|{null}'),
}
VALUES["jsonb"] = VALUES["json"]

# Values that are not written as a string with a cast.
EXPRESSIONS = {
    "numeric": ["2.01", "7.25::numeric(10,2)"],
    "record": ["ROW(1, 'a'::text)", "ROW(1, 'b c'::text)", "ROW(2, ''::text)", "ROW(1, NULL::text)",
               "ROW(NULL::int4, NULL::text)"],
}

UNITS = (
    "hour|microseconds|milliseconds|second|minute|day|week|month|quarter|year|decade|century|millennium|dow|isodow|"
    "doy|isoyear|epoch|julian|timezone|timezone_hour|timezone_minute|YEAR",
    "days|min|m|ms|y|c|junk|",
)
ZONES = (
    "Europe/Berlin|UTC|Asia/Kolkata|PST|PDT|CET|cest|EST|IST|BST|UTC+3|+02|-03:30|Etc/GMT+3",
    "MSK|SGT|GMT-2|3|Z|abc+1|+0530|junk|",
)
PATTERNS = (r"b||^a|(a)(b)?|[a-c]+|\s*|\d+$|.|B|l{2}", r"\w+|(|a{2,1}|(a)\1|a(?=b)|\mb|[[:upper:]]|a.*?c|(?i)B|\b|\y")
LIKE_PATTERNS = (r"a%||%|_b_|A%|%\%%|äpfel _", "a\\|%\\\\|\\a%|(a)%|[a-c]+|__")
TIME_TEMPLATES = ("YYYY-MM-DD|HH24:MI:SS.US|FMDay, DDth Mon YY|HH12 AM|IYYY-IW-ID|Q W WW DDD|", "TZ|OF|J CC BC|RM SSSS")
SMALL = ("2|0|1|-1|5|-12", "30")

# Parameters that have a syntax of their own, or whose size decides the cost of a call: a pattern for the function's
# name, the parameter's type and positions, and its ordinary and exotic values. The first match applies.
ANYWHERE = range(9)
ROLES = [
    ("date_part|extract|date_trunc", "text", [0], UNITS),
    ("timezone|date_trunc|make_timestamptz", "text", ANYWHERE, ZONES),
    ("timezone", "interval", [0], ("02:00|-05:30|0", "1 day|1 mon")),
    ("make_(date|timestamp.*)", "int4", [0], ("2024|1999", "0|-44|2147483647")),
    ("make_(date|time.*)", "int4", ANYWHERE, ("2|1|12|0", "-1|13|24|30|60")),
    ("make_time.*", "float8", ANYWHERE, ("2.5|0|59.999999", "60|61|-1|0.0000005|NaN")),
    ("to_date|to_timestamp", "text", [0], ("2024-02-29|13:14:15.5|", "2023-02-29|24-1-2|junk")),
    ("to_date|to_timestamp", "text", [1], ("YYYY-MM-DD|HH24:MI:SS.US|YY-MM-DD", "")),
    ("to_number", "text", [0], ("12.5|-1,234.50", "|junk")),
    ("to_number|to_char of numbers", "text", [1], ("999.99|FM9,990.00|S0000", "|9.9EEEE|RN|99PR")),
    ("to_char", "text", [1], TIME_TEMPLATES),
    (r"regexp_.*|!?~\*?|substring", "text", [1], PATTERNS),
    ("regexp_replace", "text", [2], (r"X||<\1\&>", "\\\\|\\9|\\")),
    ("regexp_.*", "text", range(2, 9), ("i||g", "n|x|q|z")),
    (r"!?~~\*?|like escape|similar to", "text", [1], LIKE_PATTERNS),
    ("substring|like escape", "text", [2], ("#|\\|", "ab|%")),
    ("encode|decode", "text", [1], ("hex|base64|escape", "HEX|junk")),
    ("decode", "text", [0], ("6162|YQ==|", "6|YQ|61 62|\\001|\\9")),
    ("convert_(from|to)", "text", [1], ("UTF8|LATIN1", "SQL_ASCII|junk")),
    ("format", "text", [0], ("%s|%L|%I|%5s%%|%1$-5s.|", "%d|%s %s|%")),
    ("pg_size_bytes", "text", [0], ("1 kB|1.5GB|12", "1 junk|")),
    ("chr", "int4", [0], ("65|228|128512", "0|-1|55296|1114112")),
    (r"->>?|\?|-|jsonb?_extract_path.*", "text", [1, 2], ("a|b|c|0|", "/a|$|$.a|-1|*")),
    ("repeat|[lr]pad|round|trunc|generate_series", "int4", ANYWHERE, SMALL),
    ("factorial|generate_series", "int8", ANYWHERE, SMALL),
    ("generate_series", "numeric", ANYWHERE, ("2.5|0|1|-1.5", "NaN")),
    ("generate_series", "timestamp", ANYWHERE, ("2024-01-31|2024-04-30 12:00", "")),
    ("generate_series", "timestamptz", ANYWHERE, ("2024-01-31|2024-04-30 12:00", "")),
    ("generate_series", "interval", ANYWHERE, ("1 mon|10 days|-500 hours", "0|1 mon -1 day")),
]


def quoted(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def literal(text: str, type: str) -> str:
    modifier = f"({max(len(text), 1)})" if type == "bit" else ""  # A bare "bit" means bit(1).
    return f"{quoted(text)}::{type}{modifier}"


def texts_of(values: tuple[str, ...]) -> list[tuple[str, bool]]:
    """Each value, and whether it is ordinary."""
    return [(text, place == 0) for place, group in enumerate(values) if group for text in group.split("|")]


def samples_of(type: str, function: str = "", position: int = 0) -> list[Sample]:
    """The arguments for one parameter. The first is ordinary."""
    roles = (values for names, of, positions, values in ROLES
             if of == type and position in positions and re.fullmatch(names, function))
    role = next(roles, None)
    texts = texts_of(role or VALUES.get(type, ())[:2])
    samples = [Sample(quoted(text) if role and type == "text" else literal(text, type), is_ordinary)
               for text, is_ordinary in texts]
    if not role:
        samples += map(Sample, EXPRESSIONS.get(type, []))
    return samples if type == "record" else [*samples, Sample(f"NULL::{type}")]


def spellings_of(type: str) -> list[Sample]:
    """Strings for the input of a type."""
    return [Sample(quoted(text), is_ordinary) for text, is_ordinary in texts_of((*VALUES[type], "| |junk"))]
