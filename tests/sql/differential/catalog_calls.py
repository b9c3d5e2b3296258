"""Reads PostgreSQL's operators, casts, functions and aggregates from its catalog, and generates calls of them."""

import dataclasses
import itertools
import math
import random
from collections.abc import Iterator

import psycopg
from catalog_samples import EXPRESSIONS, VALUES, Sample, samples_of, spellings_of
from function_list import OF_POSTGRESQL

# A routine belongs to the first family that has one of its argument types or its result type.
FAMILIES = {
    "json": {"json", "jsonb"},
    "rows": {"record"},
    "arrays": {"int4[]", "text[]"},
    "times": {"date", "time", "timetz", "timestamp", "timestamptz", "interval"},
    "bytes": {"bytea", "bit", "varbit", "uuid"},
    "text": {"text", "varchar", "bpchar"},
    "numbers": {"int2", "int4", "int8", "float4", "float8", "numeric"},
    "booleans": {"bool"},
}
ANY = ["int4", "text", "bool", "float8", "numeric", "date", "timestamp", "timestamptz", "interval", "bytea", "jsonb",
       "text[]", "record"]
ELEMENTS = {"any", "anyelement", "anynonarray", "anycompatible"}
ARRAYS = {"anyarray", "anycompatiblearray"}
TYPE_MODIFIERS = {"numeric": ["(5,1)", "(3)"], "varchar": ["(2)"], "bpchar": ["(2)"], "bit": ["(4)"], "varbit": ["(4)"],
                  "time": ["(0)"], "timestamp": ["(0)", "(2)", "(3)"], "timestamptz": ["(0)"], "interval": ["(0)"]}

# Stable functions count, since those of times only depend on the session's zone. The excluded ones describe the server.
FUNCTIONS = f"""
    SELECT proname, proargtypes::oid[], provariadic, prorettype, proretset, prokind, coalesce(aggkind, 'n')
    FROM pg_proc LEFT JOIN pg_aggregate ON aggfnoid = oid
    WHERE proname IN ({OF_POSTGRESQL}) AND provolatile <> 'v' AND (pronargs > 0 OR provolatile = 'i')
    AND proname !~ '^(pg_(?!size_)|has_|to_reg|current_|txid_|like_escape|similar_to_escape)|_record'
    ORDER BY 1, oid"""
OPERATORS = "SELECT oprname, oprleft, oprright, oprresult FROM pg_operator ORDER BY 1, oid"
CASTS = "SELECT castsource, casttarget FROM pg_cast WHERE castsource <> casttarget ORDER BY oid"
# Functions that are called with keywords.
SYNTAX = {
    ("extract", 2): "extract({0} FROM {1})",
    ("position", 2): "position({1} IN {0})",
    ("overlay", 3): "overlay({0} PLACING {1} FROM {2})",
    ("overlay", 4): "overlay({0} PLACING {1} FROM {2} FOR {3})",
    ("overlaps", 4): "({0}, {1}) OVERLAPS ({2}, {3})",
    ("timezone", 2): "{1} AT TIME ZONE {0}",
}
# Expressions that the grammar provides without an entry in the catalog.
CONSTRUCTS = [
    ("like escape", ["text"] * 3, "{0} LIKE {1} ESCAPE {2}"),
    ("similar to", ["text"] * 2, "{0} SIMILAR TO {1}"),
    ("is null", ["any"], "{0} IS NULL"),
    ("is not null", ["any"], "{0} IS NOT NULL"),
    ("is distinct", ["any"] * 2, "{0} IS DISTINCT FROM {1}"),
    ("greatest", ["any"] * 2, "greatest({0}, {1})"),
    ("= any", ["anyelement", "anyarray"], "{0} = ANY ({1})"),
    ("<> all", ["anyelement", "anyarray"], "{0} <> ALL ({1})"),
    ("subscript", ["anyarray", "int4"], "({0})[{1}]"),
    ("slice", ["anyarray", "int4", "int4"], "({0})[({1}):({2})]"),
]

Arguments = tuple[Sample, ...]


@dataclasses.dataclass(frozen=True)
class Routine:
    name: str
    types: tuple[str, ...]
    result: str
    template: str  # {0} is the first argument
    kind: str = "scalar"  # or "input", "set", "aggregate"

    def __str__(self) -> str:
        return f"{self.name}({', '.join(self.types)})"

    @property
    def family(self) -> str:
        types = {*self.types, self.result}
        if self.name.startswith("regexp_"):
            return "text"
        if self.name.startswith("::") or self.name in ("to_char", "to_number", "to_hex", "pg_size_pretty"):
            types = types - FAMILIES["text"] or types
        return next(family for family, own in FAMILIES.items() if own & types)

    def samples(self) -> list[list[Sample]]:
        """The values for each parameter."""
        if self.kind == "input":
            return [spellings_of(self.result)]
        name = "to_char of numbers" if (self.name, self.family) == ("to_char", "numbers") else self.name
        return [samples_of(type, name, position) for position, type in enumerate(self.types)]

    def call(self, arguments: Arguments) -> str:
        return self.template.format(*(argument.sql for argument in arguments))

    def over_rows(self, rows: list[Arguments], suffix: str = "ORDER BY n") -> str:
        """A query that takes the arguments from columns, so that nothing is computed while it is planned."""
        columns = [f"c{i}" for i in range(len(self.types))]
        values = ", ".join(f"({', '.join([str(n), *(one.sql for one in row)])})" for n, row in enumerate(rows))
        names = ", ".join(["n", *columns])
        return f"SELECT {self.template.format(*columns)} FROM (VALUES {values}) t({names}) {suffix}"


def combinations(samples: list[list[Sample]], limit: int = 450) -> list[Arguments]:
    """All combinations if they are few. Otherwise each value beside ordinary ones, and a fixed random selection."""
    if math.prod(map(len, samples)) <= limit:
        return list(itertools.product(*samples))
    first = [values[0] for values in samples]
    calls = [(*first[:i], value, *first[i + 1 :]) for i, values in enumerate(samples) for value in values]
    chance = random.Random(0)
    calls += [tuple(map(chance.choice, samples)) for _ in range(limit // 3)]
    return list(dict.fromkeys(calls))


def groups(samples: list[list[Sample]]) -> list[list[Arguments]]:
    """The inputs of an aggregate: all ordinary values, and each value alone, twice, and after an ordinary one."""
    if not samples:
        return [[(), (), ()]]
    rows = [(value, *(other[n * 2 % len(other)] for other in samples[1:])) for n, value in enumerate(samples[0])]
    ordinary = [row for row in rows if all(value.is_ordinary for value in row)]
    return [ordinary, *(group for row in rows for group in ([row], [row, row], [rows[0], row]))]


def instances(name: str, types: list[str], result: str, template: str, kind: str = "scalar") -> Iterator[Routine]:
    """Replaces polymorphic types by concrete ones. Yields nothing if a type has no samples."""
    for element in ["int4", "text"] if ARRAYS & {*types, result} else ANY if ELEMENTS & {*types} else [""]:
        concrete = dict.fromkeys(ELEMENTS, element) | dict.fromkeys(ARRAYS, element + "[]")
        *own, returned = (concrete.get(type, type) for type in (*types, result))
        is_array_for_scalar = "anynonarray" in types and element.endswith("[]")
        if all(type in VALUES or type in EXPRESSIONS for type in (*own, returned)) and not is_array_for_scalar:
            yield Routine(name, tuple(own), returned, template, kind)


def functions(postgres: psycopg.Connection, names: dict[int, str]) -> Iterator[Routine]:
    for name, oids, variadic, result, is_set, kind, aggregate_kind in postgres.execute(FUNCTIONS):
        types = [names[oid].replace("name", "text") for oid in oids]
        if variadic:
            types[-1:] = ["text", names[variadic]] if name != "format" else [names[variadic]]
        places = ", ".join(f"{{{i}}}" for i in range(len(types)))
        template = SYNTAX.get((name, len(types)), f"{name}({places})")
        template = template.replace("count()", "count(*)")
        if name == "string_agg":  # DLog takes only a constant separator.
            template, types = "string_agg({0}, ',')", types[:1]
        if aggregate_kind == "h" or (aggregate_kind == "o" and "float8[]" in types):
            continue
        if aggregate_kind == "o":
            template, types = f"{name}({'0.3' * (len(types) - 1)}) WITHIN GROUP (ORDER BY {{0}})", types[-1:]
        if kind == "w":
            template += " OVER (ORDER BY n)"
        yield from instances(name, types, names[result], template,
                             "aggregate" if kind in "aw" else "set" if is_set else "scalar")


def casts(postgres: psycopg.Connection, names: dict[int, str]) -> Iterator[Routine]:
    pairs = [(names[source], names[target]) for source, target in postgres.execute(CASTS)]
    # Casts from and to text use a type's input and output functions, and are not listed.
    for source, target in dict.fromkeys(pairs + [(type, "text") for type in (*VALUES, "record")]):
        if source != "text":
            yield from instances(f"::{target}", [source], target, f"({{0}})::{target}")
    for type in VALUES:
        yield Routine(f"::{type}", ("text",), type, f"{{0}}::{type}", "input")
        for modifier in TYPE_MODIFIERS.get(type, []):
            yield Routine(f"::{type}{modifier}", (type,), type, f"({{0}})::{type}{modifier}")


def routines(postgres: psycopg.Connection) -> list[Routine]:
    """All deterministic routines whose types have samples."""
    types = postgres.execute("SELECT oid, typname FROM pg_type")
    names = {oid: name[1:] + "[]" if name.startswith("_") else name for oid, name in types}
    found = [*casts(postgres, names), *functions(postgres, names)]
    for name, left, right, result in postgres.execute(OPERATORS):
        template = f"({{0}}) {name} ({{1}})" if left else f"{name} ({{0}})"
        found += instances(name, [names[oid] for oid in (left, right) if oid], names[result], template)
    for name, parameters, template in CONSTRUCTS:
        found += instances(name, parameters, "bool", template)
    return list(dict.fromkeys(found))
