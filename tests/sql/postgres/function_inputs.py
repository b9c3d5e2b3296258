"""Random calls of the functions whose code is ours, to ask both servers."""

import json
import random

TIME_PARTS = (
    "YYYY YYY YY Y Y,YYY MM Mon MONTH month DD DDD D Day dy HH HH24 MI SS MS US FF3 SSSS AM p.m. BC WW W CC J Q RM "
    "IYYY IW ID IDDD"
).split()
READABLE_TIMES = (
    "YYYY-MM-DD HH24:MI:SS.US", "YYYYMMDDHH24MISS", "DD Mon YYYY HH12:MI AM", "FMDay, FMDDth FMMonth YYYY",
    "IYYY-IW-ID", "YYYY DDD SSSS", "J", "MM/DD/YY", "RM Y,YYY BC", "FXYYYY MM DD", 'YYYY"y"WW', "CC YY",
)
ATOMS = ("a", "b", ".", "[ab]", "[^a]", r"\d", r"\s", "(a|ab)", "(b+)", "(?:a1)", r"\w", ",")
KEYS = ("a", "b", "aa", "0", "1", "-1", "")
SCALARS = ("null", "true", "false", "1", "1.0", "-0.50", "-12", "1e2", "25e-3", '"a"', '"b"', r'"\u00e9\n"', '""')


def quoted(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


class Calls:
    def __init__(self, seed: int):
        self.random = random.Random(seed)
        self.pick, self.between = self.random.choice, self.random.randint

    def some(self, choices, most: int) -> list:
        return self.random.choices(choices, k=self.between(0, most))

    def word(self, words: str) -> str:
        return self.pick(words.split())

    def damaged(self, text: str) -> str:
        at = self.between(0, len(text))
        start, rest = text[:at], text[at:]
        return self.pick((text, text, start, start + self.pick(' 0-,"x') + rest, start + rest[1:]))

    def json(self, depth: int = 3) -> str:
        keys = self.some(KEYS, 3)
        match self.between(0, 3) if depth else 0:
            case 1:
                return "[" + ",".join(self.json(depth - 1) for _ in keys) + "]"
            case 2:
                return "{" + ", ".join(f"{json.dumps(key)}:{self.json(depth - 1)}" for key in keys) + "}"
        return self.pick(SCALARS)

    def jsonb(self) -> str:
        one, other = (quoted(self.json()) + "::jsonb" for _ in range(2))
        path = "ARRAY[" + ",".join(map(quoted, self.some(KEYS, 3))) + "]::text[]"
        return self.pick((
            f"{quoted(self.damaged(self.json()))}::jsonb",
            f"{one} {self.word('= < @> <@ ||')} {other}",
            f"{one} {self.word('-> ->> ? -')} {quoted(self.pick(KEYS))}",
            f"{one} {self.word('-> ->> -')} {self.between(-3, 3)}",
            f"{one} {self.word('#> #>> #- ?| ?& -')} {path}",
            f"jsonb_{self.word('set insert')}({one}, {path}, {other}, {self.word('true false')})",
            f"jsonb_{self.word('pretty strip_nulls typeof array_elements_text')}({one})",
        ))

    def moment(self) -> str:
        year = self.pick((self.between(1, 9999), self.between(1990, 2030)))
        month, day = self.pick(((1, 1), (12, 31), (2, 28), (self.between(1, 12), self.between(1, 28))))
        return f"timestamp '{year:04}-{month}-{day} {self.word('00:00 12:00 23:59:59.999999 07:08:09.012')}'"

    def times(self) -> str:
        parts = self.some(TIME_PARTS, 4)
        pattern = "".join(self.pick(("", "", "FM")) + part + self.pick(("", " ", "-", "th ", '"x"')) for part in parts)
        months, days, minutes = self.between(-30, 30), self.between(-70, 70), self.between(-9999, 9999)
        span = f"interval '{months} months {days} days {minutes} minutes'"
        written = self.pick(READABLE_TIMES)
        read = self.pick((written, written, self.damaged(written)))
        return self.pick((
            f"to_char({self.moment()}, '{pattern}')",
            f"to_char({span}, '{self.word('YYYY/MM/DD HH24:MI:SS HH12/SSSS')}')",
            f"to_char(to_timestamp(to_char({self.moment()}, '{written}'), '{read}'), 'J SSSS US')",
            f"justify_{self.word('days hours interval')}({span})",
            f"age({self.moment()}, {self.moment()})",
            f"extract({self.word('second week isoyear doy century milliseconds')} FROM {self.moment()})",
        ))

    def numbers(self) -> str:
        number = self.pick(("", "-")) + self.word("0 0.5 0.004 1 12.345 999.995 1234567.8 100")
        whole = "".join(self.some("9990,", 6)) + self.pick("90")
        fraction = self.pick(("", "", self.pick(".D") + self.pick("90") + "".join(self.some("990", 2))))
        sign = self.word("{} {} S{} {}S MI{} {}MI {}PR SG{} {}PL L{} {}th")
        pattern = self.pick(("", "FM")) + sign.format(whole + fraction)
        shown = f"to_char({number}, '{pattern}')"
        return self.pick((shown, f"to_number({shown}, '{pattern}')::float8"))

    def texts(self) -> str:
        text = quoted("".join(self.some("aab1, ", 8)))
        pattern = quoted("".join(atom + self.pick(("", "", "*", "+", "?")) for atom in self.some(ATOMS, 3)))
        like = quoted("".join(self.some(("a", "b", "%", "_", r"\%", "1"), 4)))
        start, count = self.between(-2, 5), self.between(-1, 4)
        form = quoted(self.damaged("".join(self.some(("%s", "%I", "%L", "%2$s", "%-4s", "%*s", "%%", "x"), 3))))
        return self.pick((
            f"{text} ~ {pattern}",
            f"regexp_{self.word('substr split_to_array')}({text}, {pattern})",
            f"regexp_replace({text}, {pattern}, '<\\&>', 'g')",
            f"regexp_count({text}, {pattern}, {start})",
            f"{text} {self.pick(('LIKE', 'SIMILAR TO'))} {like}",
            f"substr({text}, {start}, {count})",
            f"overlay({text} PLACING 'xy' FROM {start} FOR {count})",
            f"string_to_array({text}, {self.pick(('NULL', quoted('a')))}, 'b')",
            f"format({form}, 3, {text}, NULL)",
            f"initcap({text})",
            f"pg_size_pretty({self.between(-9, 99) ** self.between(1, 9)}::bigint)",
        ))
