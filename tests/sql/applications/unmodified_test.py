"""Unmodified applications run on a node and on PostgreSQL, and must print the same on both.

`application_steps.py` describes their programs and the two phases.
"""

import contextlib
import dataclasses
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator

import psycopg
import pytest
from node import ROOT, Node, free_port
from postgresql import PostgreSql
from selection import require_installed

pytestmark = pytest.mark.full

HERE = pathlib.Path(__file__).parent
PYTHON = ROOT / ".cache/applications/bin/python"
GITEA = ROOT / ".cache/gitea/bin/gitea"
ODBC_LIBRARIES = ROOT / ".cache/psqlodbc/lib"
TIMEOUT_S = 900

# The database of each application. Some use the default database, and the others one that was created for them.
DATABASES = {"dbt": "dlog", "dlt": "dlog", "sqlmesh": "warehouse", "gitea": "gitea", "optuna": "optuna",
             "langgraph": "dlog", "odbc": "dlog"}
WITHOUT_TELEMETRY = {"DO_NOT_TRACK": "1", "RUNTIME__DLTHUB_TELEMETRY": "false", "LANGSMITH_TRACING": "false",
                     "SQLMESH__DISABLE_ANONYMIZED_ANALYTICS": "true"}


def run(command: list, input: str = "", **options) -> str:
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen(command, text=True, process_group=0, **pipes, **options) as process:
        try:
            output, errors = process.communicate(input, TIMEOUT_S)
        finally:
            with contextlib.suppress(ProcessLookupError):  # A server that the program started must not outlive it.
                os.killpg(process.pid, signal.SIGKILL)
    assert process.returncode == 0, f"{output[-1000:]}\n{errors[-6000:]}"
    return output


@dataclasses.dataclass
class Application:
    name: str
    directory: pathlib.Path  # Its working and home directory. Gitea stores this path in its repositories.

    def url(self, port: int) -> str:
        return f"postgresql://ann@127.0.0.1:{port}/{DATABASES[self.name]}"

    def step(self, phase: str, port: int) -> list[str]:
        environment = os.environ | WITHOUT_TELEMETRY | {
            "PGHOST": "127.0.0.1", "PGPORT": str(port), "PGUSER": "ann", "PGDATABASE": DATABASES[self.name],
            "HOME": str(self.directory), "PYTHONPATH": str(ROOT / "tests/support"),
            "GITEA": str(GITEA), "HTTP_PORT": str(free_port()), "PSQLODBC": str(ODBC_LIBRARIES / "psqlodbcw.so"),
        }
        if self.name == "odbc":
            environment["LD_LIBRARY_PATH"] = str(ODBC_LIBRARIES)
        self.directory.mkdir(exist_ok=True)
        lines = run([PYTHON, HERE / f"{self.name}_steps.py", phase], cwd=self.directory, env=environment).splitlines()
        assert lines[-1] == "done"
        return lines

    def rows(self, port: int) -> dict[str, list[str]]:
        """Returns the rows of each table and view, sorted as text."""
        with psycopg.connect(self.url(port), autocommit=True) as connection:
            names = connection.execute("""
                SELECT format('%I.%I', table_schema, table_name) FROM information_schema.tables
                WHERE table_schema NOT IN ('pg_catalog', 'information_schema')""").fetchall()
            return {name: sorted(map(repr, connection.execute(f"SELECT * FROM {name}"))) for (name,) in names}

    @contextlib.contextmanager
    def postgresql(self) -> Iterator[int]:
        """Yields the port of a server with the application's empty database."""
        with tempfile.TemporaryDirectory() as folder:
            server = PostgreSql(pathlib.Path(folder, "postgresql"), {"fsync": "off", "timezone": "UTC"})
            with contextlib.closing(server):
                with server.connect() as connection:
                    connection.execute(f"CREATE DATABASE {DATABASES[self.name]}")
                yield server.port

    @contextlib.contextmanager
    def node(self) -> Iterator[int]:
        """Yields the port of a node with the application's empty database, and empties the application's directory."""
        shutil.rmtree(self.directory, ignore_errors=True)
        with Node() as node:
            if DATABASES[self.name] != "dlog":
                with psycopg.connect(self.url(node.postgres_port), dbname="postgres", autocommit=True) as connection:
                    connection.execute(f"CREATE DATABASE {DATABASES[self.name]}")
            yield node.postgres_port

    def dump(self, port: int) -> str:
        return run(["pg_dump", "--no-owner", "--no-privileges", self.url(port)])

    def restore(self, dump: str, port: int) -> None:
        run(["psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", self.url(port)], input=dump)


@dataclasses.dataclass
class Expected:
    """The results on PostgreSQL. The dump, the rows and the files are those after the first phase."""

    first: list[str]
    dump: str
    rows: dict[str, list[str]]
    files: pathlib.Path
    again: list[str] = dataclasses.field(default_factory=list)


@pytest.fixture(scope="module", params=DATABASES)
def application(request, tmp_path_factory) -> Application:
    require_installed(PYTHON, *{"gitea": [GITEA], "odbc": [ODBC_LIBRARIES]}.get(request.param, []))
    return Application(request.param, tmp_path_factory.mktemp(request.param) / "home")


@pytest.fixture(scope="module")
def expected(application) -> Expected:
    with application.postgresql() as port:
        result = Expected(application.step("first", port), application.dump(port), application.rows(port),
                          shutil.copytree(application.directory, application.directory.with_name("after_first")))
        assert any(result.rows.values())
        result.again = application.step("again", port)
    return result


def test_an_application_behaves_as_on_postgresql_and_can_move_to_it(application, expected):
    with application.node() as port:
        assert application.step("first", port) == expected.first
        assert application.step("again", port) == expected.again
        with application.postgresql() as other_port:
            application.restore(application.dump(port), other_port)
            assert application.rows(other_port) == application.rows(port)


def test_an_application_continues_on_a_dump_from_postgresql(application, expected):
    with application.node() as port:
        application.restore(expected.dump, port)
        assert application.rows(port) == expected.rows
        shutil.copytree(expected.files, application.directory)
        assert application.step("again", port) == expected.again
