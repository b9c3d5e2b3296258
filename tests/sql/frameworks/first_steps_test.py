"""Each framework takes its first steps on a node and on PostgreSQL. It must print the same on both."""

import os
import pathlib
import subprocess
import sys
import tempfile

import pytest
from drivers import CACHE, built_with_go
from node import Node
from postgresql import PostgreSql
from selection import require_installed

HERE = pathlib.Path(__file__).parent
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", CACHE / "jars/sql-frameworks/*"]
DJANGO = [sys.executable, HERE / "django_site/first_steps.py"]

# The commands of each framework, given the server's JDBC address.
FRAMEWORKS = {
    "active_record": lambda _: [["ruby", HERE / "active_record.rb"]],
    "django": lambda _: [["env", f"LIBRARY_VERSION={version}", *DJANGO] for version in (1, 2)],
    "sqlalchemy": lambda _: [[sys.executable, HERE / "sqlalchemy_alembic.py"]],
    "sequelize": lambda _: [["node", HERE / "sequelize.js"]],
    "typeorm": lambda _: [["node", HERE / "typeorm.js"]],
    "gorm": lambda _: [[built_with_go("first-steps-gorm", HERE / "gorm")]],
    "hibernate": lambda address: [[*JAVA, HERE / "HibernateSteps.java", address]],
    "flyway": lambda address: [[*JAVA, HERE / "FlywaySteps.java", address, HERE / "flyway"]],
    "liquibase": lambda address: [[*JAVA, HERE / "LiquibaseSteps.java", address, HERE / "liquibase"]],
}


def printed_by(framework: str, port: int, database: str) -> list[str]:
    server = {"PGHOST": "127.0.0.1", "PGPORT": str(port), "PGUSER": "ann", "PGDATABASE": database}
    environment = os.environ | server | {"NODE_PATH": str(CACHE / "npm/node_modules")}
    lines = []
    with tempfile.TemporaryDirectory() as folder:
        for command in FRAMEWORKS[framework](f"jdbc:postgresql://127.0.0.1:{port}/{database}?user=ann"):
            ran = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=300)
            assert ran.returncode == 0, f"{ran.stdout[-1000:]}\n{ran.stderr[-6000:]}"
            lines += ran.stdout.splitlines()
    assert lines[-1] == "done"
    return lines


@pytest.fixture
def postgresql():
    """A server with an empty database that has the name of a node's."""
    with tempfile.TemporaryDirectory() as folder:
        server = PostgreSql(pathlib.Path(folder) / "postgresql", {"fsync": "off", "timezone": "UTC"})
        try:
            with server.connect() as connection:
                connection.execute("CREATE DATABASE dlog")
            yield server
        finally:
            server.close()


@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_a_framework_sees_what_it_sees_on_postgresql(framework, postgresql):
    require_installed("ruby", CACHE / "jars/sql-frameworks", CACHE / "npm/node_modules")
    expected = printed_by(framework, postgresql.port, "dlog")
    with Node() as node:
        assert printed_by(framework, node.postgres_port, "dlog") == expected
