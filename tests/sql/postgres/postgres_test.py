"""Stock clients of PostgreSQL ask topics as tables."""

import datetime
import decimal
import pathlib
import socket
import struct
import subprocess
import threading
import time

import drivers
import pandas
import psycopg
import pytest
import sqlalchemy
from node import BINARY, Node, free_port
from waiting import PATIENCE_S, eventually

PASSWORD = "ses ame,="
ROWS = [(1, "look", decimal.Decimal("0.00")), (2, "buy", decimal.Decimal("12.50")), (3, "buy", None)]


class Database:
    """A node, and the table `events` in it."""

    def __init__(self, folder: pathlib.Path):
        self.node = Node(folder)
        self.port = self.node.postgres_port
        with self.connect() as connection:
            connection.execute("CREATE TABLE events (user_id BIGINT, action TEXT, price DECIMAL(18,2))")
            with connection.cursor() as cursor:
                cursor.executemany("INSERT INTO events VALUES (%s, %s, %s)", ROWS)

    def connect(self, **options) -> psycopg.Connection:
        options = {"user": "ann", "dbname": "dlog", "autocommit": True, **options}
        return psycopg.connect(host="127.0.0.1", port=self.port, **options)

    def psql(self, *commands: str, text: str = "") -> str:
        words = [word for command in commands for word in ("-c", command)]
        place = ["-h", "127.0.0.1", "-p", str(self.port), "-U", "ann", "-d", "dlog"]
        return drivers.run(["psql", "-X", "-A", "-t", "-v", "ON_ERROR_STOP=1", *place, *words], text)

    @property
    def url(self) -> str:
        return f"postgresql+psycopg://ann@127.0.0.1:{self.port}/dlog"


@pytest.fixture(scope="module")
def database(tmp_path_factory):
    made = Database(tmp_path_factory.mktemp("postgres"))
    with made.node:
        yield made


def test_psql_asks_and_describes(database):
    assert database.psql("SELECT user_id, action, price FROM events ORDER BY 1") == "1|look|0.00\n2|buy|12.50\n3|buy|\n"
    assert "public|events|table|" in database.psql(r"\dt")
    described = database.psql(r"\d events")
    assert "user_id|bigint" in described and "price|numeric(18,2)" in described
    assert database.psql(r"\l").startswith("dlog|")
    with pytest.raises(AssertionError, match="missing does not exist"):
        database.psql("SELECT * FROM missing")


def test_psql_copies(database):
    database.psql("CREATE TABLE copied (a BIGINT, b TEXT)")
    lines = '1,"x, ""y"""\n2,\n'
    database.psql("COPY copied (a, b) FROM STDIN WITH (FORMAT csv)", text=lines)
    assert database.psql("COPY (SELECT a, b FROM copied ORDER BY a) TO STDOUT WITH (FORMAT csv)") == lines
    assert database.psql("COPY (SELECT b FROM copied WHERE a = 2) TO STDOUT") == "\\N\n"


@pytest.mark.parametrize("binary", [False, True])
def test_psycopg_reads_all_types(database, binary):
    with database.connect() as connection, connection.cursor(binary=binary) as cursor:
        cursor.execute(
            "SELECT true, 1::SMALLINT, 2::INTEGER, 3::BIGINT, 0.5::FLOAT, 1e300::DOUBLE, DATE '2024-02-29', "
            "TIME '01:02:03.5', TIMESTAMP '2024-02-29 01:02:03', TIMESTAMPTZ '2024-02-29 01:02:03+00', "
            "-12.50::DECIMAL(9,2), INTERVAL '3 days 4 hours', '00112233-4455-6677-8899-aabbccddeeff'::UUID, "
            "'grüß', '{\"a\": 1}'::JSON, '\\x00\\xFF'::BLOB, [1, NULL, 3], NULL"
        )
        row = cursor.fetchone()
        when = datetime.datetime(2024, 2, 29, 1, 2, 3)
        assert row[:10] == (
            True, 1, 2, 3, 0.5, 1e300, when.date(), datetime.time(1, 2, 3, 500_000), when,
            when.replace(tzinfo=datetime.timezone.utc),
        )
        assert row[10:12] == (decimal.Decimal("-12.50"), datetime.timedelta(days=3, hours=4))
        assert str(row[12]) == "00112233-4455-6677-8899-aabbccddeeff"
        assert row[13:] == ("grüß", {"a": 1}, b"\0\xff", [1, None, 3], None)


@pytest.mark.parametrize("binary", [False, True])
def test_psycopg_sends_parameters(database, binary):
    mark = "%b" if binary else "%t"
    with database.connect() as connection:
        query = f"SELECT action FROM events WHERE user_id = ANY({mark}) AND action <> {mark} ORDER BY user_id"
        assert connection.execute(query, ([1, 2, 3], "look")).fetchall() == [("buy",), ("buy",)]
        sent = (7, 0.5, datetime.date(2024, 2, 29), None)
        assert connection.execute(f"SELECT {mark}, {mark}, {mark}, {mark}", sent).fetchone() == sent


def test_psycopg_transactions_cursors_and_pipelines(database):
    with database.connect(autocommit=False) as connection:
        with connection.cursor(name="some") as cursor:
            cursor.execute("SELECT * FROM range(1000)")
            assert cursor.fetchmany(3) == [(0,), (1,), (2,)]
            assert len(cursor.fetchall()) == 997
        connection.rollback()
        connection.execute("INSERT INTO events VALUES (9, 'never', 1)")
        with pytest.raises(psycopg.errors.UndefinedTable):
            connection.execute("SELECT * FROM missing")
        with pytest.raises(psycopg.errors.InFailedSqlTransaction):
            connection.execute("SELECT 1")
        connection.rollback()
        with connection.pipeline():
            numbers = [connection.execute("SELECT %s::INTEGER", (number,)) for number in range(20)]
        assert [cursor.fetchone() for cursor in numbers] == [(number,) for number in range(20)]
        assert connection.execute("SELECT count(*) FROM events WHERE user_id = 9").fetchone() == (0,)


def test_statements_are_prepared_in_sql(database):
    with database.connect() as connection:
        connection.execute("CREATE TABLE accounts (id BIGINT PRIMARY KEY, balance DECIMAL(18,2))")
        connection.execute("PREPARE make (BIGINT, DECIMAL(18,2)) AS INSERT INTO accounts VALUES ($1, $2)")
        connection.execute("PREPARE look AS SELECT balance FROM accounts WHERE id = $1")
        for number in range(3):
            connection.execute(f"EXECUTE make ({number}, {number} * 2.5)")
            assert connection.execute(f"EXECUTE look ({number})").fetchone() == (number * decimal.Decimal("2.50"),)
        connection.execute("DEALLOCATE look")
        with pytest.raises(psycopg.errors.InvalidSqlStatementName):
            connection.execute("EXECUTE look (1)")


def test_pgadmin_finds_the_database_and_its_aliases(database):
    with database.connect() as connection:
        found = connection.execute("""SELECT datname AS Name, 1 AS "Kept" FROM pg_database WHERE oid > 16383""")
        assert [column.name for column in found.description] == ["name", "Kept"]
        assert found.fetchall() == [("dlog", 1)]


def test_a_connection_brings_its_settings(database):
    options = r"-c statement_timeout=300001 --application-name=two\ words -c TimeZone=Asia/Tokyo"
    with database.connect(options=options) as connection:
        shown = [connection.execute(f"SHOW {name}").fetchone()[0] for name in ("statement_timeout", "application_name")]
        assert shown == ["300001ms", "two words"]
        noon = connection.execute("SELECT TIMESTAMPTZ '2026-12-22 12:00+00'::VARCHAR").fetchone()[0]
        assert noon == "2026-12-22 21:00:00+09"
    for wrong in ("-c no_such_thing=1", "-c client_encoding=EUC_JP", "-c timezone=Nowhere/Land", "-x"):
        with pytest.raises(psycopg.OperationalError):
            database.connect(options=wrong)


@pytest.mark.parametrize("binary", [False, True])
def test_numeric_columns_keep_the_digits_of_python(database, binary):
    name = f"measured_{binary}"
    values = [decimal.Decimal(text) for text in ("0.123456", "1E-7", "-12345678901234567890.000000000000000001", "7")]
    with database.connect() as connection, connection.cursor(binary=binary) as cursor:
        cursor.execute(f"CREATE TABLE {name} (n NUMERIC)")
        for value in [*values, 123456789.123]:
            cursor.execute(f"INSERT INTO {name} VALUES (%s)", [value])
        rows = cursor.execute(f"SELECT n FROM {name} ORDER BY _offset").fetchall()
        assert [row[0] for row in rows] == [*values, decimal.Decimal("123456789.123")]
        assert cursor.execute("SELECT %s::numeric", [values[0]]).fetchone() == (values[0],)
        with pytest.raises(psycopg.errors.NumericValueOutOfRange):
            cursor.execute(f"INSERT INTO {name} VALUES (%s)", [decimal.Decimal("1E-19")])


def test_parameters_are_what_python_has(database):
    with database.connect() as connection:
        ask = connection.execute
        ask("PREPARE more(int) AS SELECT 1.5 + $1")
        assert ask("EXECUTE more(1)").fetchone() == (decimal.Decimal("2.5"),)
        price = "SELECT price * %s FROM events WHERE user_id = %s"
        assert ask(price, (3, 2)).fetchone() == (decimal.Decimal("37.50"),)
        assert ask(price, (decimal.Decimal("1.1"), 2)).fetchone() == (decimal.Decimal("13.750"),)
        ten, nine = decimal.Decimal(10), decimal.Decimal(9)
        assert ask("SELECT %s < %s, greatest(%s, %s)", (ten, nine, ten, nine)).fetchone() == (False, ten)
        ask("CREATE TABLE lists (id INT PRIMARY KEY, a INT[])")
        ask("INSERT INTO lists VALUES (1, %s)", ([1, 2],))
        assert ask("SELECT a FROM lists").fetchone() == ([1, 2],)


def test_a_read_only_connection_cannot_write(database):
    with database.connect(autocommit=False) as connection:
        connection.read_only = True
        with pytest.raises(psycopg.errors.ReadOnlySqlTransaction, match="cannot execute INSERT in a read-only"):
            connection.execute("INSERT INTO events VALUES (9, 'look', 0)")


def test_a_statement_is_cancelled(database):
    with database.connect() as connection:
        is_over = threading.Event()

        def cancel() -> None:
            """More than once: what comes before the statement has begun ends nothing."""
            while not is_over.wait(0.3):
                connection.cancel()

        canceller = threading.Thread(target=cancel)
        canceller.start()
        try:
            with pytest.raises(psycopg.errors.QueryCanceled):
                connection.execute("SELECT sum(a.range * b.range % 7) FROM range(10000000) a, range(10000000) b")
        finally:
            is_over.set()
            canceller.join()
        assert connection.execute("SELECT 1").fetchone() == (1,)


def test_a_statement_that_takes_too_long_is_ended(database):
    slow = "SELECT sum(a.range * b.range % 7) FROM range(10000000) a, range(10000000) b"
    with database.connect() as connection:
        connection.execute("SET statement_timeout = '300ms'")
        with pytest.raises(psycopg.errors.QueryCanceled, match="due to statement timeout"):
            connection.execute(slow)
        eventually(lambda: connection.execute("SELECT 1").fetchone(), equals=(1,), ignoring=psycopg.OperationalError)
    command = [str(BINARY), "sql", "--bootstrap", database.node.bootstrap, "--timeout-ms", "5000", "-c", slow]

    def error() -> str:
        ended = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        assert ended.returncode == 1
        return ended.stderr

    # The command gives the node only one more second to report the timeout.
    eventually(error, "the node's error arrives in time", until=lambda text: "due to statement timeout" in text)


def test_sqlalchemy_and_pandas(database):
    engine = sqlalchemy.create_engine(database.url)
    inspector = sqlalchemy.inspect(engine)
    assert "events" in inspector.get_table_names()
    columns = {column["name"]: str(column["type"]) for column in inspector.get_columns("events")}
    assert columns == {"user_id": "BIGINT", "action": "TEXT", "price": "NUMERIC(18, 2)"}
    assert inspector.get_pk_constraint("events")["constrained_columns"] == []
    assert inspector.get_indexes("events") == inspector.get_foreign_keys("events") == []
    events = sqlalchemy.Table("events", sqlalchemy.MetaData(), autoload_with=engine)
    with engine.connect() as connection:
        bought = sqlalchemy.select(events.c.user_id).where(events.c.action == "buy").order_by(events.c.user_id)
        assert connection.execute(bought).scalars().all() == [2, 3]
    frame = pandas.read_sql("SELECT action, count(*) AS n FROM events GROUP BY ALL ORDER BY n", engine)
    assert frame.to_dict("list") == {"action": ["look", "buy"], "n": [1, 2]}


def test_jdbc(database):
    jars = drivers.CACHE / "jars/clients"
    lines = drivers.run(["java", "-cp", f"{jars}/*", str(drivers.HERE / "java/Sql.java"), str(database.port), "events"])
    said = dict(line.partition(" ")[::2] for line in lines.splitlines())
    assert said == {
        "product": "PostgreSQL", "schemas": "information_schema,pg_catalog,public", "tables": "events",
        "columns": "int8,text,numeric", "keys": "", "indexes": "", "prepared": "2,3", "fetched": "1000",
    }


def startup(socket_: socket.socket) -> None:
    body = struct.pack("!I", 3 << 16) + b"user\0ann\0\0"
    socket_.sendall(struct.pack("!I", len(body) + 4) + body)
    while b"Z\0\0\0\5I" not in socket_.recv(65536):
        pass


HOSTILE = {
    "huge": b"Q\x7f\xff\xff\xff" + b"x" * 100, "negative": b"Q\xff\xff\xff\xff", "short": b"Q\0\0\0\3",
    "unknown": b"!\0\0\0\4", "bind": b"B\0\0\0\x0c\0\0\0\1\0\0\xff\xff", "password": b"p\0\0\0\4",
}


@pytest.mark.parametrize("name", HOSTILE)
def test_hostile_messages_are_answered(database, name):
    with socket.create_connection(("127.0.0.1", database.port), timeout=PATIENCE_S) as client:
        startup(client)
        client.sendall(HOSTILE[name])
        assert b"08P01" in client.recv(65536)
    assert database.psql("SELECT 1") == "1\n"


@pytest.mark.parametrize("first", [b"\0\0\0\0", b"\x7f\xff\xff\xff", b"GET / HTTP/1.1\r\n\r\n", b"\0\0\0\x08\0\0"])
def test_hostile_first_messages_end_the_connection(database, first):
    with socket.create_connection(("127.0.0.1", database.port), timeout=PATIENCE_S) as client:
        client.sendall(first)
        client.shutdown(socket.SHUT_WR)
        assert client.recv(65536) == b""


def test_a_client_that_stops_reading_holds_no_memory(database):
    before = database.node.resident_bytes()
    with socket.create_connection(("127.0.0.1", database.port), timeout=PATIENCE_S) as client:
        startup(client)
        query = b"SELECT repeat('x', 1000) FROM range(10000000)\0"
        client.sendall(b"Q" + struct.pack("!I", len(query) + 4) + query)
        client.recv(1000)
        time.sleep(1)
        assert database.node.resident_bytes() - before < 300 << 20
        assert database.psql("SELECT 1") == "1\n"


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    """A node whose clients encrypt and sign in."""
    folder = tmp_path_factory.mktemp("guarded")
    certificate = folder / "node.pem"
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-days", "2", "-subj", "/CN=127.0.0.1", "-addext",
         "subjectAltName=IP:127.0.0.1", "-keyout", certificate, "-out", folder / "certificate.pem"],
        check=True, capture_output=True,
    )
    with certificate.open("a") as file:
        file.write((folder / "certificate.pem").read_text())
    port = free_port()
    settings = {"postgres": f"sasl+tls://127.0.0.1:{port}", "ssl-keystore-location": str(certificate)}
    with Node(folder / "node", settings) as node:
        eventually(lambda: "ready" in node.log)
        words = [str(BINARY), "user", "add", "ann", "--bootstrap", node.bootstrap, "--password-file", "-"]
        drivers.run(words, PASSWORD)
        yield {"host": "127.0.0.1", "port": port, "dbname": "dlog", "user": "ann"}


def test_clients_encrypt_and_sign_in(guarded):
    place, password = guarded, PASSWORD
    with psycopg.connect(**place, password=password, sslmode="require") as connection:
        assert connection.execute("SELECT 1").fetchone() == (1,)
        assert connection.pgconn.ssl_in_use
    for wrong in ({"password": "sesame"}, {"password": password, "user": "bob"}, {"password": ""}):
        with pytest.raises(psycopg.OperationalError):
            psycopg.connect(**{**place, **wrong}, sslmode="require")
    with pytest.raises(psycopg.OperationalError, match="sslmode=require"):
        psycopg.connect(**place, password=password, sslmode="disable")
