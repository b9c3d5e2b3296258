"""schema.validation=true: a producer is refused just what SQL would show a reason for in `_error`."""

import json
import random
import re

import confluent_kafka
import confluent_kafka.admin
import kafka
import psycopg
import pytest
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S

COLUMNS = {
    "small": "TINYINT",
    "whole": "BIGINT",
    "count": "UBIGINT",
    "share": "DOUBLE",
    "price": "DECIMAL(6,2)",
    "sold": "BOOLEAN",
    "name": "VARCHAR",
    "more": "JSON",
    "day": "DATE",
    "seen": "TIMESTAMPTZ",
    "local": "TIMESTAMP",
    "id": "UUID",
}
# What the columns are given, in JSON. Each goes into each column.
ODD = r"""
0 -0 1 -1 1.0 1.5 127 128 -128 -129 255 1e2 1e3 1e300 0.1 9999.99 9999.994 9999.995 99999 -0.5
9223372036854775807 9223372036854775808 -9223372036854775808 -9223372036854775809 18446744073709551615
18446744073709551616 1e19 123456789012345678901234567890 true false null [] [1] {} {"a":1}
"" " " "1" " 1 " "+1" "-1" "-0" "1.5" "1e2" "1_000" "1__0" "0x1F" "0b11" "abc" "1e" "." ".5" "12.345" "true" "T" "yes"
"on" "nan" "inf" "-infinity" "epoch" "2024-01-05" "2024-1-5" "2024-02-30" "2024/01/05" "2024-01-05 10:11:12"
"2024-01-05T10:11:12.5Z" "2024-01-05 10:11:12+02" "2024-01-05 10:11:12 UTC" "2024-01-05 10:11:12 Europe/Berlin"
"2024-01-05 25:00" "10:11" "47183823-2574-4bfd-b411-99ed177d3e43" "{47183823-2574-4bfd-b411-99ed177d3e43}"
"4718382325744bfdb41199ed177d3e4" "\u00e4" "\ud83d\ude00" "\u0000"
"""
DOCUMENTS = [
    "", " ", "{}", "[]", "[{}]", "1", "null", '"x"', "{", "}", "{} {}", " {} ", "{}x", "{'whole':1}", '{"whole":1,}',
    '{"whole":01}', '{"whole":1.}', '{"whole":.5}', '{"whole":+1}', '{"whole":1e999}', '{"whole":NaN}', '{"whole":tru}',
    '{"other":[}', '{"name":"\\x"}', '{"name":"\\ud800"}', '{"name":"\t"}', '{"whole":1,"whole":"x"}',
    '{"whole":"x","whole":1}', '{"Whole":"x"}', '{"other":{"whole":"x"}}', '{"other":["x"],"whole":2}', "// x\n{}",
    '\ufeff{"whole":1}', '{"whole":1}\0', '{"name":"\0"}', "{" * 3000, '{"a":' * 2000 + "1" + "}" * 2000,
]  # fmt: skip
RAW = [b'{"name":"\xff"}', b'{"name":"\xc3\xa4"}', b'{"name":"\xed\xa0\x80"}', b"\xff"]


def texts(count: int) -> list[str]:
    """Strings that are nearly numbers, dates or times."""
    chance = random.Random(7)
    whole = ["12", "-3.5", "1e2", "0x1F", "2024-01-05", "2024-01-05 10:11:12.5+02:30", "infinity", "100.005"]
    found = []
    for _ in range(count):
        text = list(chance.choice(whole))
        for _ in range(chance.randint(1, 3)):
            at = chance.randrange(len(text) + 1)
            text[at : at + chance.randint(0, 1)] = chance.choice("0123456789.-+eE_:/ TZ")
        found.append('"' + "".join(text) + '"')
    return found


def values() -> list[bytes]:
    odd = re.findall(r'"[^"]*"|\S+', ODD) + texts(300)
    members = [f'{{"{column}":{value}}}' for column in COLUMNS for value in odd]
    return [text.encode() for text in members + DOCUMENTS] + RAW


@pytest.fixture
def node(request, tmp_path):
    if request.config.getoption("--against") == "kafka":
        pytest.skip("Apache Kafka has no such setting")
    with Node(tmp_path) as running:
        yield running


def make(node, topic: str, **config: str) -> None:
    schema = ", ".join(f'"{name}" {kind}' for name, kind in COLUMNS.items())
    config = {"schema": schema, **{name.replace("_", "."): value for name, value in config.items()}}
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})
    admin.create_topics([confluent_kafka.admin.NewTopic(topic, 1, 1, config=config)])[topic].result(PATIENCE_S)


def test_what_sql_cannot_read_is_refused_and_nothing_else(node):
    make(node, "loose")
    make(node, "strict", schema_validation="true")
    written = values()
    refused = set()

    def report(error, message):
        if error is not None:
            assert error.code() == confluent_kafka.KafkaError.INVALID_RECORD, error
            refused.add(message.value() or b"")

    # One record a batch, or its neighbours would be refused with it.
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": node.bootstrap, "linger.ms": 0, "batch.num.messages": 1, "enable.idempotence": False}
    )
    for value in written:
        producer.produce("loose", value, partition=0)
        producer.produce("strict", value, partition=0, on_delivery=report)
        producer.poll(0)
    assert producer.flush(PATIENCE_S) == 0

    with psycopg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", dbname="dlog") as connection:
        rows = connection.execute("SELECT _offset, _error FROM loose ORDER BY _offset").fetchall()
    assert len(rows) == len(written)
    in_sql = {value: error for value, (_, error) in zip(written, rows)}
    wrong = {value: error for value, error in in_sql.items() if (error is not None) != (value in refused)}
    assert not wrong
    assert 100 < len(refused) < len(set(written)) - 100


WRITTEN = [
    "0.1", "100.0", "1e+16", "1000000000000000.0", "1e-05", "0.0001", "-0.0", "-1.5e-07", "123456.79", "1.50", "0.00",
    "-0.50", "nan", "-nan", "inf", "infinity", "-infinity", "2024-01-05 10:11:12+00", "2024-01-05 10:11:12.50+00",
    "2024-01-05 10:11:12.000001+00", "0044-03-15 (BC)", "0044-03-15 (BC) 10:11:12+00", "0000-01-05", "12024-01-05",
    "02024-01-05", "2024-01-05 24:00:00+00", "2024-01-05 10:11:12", "false", "9999.99", "a\"\\\b\f\n\r\t/\x01\x7f",
]  # fmt: skip


def is_alias(table: str, key: str) -> bool:
    """SQL can read these floats, but they equal 0.0 and nan."""
    return table.startswith("share") and key in ("-0.0", "-nan", "[-0.0,1]", '["-nan",1]')


ARRAYS = {"names": "VARCHAR[]", "wholes": "BIGINT[]", "blobs": "BYTEA[]", "instants": "TIMESTAMPTZ[]"}


def arrays(count: int) -> set[str]:
    """Texts that are nearly those of arrays."""
    chance = random.Random(3)
    parts = [*"a1 ,'\\\"[]{(:=\t", "NULL", "null", "-7", "\\x00", "\\x5C", "2024-01-05 10:11:12+00", "infinity"]

    def element() -> str:
        text = "".join(chance.choices(parts, k=chance.choice([0, 1, 1, 1, 2, 3])))
        return chance.choice([text, "'" + re.sub(r"['\\]", r"\\\g<0>", text) + "'"])

    return {"[" + chance.choice([", ", ", ", ","]).join(element() for _ in range(chance.randrange(3))) + "]"
            for _ in range(count)}  # fmt: skip


def test_a_key_is_the_text_that_sql_writes_and_no_other(node):
    quoted = [text for text in re.findall(r'"[^"]*"|\S+', ODD) + texts(150) if text != '""']
    plain = {text.strip('"') for text in quoted} | set(WRITTEN)
    listed = {f"[{text},1]" for text in quoted} | {f"[{text}, 1]" for text in quoted[:3]}
    listed |= {json.dumps([text, 1], separators=(",", ":"), ensure_ascii=False) for text in WRITTEN}
    listed |= {f"[{text},1]" for text in WRITTEN if re.fullmatch(r"[-+.e\d]+", text)}
    tables = {}
    refused = set()

    def report(error, message):
        if error is not None:
            assert error.code() == confluent_kafka.KafkaError.INVALID_RECORD, error
            refused.add((message.topic(), message.key().decode()))

    producer = confluent_kafka.Producer(
        {"bootstrap.servers": node.bootstrap, "linger.ms": 0, "batch.num.messages": 1, "enable.idempotence": False}
    )
    with psycopg.connect(
        host="127.0.0.1", port=node.postgres_port, user="ann", dbname="dlog", autocommit=True
    ) as connection:
        for column, kind in (COLUMNS | ARRAYS).items():
            forms = {"one": plain, "two": listed}
            if column in ARRAYS:
                forms = {"one": arrays(900), "two": {f"[{json.dumps(text)},1]" for text in arrays(100)}}
            for form, keys in forms.items():
                columns = f"k {kind}, i INTEGER, PRIMARY KEY (k{', i' if form == 'two' else ''})"
                tables[f"{column}_{form}"] = keys
                connection.execute(f"CREATE TABLE {column}_{form} ({columns}) WITH (schema.validation = false)")
                connection.execute(f'CREATE TABLE {column}_{form}_strict ({columns})')
        for table, keys in tables.items():
            for key in keys:
                producer.produce(table, "{}", key)
                producer.produce(f"{table}_strict", "{}", key, on_delivery=report)
                producer.poll(0)
        assert producer.flush(PATIENCE_S) == 0
        wrong = {}
        for table, keys in tables.items():
            errors = dict(connection.execute(f"SELECT _key, _error FROM {table}").fetchall())
            assert errors.keys() == keys
            wrong |= {(table, key): error for key, error in errors.items()
                      if (error is not None or is_alias(table, key)) != ((f"{table}_strict", key) in refused)}
            assert table.startswith(("name", "more", "blobs")) or 1 <= list(errors.values()).count(None) < len(keys) / 2
        assert not wrong, "\n".join(map(str, wrong.items()))


# The leader knows the usual spellings of these types. SQL reads some more.
RICH = {
    "TIME": '"10:11:12.5"', "TIMETZ": '"10:11:12+02"', "INTERVAL": '"1 year -2 days 04:05:06"', "BYTEA": r'"a\\xFF"',
    "HUGEINT": str(2**127 - 1), "BIT(3)": '"101"', "VARCHAR(3)": '"abc"', "CHAR(2)": '"a "',
    "JSONB": '{"a":1e3}', "VECTOR(2)": "[1,2.5]", "INT[]": "[1,null]", "JSONB[]": '["{}"]', "DATE[]": '["2024-01-05"]',
    "STRUCT(b INT, a TEXT)": '{"a":"x","b":1}', "MAP(INT, TEXT)": '{"1":"a"}', "NUMERIC(6,2)[]": "[1.25]",
}  # fmt: skip


def test_a_table_accepts_the_usual_spelling_of_each_type_and_nothing_that_sql_cannot_read(node):
    odd = re.findall(r'"[^"]*"|\S+', ODD) + texts(100) + list(RICH.values()) + ['{"1":"a","01":"b"}', '["1e999999"]']
    odd += [str(2**127), str(-(2**127)), str(-(2**127) - 1)]
    odd += [f"[{value}]" for value in odd] + [f'{{"b":{value}}}' for value in odd]
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": node.bootstrap, "linger.ms": 0, "batch.num.messages": 1, "enable.idempotence": False}
    )
    with connect(node) as sql:
        for number, kind in enumerate(RICH):
            sql.execute(f"CREATE TABLE t{number} (v {kind})")
            for value in odd:
                producer.produce(f"t{number}", f'{{"v":{value}}}')
        assert producer.flush(PATIENCE_S) == 0
        wrong = {}
        for number, (kind, usual) in enumerate(RICH.items()):
            errors = dict(sql.execute(f"SELECT _value, _error FROM t{number}").fetchall())
            assert f'{{"v":{usual}}}' in errors, kind
            wrong |= {(kind, value): error for value, error in errors.items() if error}
        assert not wrong, "\n".join(map(str, wrong.items()))


def test_a_producer_is_told_the_record_and_the_reason(node):
    make(node, "strict", schema_validation="true")
    # An idempotent one of kafka-python 3 ends with the first record that is refused, whatever the reason.
    producer = kafka.KafkaProducer(bootstrap_servers=node.bootstrap, enable_idempotence=False)
    with pytest.raises(kafka.errors.KafkaError) as told:
        producer.send("strict", b'{"whole":"seven"}').get(30)
    assert 'whole: "seven" is not a valid BIGINT' in str(told.value)
    # A deletion has no value to be checked.
    assert producer.send("strict", key=b"k", value=None).get(30).offset == 0
