"""Random queries over two logs and two keyed tables, and random changes of these."""

import random

TABLES = """
CREATE TABLE clicks (who INT, page TEXT, n INT, price DECIMAL(8,2), at_ms BIGINT) WITH (partitions = 3);
CREATE TABLE buys (buyer INT, cost INT, bought_ms BIGINT) WITH (partitions = 2);
CREATE TABLE people (id INT PRIMARY KEY, town INT, age INT) WITH (partitions = 3);
CREATE TABLE towns (code INT PRIMARY KEY, land TEXT)
"""

CLICKS = {"keys": ["who", "page", "n % 3"], "numbers": ["n", "price"]}
BUYS = {"keys": ["buyer"], "numbers": ["cost"]}
PEOPLE = {"keys": ["town", "age / 10"], "numbers": ["age"]}
TOWNS = {"keys": ["land"], "numbers": ["code"]}
SOURCES = [
    ("clicks", CLICKS),
    ("people", PEOPLE),
    ("clicks c JOIN people p ON c.who = p.id", CLICKS, PEOPLE),
    ("clicks LEFT JOIN people ON who = id", CLICKS, PEOPLE),
    ("people LEFT JOIN buys ON buyer = id AND cost > 2", PEOPLE, BUYS),
    ("people JOIN towns ON town = code", PEOPLE, TOWNS),
    ("clicks LEFT JOIN people ON who = id LEFT JOIN towns ON town = code", CLICKS, PEOPLE, TOWNS),
    ("people LEFT JOIN towns ON town = code JOIN buys ON buyer = id", PEOPLE, TOWNS, BUYS),
    ("clicks JOIN buys ON who = buyer AND bought_ms BETWEEN at_ms - 2000 AND at_ms + 5000", CLICKS, BUYS),
    ("people JOIN (SELECT buyer, max(cost) AS cost FROM buys GROUP BY 1) b ON buyer = id", PEOPLE, BUYS),
    ("(SELECT who, page, n + 1 AS n, price, at_ms FROM clicks WHERE n <> 4) c JOIN people ON who = id", CLICKS, PEOPLE),
    ("clicks LEFT JOIN (FROM people WHERE age > 10) p ON who = id", CLICKS, PEOPLE),
    ("(FROM people WHERE id NOT IN (SELECT buyer FROM buys WHERE cost = 7)) p", PEOPLE),
    ("(FROM clicks WHERE EXISTS (FROM people WHERE id = who)) c", CLICKS),
    ("people a JOIN people b ON a.town = b.id", {"keys": ["a.town", "b.town"], "numbers": ["a.age", "b.age"]}),
]
SUMS = ["count(*)", "count({})", "sum({})", "avg({})", "sum({0}) FILTER (WHERE {0} > 3)"]
EXTREMES = ["min({})", "max({})", "max({0}) - min({0})", "bool_or({} > 7)"]
OTHERS = ["median({}::DOUBLE)", "count(DISTINCT {})", "var_pop({})"]
WINDOWS = [
    "TUMBLE(at_ms, INTERVAL '10' SECOND)",
    "HOP(at_ms, INTERVAL '4' SECOND, INTERVAL '10' SECOND)",
    "SESSION(at_ms, INTERVAL '3' SECOND)",
]


def random_query(chance: random.Random, number: int) -> str:
    """Queries with consecutive numbers go through all sources."""
    source, *tables = SOURCES[number % len(SOURCES)]
    keys = [key for table in tables for key in table["keys"]]
    numbers = [each for table in tables for each in table["numbers"]]
    chosen = chance.sample(keys, chance.randint(0, 2))
    where = chance.choice(["", f" WHERE {chance.choice(numbers)} > 2", f" WHERE {chance.choice(keys)} IS NOT NULL"])
    shape = chance.choice(["rows", "distinct", "groups", "groups", "groups"])
    tail = ""
    if shape == "groups":
        aggregates = chance.sample(
            chance.choice([SUMS, SUMS + EXTREMES, SUMS + EXTREMES + OTHERS]), chance.randint(1, 3)
        )
        outputs = chosen[chance.random() < 0.2 :] + [each.format(chance.choice(numbers)) for each in aggregates]
        if CLICKS in tables and chance.random() < 0.6:
            chosen, outputs = (
                [*chosen, chance.choice(WINDOWS)],
                [*outputs, "epoch_ms(window_start)", "epoch_ms(window_end)"],
            )
        tail = (" GROUP BY " + ", ".join(chosen) if chosen else "") + chance.choice(
            ["", "", " HAVING count(*) % 3 > 0"]
        )
    else:
        outputs = [*chosen, chance.choice(numbers)]
    named = ", ".join(f"{output} AS c{i}" for i, output in enumerate(outputs))
    query = f"SELECT {'DISTINCT ' * (shape == 'distinct')}{named} FROM {source}{where}{tail}"
    # The order of floating-point values can depend on their last digits.
    is_ranked = chance.random() < 0.4 and "var_pop" not in query
    return first_rows(chance, query, len(outputs)) if is_ranked else query


def first_rows(chance: random.Random, query: str, column_count: int) -> str:
    """The order has all columns, so rows that tie are equal."""
    order = ", ".join(f"c{i}{chance.choice(['', ' DESC'])}" for i in reversed(range(column_count)))
    columns = ", ".join(f"c{i}" for i in range(column_count))
    numbered = f"SELECT {columns}, row_number() OVER (PARTITION BY c0 ORDER BY {order}) AS r FROM ({query}) q"
    return chance.choice(
        [
            f"{query} ORDER BY {order} LIMIT 3",
            f"SELECT DISTINCT ON (c0) {columns} FROM ({query}) q ORDER BY c0, {order}",
            f"{numbered} QUALIFY r <= 2",
            f"WITH numbered AS ({numbered}) SELECT {columns} FROM numbered WHERE r = 1",
        ]
    )


def random_changes(chance: random.Random, step: int) -> list[str]:
    """Time goes on by five seconds a step, and some records are much older."""

    def maybe(value) -> str:
        return "NULL" if chance.random() < 0.1 else repr(value)

    def some(row) -> str:
        return ", ".join(f"({', '.join(row())})" for _ in range(chance.randint(1, 6)))

    def time() -> str:
        return maybe(step * 5000 + chance.randrange(5000) - chance.choice([0, 0, 0, 0, 20_000]))

    def small() -> str:
        return maybe(chance.randrange(8))

    def click() -> list[str]:
        return [
            small(),
            maybe(chance.choice(["a", "\\N", "null", ""])),
            small(),
            maybe(chance.randrange(999) / 100),
            time(),
        ]

    person, town = chance.randrange(8), chance.randrange(8)
    changes = [
        f"INSERT INTO clicks VALUES {some(click)}",
        f"INSERT INTO clicks VALUES {some(click)}",
        f"INSERT INTO buys VALUES {some(lambda: [small(), small(), time()])}",
        f"INSERT INTO people SELECT range, (range + {step}) % 5, {chance.randrange(50)}"
        f" FROM range({person}, {person + 3}) ON CONFLICT (id) DO UPDATE SET age = excluded.age",
        f"UPDATE people SET town = {small()} WHERE id % 3 = {person % 3}",
        f"DELETE FROM people WHERE id = {chance.randrange(8)}",
        f"INSERT INTO towns VALUES ({town}, {maybe(chance.choice('xy'))})"
        " ON CONFLICT (code) DO UPDATE SET land = excluded.land",
        f"DELETE FROM towns WHERE code = {chance.randrange(8)}",
    ]
    return chance.sample(changes, chance.randint(1, 5))
