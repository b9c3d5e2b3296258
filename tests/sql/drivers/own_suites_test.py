"""The tests that asyncpg and pgx have of their own, against a node and against PostgreSQL.
docs/guides/sql/postgresql-compatibility.md says which of them cannot pass."""

import hashlib
import pathlib
import subprocess
import sys
import tarfile

import pytest
import suites
from node import Node
from postgresql import PostgreSql

HERE = pathlib.Path(__file__).parent
ASYNCPG = "asyncpg-0.32.0"
ASYNCPG_SHA256 = "45e64e56714d888330b884aad1dfb363d0bf43fb343e3d1a8968525f3bade478"


def asyncpg_sources(folder: pathlib.Path) -> pathlib.Path:
    pytest.importorskip("asyncpg")
    pytest.importorskip("pytest_timeout")
    download = ["download", "-q", "--no-deps", "--no-binary", "asyncpg", "-d", folder, ASYNCPG.replace("-", "==")]
    subprocess.run([sys.executable, "-m", "pip", *download], check=True, timeout=600)
    archive = folder / f"{ASYNCPG}.tar.gz"
    assert hashlib.sha256(archive.read_bytes()).hexdigest() == ASYNCPG_SHA256
    with tarfile.open(archive) as sources:
        sources.extractall(folder)
    return folder / ASYNCPG


# `floor` is a little below the number that passes, since some tests depend on the time that things take.
@pytest.mark.parametrize("driver, floor", [("asyncpg", 180), ("pgx", 440)])
def test_enough_of_the_tests_pass_that_postgresql_passes(tmp_path, postgres_path, driver, floor):
    suite = getattr(suites, driver)
    sources = asyncpg_sources(tmp_path) if driver == "asyncpg" else HERE / "pgx"
    server = PostgreSql(postgres_path, {"fsync": "off"})
    try:
        server.connect().close()
        wanted = [name for name, fault in suite(sources, server.port).items() if not fault]
    finally:
        server.close()
    with Node(tmp_path / "node") as node:
        results = suite(sources, node.postgres_port)
    failed = {name: results.get(name, "did not run") for name in wanted if results.get(name) != ""}
    for name, fault in failed.items():
        print(name, fault[:300])
    assert len(wanted) - len(failed) >= floor, f"of {len(wanted)}"
