"""PostgreSQL's types with their edge values, and the events that Debezium sends for them."""

import base64
import dataclasses
import io
import json

import confluent_kafka
import fastavro
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from node import free_port
from waiting import eventually


@dataclasses.dataclass(frozen=True)
class Type:
    source: str
    values: tuple[str, ...]
    # The type of DLog's column, if DLog lacks the source's, and the source's value `{}` in that type.
    target: str = ""
    converted: str = "{}"
    is_key: bool = True
    # The text of the value `{}` in DLog.
    shown: str = "{}::text"


INFINITIES = ("infinity", "-infinity")
# The limits of PostgreSQL and of a count of nanoseconds, and the changes of era, calendar, sign and digit count.
DAYS = ("1970-01-01 {}", "4713-01-01 {} BC", "0001-12-31 {} BC", "0001-01-01 {}", "1582-10-04 {}", "1582-10-10 {}",
        "1677-09-21 {}", "1969-12-31 {}", "2262-04-12 {}", "9999-12-31 {}", "10000-01-01 {}", "294246-12-31 {}")
CLOCKS = ("00:00:00", "00:00:00.000001", "12:34:56.5", "12:34:00", "23:59:59.999", "23:59:59.999999")
MILLISECONDS = tuple(clock for clock in CLOCKS if len(clock) < 13)
FLOATS = ("1", "0", "-1.5", "0.1", "0.001", "0.0001", "9999999", "1e7", "1.25e30", "1e-30",
          "NaN", "Infinity", "-Infinity")
UUID = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"


def instants(clocks: tuple) -> tuple:
    return (*(day.format(clock) for day in DAYS for clock in clocks), *INFINITIES)


def array(source: str, *values: str, target: str = "", is_key: bool = True) -> Type:
    return Type(source + "[]", (*values, "{}", "{NULL}"), target, is_key=is_key)


TIMES = [
    Type("date", (*(day.format("") for day in DAYS), "5874897-12-31", *INFINITIES)),
    Type("timestamp(3)", instants(MILLISECONDS)),
    Type("timestamp", instants(CLOCKS)),
    Type("timestamptz", instants(CLOCKS)),
    Type("timestamptz(3)", instants(MILLISECONDS)),
    Type("timestamptz(0)", instants(CLOCKS[:1])),
    Type("time(3)", MILLISECONDS),
    Type("time", (*CLOCKS, "24:00:00")),
    Type("timetz", tuple(clock + "+00" for clock in CLOCKS)),
    Type("interval", ("0", "1 year 2 mons 3 days 04:05:06.000007", "00:00:00.5", "100000 years", "-1 year", "29 days")),
    Type("interval(6)", ("1 year -2 mons 3 days -04:05:06.000007", "-0.5 sec", "99999 hours"), is_key=False),
    array("date", "{2026-03-04,1969-12-31,infinity}"),
    array("time", "{12:34:56.5}"),
    array("timetz", "{12:34:56.5+00}"),
    array("timestamp", '{"2026-03-04 05:06:07.000008",-infinity}'),
    array("timestamptz", '{"2026-03-04 05:06:07.5+02"}'),
]
DECIMALS = [
    Type("numeric", ("1234", "0", "-0.5", "1000", "12345.678901", "0.000000000000000001", "99999999999999999999")),
    Type("numeric(12,3)", ("1.5", "0", "-0.001", "0.128", "999999999.999")),
    Type("numeric(2,2)", ("0.5", "0", "-0.99")),
    Type("numeric(38,0)", ("1", "0", "-128", "9" * 38, "-" + "9" * 38)),
    Type("money", ("12.50", "0", "-0.01", "92233720368547758.07"), "numeric(19,2)", "{}::numeric"),
    array("numeric", "{1.5,-100}"),
    array("numeric(9,2)", "{1.5,-100}"),
]
BYTES = [Type("bytea", (r"\x616e6e", r"\x", r"\x00ff5c2227", r"\xfbffbe"))]
OTHERS = [
    Type("boolean", ("true", "false")),
    Type("smallint", ("0", "-32768", "32767")),
    Type("integer", ("0", "-2147483648", "2147483647")),
    Type("bigint", ("0", "-9223372036854775808", "9223372036854775807")),
    Type("oid", ("0", "4294967295")),
    Type("real", (*FLOATS, "3.4028235e38", "1e-45")),
    Type("float8", (*FLOATS, "1.7976931348623157e308", "5e-324")),
    Type("text", ("a", "", " a ", 'q"\\/', "\t\n\x1f\x7f", "é€😀", "null", "2026-01-02T03:04:05Z")),
    Type("varchar(5)", ("ab ", "ab", "", "ééééé")),
    Type("char(5)", ("abcde", "ab", "", " é😀")),
    Type("uuid", (UUID, "00000000-0000-0000-0000-000000000000")),
    Type("bit(1)", ("0", "1")),
    Type("bit(10)", ("1000000001", "0000000000", "0000000110")),
    # Debezium drops its leading zeros, so only its bytes can be kept.
    Type("varbit(12)", ("1", "101"), "bytea", r"set_byte('\x00', 0, lpad({}::text, 8, '0')::bit(8)::int)",
         is_key=False),
    # A JSON column does not keep the whitespace of a produced value.
    Type("json", ('{"a":[1,null]}', "1.50", '"x"', "[1]", "null"), is_key=False),
    Type("jsonb", ('{"a": [1, null], "bb": "é"}', "1.5", '"x"', "[1]", "true")),
    Type("xml", ("<a>b</a>",), is_key=False),
    Type("inet", ("10.0.0.1", "10.0.0.1/8", "::1"), converted="abbrev({})"),
    Type("cidr", ("10.0.0.0/8",)),
    Type("macaddr", ("08:00:2b:01:02:03",)),
    Type("macaddr8", ("08:00:2b:01:02:03:04:05",), "text"),
    Type("mood", ("sad", "ok"), "text"),
    Type("positive", ("1", "7"), "integer"),
    Type("citext", ("Ann",), "text"),
    Type("ltree", ("a.b",), "text"),
    Type("tsvector", ("a:1 b:2",), "text", is_key=False),
    Type("hstore", ("a=>1, b=>NULL",), "jsonb", "{}::jsonb", is_key=False),
    Type("point", ("(1.5,-2)",), "struct(x float8, y float8)", is_key=False,
         shown="'(' || ({0}).x::text || ',' || ({0}).y::text || ')'"),
    *(Type(name, ("[1,5)", "empty"), "text") for name in ("int4range", "int8range", "numrange")),
    Type("daterange", ("[2026-01-01,)",), "text"),
    Type("tsrange", ("[2026-01-01,2026-01-02)",), "text"),
    Type("tstzrange", ("[2026-01-01,2026-01-02)",), "text"),
    array("boolean", "{t,f}"),
    array("integer", "{1,NULL,-2}"),
    array("bigint", "{9223372036854775807}"),
    array("float8", "{0.1,NaN}"),
    array("text", '{a,"b c",""}'),
    array("char(3)", "{a,abc}"),
    array("uuid", f"{{{UUID}}}"),
    array("jsonb", '{1,"{\\"a\\": 1}"}'),
    array("inet", "{10.0.0.1/8}"),
    array("bytea", r'{"\\x00ff"}'),
    array("mood", "{sad,ok}", target="text[]"),
]
TYPES = [*TIMES, *DECIMALS, *BYTES, *OTHERS]
# The name of a connector, its settings, and the types that they affect.
MODES = {
    "defaults": ("", TYPES),
    "strings": ("time.precision.mode=isostring\ndecimal.handling.mode=string", [*TIMES, *DECIMALS]),
    "microseconds": ("time.precision.mode=microseconds", TIMES),
    "structured": ("time.precision.mode=structured", TIMES),
}
AVRO_TYPES = {"int8": "int", "int16": "int", "int32": "int", "int64": "long", "struct": "record"}
PRELUDE = """CREATE EXTENSION citext; CREATE EXTENSION ltree; CREATE EXTENSION hstore;
    CREATE TYPE mood AS ENUM ('sad', 'ok');
    CREATE DOMAIN positive AS integer CHECK (VALUE > 0);
    CREATE TABLE mark (n int PRIMARY KEY); INSERT INTO mark VALUES (0)"""
JSON_CONVERTER = "org.apache.kafka.connect.json.JsonConverter"


def table_of(kind: Type) -> str:
    return f"t{TYPES.index(kind)}"


def start_connectors(site) -> None:
    """All events go to the topic `captured`, as JSON with embedded schemas."""
    (site.folder / "worker.properties").write_text(
        f"""bootstrap.servers={site.node.bootstrap}\nlisteners=http://127.0.0.1:{free_port()}
            plugin.path={site.plugins()}
        plugin.discovery=service_load\noffset.storage.file.filename=connect.offsets\nkey.converter={JSON_CONVERTER}
        value.converter={JSON_CONVERTER}\nvalue.converter.replace.null.with.default=false"""
    )
    for mode, (settings, kinds) in MODES.items():
        (site.folder / f"{mode}.properties").write_text(
            f"""name={mode}\nconnector.class=io.debezium.connector.postgresql.PostgresConnector\nplugin.name=pgoutput
            database.hostname=127.0.0.1\ndatabase.port={site.postgres.port}\ndatabase.user=ann\ndatabase.dbname=postgres
            topic.prefix={mode}\nslot.name={mode}\npublication.name=everything
            interval.handling.mode=string\n{settings}
            table.include.list=public.mark,{",".join("public." + table_of(kind) for kind in kinds)}
            event.processing.failure.handling.mode=warn
            transforms=route\ntransforms.route.type=org.apache.kafka.connect.transforms.RegexRouter
            transforms.route.regex=.*\ntransforms.route.replacement=captured"""
        )
    site.start_worker("worker.properties", *(f"{mode}.properties" for mode in MODES))


def capture(site) -> tuple[dict, dict]:
    """Returns the source's rows as text by table, and the pairs of key and event by mode and table.

    Debezium converts the values of its snapshot and of the WAL with different code, so each row arrives both ways.
    """
    rows, events, marks = {}, {}, []
    site.target("CREATE TABLE captured (unused int) WITH (partitions = 1, schema.validation = false)")
    consumer = confluent_kafka.Consumer({"bootstrap.servers": site.node.bootstrap, "group.id": "capture"})
    consumer.assign([confluent_kafka.TopicPartition("captured", 0, 0)])

    def count_marks() -> int:
        for record in consumer.consume(10_000, 0.5):
            source = json.loads(record.value())["payload"]["source"]
            found = marks if source["table"] == "mark" else events.setdefault((source["name"], source["table"]), [])
            found.append((record.key(), record.value()))
        return len(marks)

    with site.postgres.connect(options="-c TimeZone=UTC") as source:
        source.execute(PRELUDE + "; CREATE PUBLICATION everything FOR ALL TABLES")
        for kind in TYPES:
            table, key = table_of(kind), kind.source if kind.is_key else "integer"
            source.execute(f"CREATE TABLE {table} (k {key} PRIMARY KEY, n integer, v {kind.source})")
            for n, value in enumerate(kind.values):
                source.execute(f"INSERT INTO {table} VALUES (%s, %s, %s)", (value if kind.is_key else n, n, value))
            rows[table] = source.execute(f"SELECT n, ({kind.converted.format('v')})::text FROM {table}").fetchall()
        start_connectors(site)
        eventually(count_marks, "the snapshots have begun", equals=len(MODES))
        for kind in TYPES:
            source.execute(f"UPDATE {table_of(kind)} SET n = n")
        source.execute("INSERT INTO mark VALUES (1)")
        eventually(count_marks, "all changes have arrived", equals=2 * len(MODES))
    consumer.close()
    return rows, events


def without_schema(record: bytes) -> bytes:
    """The bytes that JsonConverter writes with schemas.enable=false."""
    return record[record.index(b',"payload":') + len(b',"payload":') : -1]


def avro_type(schema: dict, defined: set) -> dict | list | str:
    """Translates a Connect schema as Confluent's AvroConverter does, which Maven Central lacks."""
    kind, name, parameters = schema["type"], schema.get("name"), schema.get("parameters", {})
    avro = {"type": AVRO_TYPES.get(kind, kind)}
    if name:
        avro["connect.name"] = name
    if name == "org.apache.kafka.connect.data.Decimal":
        precision = int(parameters.get("connect.decimal.precision", 64))
        avro |= {"logicalType": "decimal", "scale": int(parameters["scale"]), "precision": precision}
    elif kind == "array":
        avro["items"] = avro_type(schema["items"], defined)
    elif kind == "struct" and name in defined:
        avro = name
    elif kind == "struct":
        defined.add(name)
        avro |= {"name": name,
                 "fields": [{"name": f["field"], "type": avro_type(f, defined)} for f in schema["fields"]]}
    return ["null", avro] if schema.get("optional") else avro


def avro_datum(schema: dict, value):
    if value is None:
        return None
    match schema["type"]:
        case "struct":
            return {field["field"]: avro_datum(field, value[field["field"]]) for field in schema["fields"]}
        case "array":
            return [avro_datum(schema["items"], item) for item in value]
        case "bytes":
            return base64.b64decode(value)
        case "float" | "double":
            return float(value)
    return value


def as_avro(registry: SchemaRegistryClient, subject: str, records: list[bytes]) -> list[bytes]:
    schema = json.loads(records[0])["schema"]
    avro = avro_type(schema, set())
    header = b"\0" + registry.register_schema(subject, Schema(json.dumps(avro), "AVRO")).to_bytes(4)
    parsed, framed = fastavro.parse_schema(avro), []
    for record in records:
        payload = io.BytesIO()
        fastavro.schemaless_writer(payload, parsed, avro_datum(schema, json.loads(without_schema(record))))
        framed.append(header + payload.getvalue())
    return framed
