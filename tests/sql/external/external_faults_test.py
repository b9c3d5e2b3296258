"""External tables and COPY on stores that reject, hang, vanish or change, with each client of the node."""

import concurrent.futures
import contextlib
import http.client
import http.server
import itertools
import os
import signal
import threading
import urllib.parse

import object_servers
import psycopg
import pytest
from dlog_command import dlog, dlog_at
from node import BINARY, Node, children_of
from object_servers import BUCKET, S3_KEY, S3_SECRET
from selection import require_installed
from sql_clients import connect
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full
NUMBERS = itertools.count()
FIXED_KEY = {"AWS_ACCESS_KEY_ID": S3_KEY, "AWS_SECRET_ACCESS_KEY": S3_SECRET}
# More than one range, and of the same size for each letter.
ROWS = "(SELECT repeat('{}', 99) AS s FROM range(120000))"


class Proxy(http.server.ThreadingHTTPServer):
    """Forwards requests to `endpoint`. If `before(request)` returns a text, that is the response instead."""

    request_queue_size = 128

    class Handler(http.server.BaseHTTPRequestHandler):
        def forward(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status, headers, content = 200, [], self.server.before(self)
            if content is None:
                with contextlib.closing(http.client.HTTPConnection(self.server.target, timeout=PATIENCE_S)) as store:
                    store.request(self.command, self.path, body, dict(self.headers))
                    reply = store.getresponse()
                    status, headers, content = reply.status, reply.getheaders(), reply.read()
            self.server.served.append((self.command, self.path, status))
            self.send_response(status)
            for name, value in headers:
                if name.lower() not in ("transfer-encoding", "connection"):
                    self.send_header(name, value)
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(content)

        do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward

        def log_message(self, *_):
            pass

    def __init__(self, endpoint: str):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.target, self.before, self.served = endpoint.removeprefix("http://"), lambda _: None, []
        self.endpoint = f"http://127.0.0.1:{self.server_address[1]}"
        self.arrived, self.released = threading.Event(), threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def hold(self, matches=lambda _: True) -> None:
        def before(request):
            if matches(request):
                self.arrived.set()
                self.released.wait()

        self.before = before

    def handle_error(self, *_):
        pass  # A cancelled client closes its connection.


@contextlib.contextmanager
def node_with(folder, variables: dict[str, str], settings: dict[str, str] | None = None):
    with pytest.MonkeyPatch.context() as patch:
        object_servers.isolate(patch, folder)
        for name, value in variables.items():
            patch.setenv(name, value)
        started = Node(folder / "node", settings)
    with started:
        yield started


@pytest.fixture(scope="module", params=["builtin", "s3", "az", "gs"])
def client(request) -> str:
    if request.param != "builtin":
        require_installed(BINARY.with_name("dlog-objects"))
    return request.param


@pytest.fixture(scope="module")
def server(client, tmp_path_factory):
    with object_servers.SERVERS.get(client, object_servers.s3_server)(tmp_path_factory.mktemp("store")) as running:
        if client == "builtin":
            running.variables = FIXED_KEY
        yield running


@pytest.fixture(scope="module")
def node(server, tmp_path_factory):
    with node_with(tmp_path_factory.mktemp("node"), server.variables) as running:
        yield running


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


@pytest.fixture
def proxy(server):
    with Proxy(server.endpoint) as running:
        yield running
        running.released.set()
        running.shutdown()


def only(*clients: str):
    return pytest.mark.parametrize("client", clients, indirect=True)


def table_on(sql, url: str) -> str:
    name = f"t{next(NUMBERS)}"
    sql.execute(f"CREATE EXTERNAL TABLE {name} (s TEXT) STORED AS CSV LOCATION '{url}'")
    return name


def via(proxy: Proxy, url: str) -> str:
    return url.partition("?")[0] + f"?endpoint={proxy.endpoint}"


def test_keys_are_literal_and_a_location_gives_its_endpoint(server, sql):
    root = f"{server.scheme}://{BUCKET}/keys/"
    sql.execute(f"CREATE EXTERNAL LOCATION keys URL '{server.url('keys/')}'")
    keys = ["%2e%2e/a.csv", "a b/ü+#&=;.csv", "a%20b/c.csv", "d/" * 12 + "deep.csv"]
    for key in keys:
        sql.execute(f"COPY (SELECT 'x' AS s) TO '{root}{key}'")
    sql.execute(f"COPY (SELECT 'x' AS s) TO '{server.url('keys-secret/a.csv')}'")
    found = sql.execute(f"SELECT _file, s FROM {table_on(sql, root)} ORDER BY 1").fetchall()
    assert found == [(root + key, "x") for key in keys]
    assert sql.execute(f"FROM {table_on(sql, root + keys[1])}").fetchall() == [("x",)]
    with pytest.raises(psycopg.errors.UndefinedObject, match="keys/a does not exist"):
        sql.execute(f"FROM {table_on(sql, root + 'a')}")


def test_an_object_that_is_replaced_between_ranges_is_an_error(server, node, sql, proxy):
    url = server.url("changing.csv")
    sql.execute(f"COPY {ROWS.format('a')} TO '{url}'")
    query = f"SELECT min(s[1]), max(s[1]), count(*) FROM {table_on(sql, via(proxy, url))}"
    assert sql.execute(query).fetchall() == [("a", "a", 120000)]
    downloads = itertools.count()

    def replace(request):
        is_download = "alt=media" in request.path or "Range" in request.headers or "x-ms-range" in request.headers
        if is_download and next(downloads) == 1:
            with connect(node) as other:
                other.execute(f"COPY {ROWS.format('b')} TO '{url}'")

    proxy.before = replace
    with pytest.raises(psycopg.errors.ObjectNotInPrerequisiteState, match="changing.csv"):
        sql.execute(query)
    assert sql.execute(query).fetchall() == [("b", "b", 120000)]


def test_a_missing_bucket_is_not_an_empty_table(server, sql):
    for path in ("sales/", "sales.csv"):
        with pytest.raises(psycopg.Error, match="vanished"):
            sql.execute(f"FROM {table_on(sql, server.url(path, 'vanished'))}")


@only("builtin", "s3", "az")
def test_wrong_credentials_are_an_error_without_the_secret(client, server, tmp_path):
    secret = "d3Jvbmctc2VjcmV0"
    with object_servers.aws_role(secret) as role:
        wrong = {"builtin": {"AWS_SECRET_ACCESS_KEY": secret}, "s3": role, "az": {"AZURE_STORAGE_KEY": secret}}[client]
        with node_with(tmp_path, server.variables | wrong) as node, connect(node) as sql:
            assert set(children_of(node.pid)) <= set(node.engines[:1]), "dlog-objects starts at first use"
            # MinIO does not check the signature of the SDK's single-part uploads.
            for statement in (f"COPY {ROWS.format('a')} TO '{server.url('denied/a.csv')}'",
                              f"CREATE EXTERNAL TABLE t LOCATION '{server.url('denied/')}'"):
                with pytest.raises(psycopg.errors.IoError, match=f"{BUCKET}/?.*") as failure:
                    sql.execute(statement)
                assert "check" in failure.value.diag.message_hint and secret not in str(failure.value) + node.log
            assert node.metric("dlog_sql_object_failures_total") == 2


def test_a_hung_store_delays_neither_a_cancel_nor_a_shutdown(client, server, proxy, tmp_path):
    with node_with(tmp_path, server.variables) as node, connect(node) as sql:
        sql.execute(f"COPY (SELECT 'x' AS s) TO '{server.url('hung/a.csv')}'")
        hung, healthy = (table_on(sql, url) for url in (via(proxy, server.url("hung/")), server.url("hung/")))
        engines = node.engines
        proxy.hold()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            # The built-in client cancels its requests, so they cannot use up the engine's four listings.
            for _ in range(6 if client == "builtin" else 1):
                proxy.arrived.clear()
                query = pool.submit(sql.execute, f"FROM {hung}")
                assert proxy.arrived.wait(PATIENCE_S)
                sql.cancel()
                assert isinstance(query.exception(PATIENCE_S), psycopg.errors.QueryCanceled)
        assert sql.execute(f"FROM {healthy}").fetchall() == [("x",)] and node.engines == engines
        assert node.stop() == 0


@only("builtin")
@pytest.mark.parametrize("end", ["cancel", "engine"])
def test_an_interrupted_upload_is_aborted(client, server, node, sql, proxy, end):
    url = server.url(f"aborted/{end}.csv")
    proxy.hold(lambda request: "partNumber=2" in request.path)
    statement = f"COPY (SELECT repeat('x', 999) AS s FROM range(1000000000)) TO '{via(proxy, url)}'"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        query = pool.submit(sql.execute, statement)
        assert proxy.arrived.wait(PATIENCE_S)
        if end == "cancel":
            sql.cancel()
        else:
            os.kill(*node.engines, signal.SIGKILL)
        assert isinstance(query.exception(PATIENCE_S), psycopg.OperationalError)
    proxy.released.set()
    eventually(lambda: [status for method, _, status in proxy.served if method == "DELETE"], equals=[204])
    with connect(node) as other, pytest.raises(psycopg.errors.UndefinedObject):
        other.execute(f"FROM {table_on(other, url)}")


def listing(keys: list[str], token: str = "") -> bytes:
    contents = "".join(f"<Contents><Key>{key}</Key><Size>1</Size></Contents>" for key in keys)
    more = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{token}</NextContinuationToken>" if token else ""
    return f"<ListBucketResult>{contents}{more}</ListBucketResult>".encode()


@only("builtin")
def test_a_listing_is_bounded_and_skips_no_key(client, server, sql, proxy):
    def endless(request) -> bytes:
        page = int(urllib.parse.parse_qs(request.path.partition("?")[2]).get("continuation-token", ["0"])[0])
        return listing([f"many/{page}-{number}.txt" for number in range(10_000)], str(page + 1))

    proxy.before = endless
    for glob, limit in (("*.txt", "100,000 objects"), ("*.csv", "too many objects")):
        with pytest.raises(psycopg.errors.ProgramLimitExceeded, match=limit):
            sql.execute(f"FROM {table_on(sql, via(proxy, server.url('many/' + glob)))}")
    for key in ("many/../secret.csv", "many//a.csv", "many/a\\b.csv"):
        proxy.before = lambda _: listing([key])
        with pytest.raises(psycopg.errors.InvalidParameterValue, match="not supported"):
            sql.execute(f"FROM {table_on(sql, via(proxy, server.url('many/**/*.csv')))}")


@only("builtin")
def test_a_url_above_the_tiers_prefix_fails_for_ordinary_users(client, server, tmp_path):
    with node_with(tmp_path, FIXED_KEY) as node, connect(node) as sql:
        sql.execute(f"COPY (SELECT 'x' AS s) TO '{server.url('shared/tier/a.csv')}'")
    with node_with(tmp_path, FIXED_KEY, {"tier": server.url("shared/tier")}) as node:
        with connect(node) as sql:
            table = table_on(sql, server.url("shared/"))
            assert sql.execute(f"FROM {table}").fetchall() == [("x",)]
        dlog_at(f"unix:{node.data}/dlog.sock", "acl", "add", "--allow", "*", "-o", "read", "--topic", table)
        with connect(node) as sql, pytest.raises(psycopg.errors.InsufficientPrivilege, match="tiered storage"):
            sql.execute(f"FROM {table}")


def test_reads_count_against_the_fetch_quota(tmp_path):
    (tmp_path / "lake").mkdir()
    with node_with(tmp_path, {}, {"external-dir": str(tmp_path / "lake")}) as node, connect(node) as sql:
        sql.execute(f"COPY {ROWS.format('a')} TO 'file://{tmp_path}/lake/a.csv'")
        query = f"SELECT count(*) FROM {table_on(sql, f'file://{tmp_path}/lake/')}"
        assert sql.execute(query).fetchall() == [(120000,)]
        size = (tmp_path / "lake/a.csv").stat().st_size
        assert node.metric("dlog_sql_object_read_bytes_total") >= size
        assert node.metric("dlog_sql_object_written_bytes_total") == size
        dlog(node, "quota", "set", "--client-id", "dlog-sql", "consumer_byte_rate=1000")
        sql.execute("SET statement_timeout = '3s'")
        with pytest.raises(psycopg.errors.QueryCanceled):
            sql.execute(query)
