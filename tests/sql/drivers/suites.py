"""Runs the tests that drivers have of their own against a server, and says which of them pass.

Each function takes the folder of the driver's sources and the server's port, and returns for each test why it has
failed; the text is empty for one that has passed. Tests that skip themselves are left out.

Usage: suites.py DRIVER FOLDER PORT [ARGUMENT...] prints that as JSON. No package has the tests of psycopg and of
node-postgres, so FOLDER is a clone of their repository then, with its dependencies installed.
"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import xml.etree.ElementTree

USER = os.environ.get("PGUSER", "ann")
DATABASE = os.environ.get("PGDATABASE", "postgres")
TEST_S = 20
SUITE_S = 1200
Results = dict[str, str]


def environment(port: int, **more: str) -> dict[str, str]:
    return {**os.environ, "PGHOST": "127.0.0.1", "PGPORT": str(port), "PGUSER": USER, "PGDATABASE": DATABASE, **more}


def address(port: int) -> str:
    return f"host=127.0.0.1 port={port} user={USER} dbname={DATABASE} sslmode=disable"


def run_pytest(folder: pathlib.Path, port: int, *arguments: str) -> Results:
    with tempfile.TemporaryDirectory() as scratch:
        report = f"{scratch}/report.xml"
        options = ["-q", "--tb=line", "-o", f"cache_dir={scratch}", f"--timeout={TEST_S}", f"--junitxml={report}"]
        command = [sys.executable, "-m", "pytest", *options, *arguments]
        subprocess.run(command, cwd=folder, env=environment(port), capture_output=True, timeout=SUITE_S, check=False)
        results = {}
        for case in xml.etree.ElementTree.parse(report).iter("testcase"):
            faults = [each.get("message") or "failed" for each in case if each.tag in ("failure", "error")]
            if case.find("skipped") is None:
                results[f"{case.get('classname')}::{case.get('name')}"] = "".join(faults[:1])
        return results


def asyncpg(folder: pathlib.Path, port: int, *arguments: str) -> Results:
    # From within tests/, Python finds the installed package and not its sources. These two files need no server.
    left_out = ["--ignore=test__sourcecode.py", "--ignore=test_record.py"]
    return run_pytest(folder / "tests", port, "--import-mode=importlib", *left_out, *arguments)


def psycopg(folder: pathlib.Path, port: int, *arguments: str) -> Results:
    # The files for asyncio repeat the others. The pool is a package of its own, and crdb is another server.
    left_out = ["--ignore-glob=*_async.py", "--ignore=tests/pool", "--ignore=tests/crdb"]
    markers = "not (slow or timing or mypy or subprocess or proxy or dns)"
    return run_pytest(folder, port, f"--test-dsn={address(port)}", "-m", markers, *left_out, *arguments)


def pgx(folder: pathlib.Path, port: int, *arguments: str) -> Results:
    """`folder` has a go.mod that requires pgx. Each test is a process, since one that hangs ends its process."""
    wheel = pathlib.Path(sys.executable).with_name("go")
    go = wheel if wheel.exists() else "go"
    results = {}
    with tempfile.TemporaryDirectory() as programs:
        for package in ("", "/pgconn", "/pgtype", "/pgxpool", "/stdlib"):
            program = f"{programs}/test"
            build = [go, "test", "-c", "-vet=off", "-o", program, f"github.com/jackc/pgx/v5{package}"]
            subprocess.run(build, cwd=folder, check=True)
            wanted = arguments[0] if arguments else "^Test"
            for name in subprocess.check_output([program, "-test.list", wanted], text=True).split():
                command = [program, "-test.v", f"-test.run=^{name}$", f"-test.timeout={TEST_S}s"]
                env = environment(port, PGX_TEST_DATABASE=address(port))
                done = subprocess.run(command, env=env, capture_output=True, text=True, errors="replace", check=False)
                if f"--- SKIP: {name} " not in done.stdout:
                    results[f"pgx{package}::{name}"] = (done.stdout + done.stderr)[:2000] if done.returncode else ""
    return results


def node_postgres(folder: pathlib.Path, port: int, *arguments: str) -> Results:
    """Each file is one test."""
    package = folder / "packages/pg"
    results = {}
    for file in sorted(package.glob(f"test/integration/**/{arguments[0] if arguments else '*'}-tests.js")):
        command = ["timeout", str(TEST_S), "node", file]
        done = subprocess.run(command, cwd=package, env=environment(port), capture_output=True, text=True, check=False)
        results[str(file.relative_to(package))] = f"{done.stdout[-600:]} {done.stderr[:600]}" if done.returncode else ""
    return results


if __name__ == "__main__":
    suite = {each.__name__: each for each in (asyncpg, psycopg, pgx, node_postgres)}[sys.argv[1]]
    print(json.dumps(suite(pathlib.Path(sys.argv[2]).resolve(), int(sys.argv[3]), *sys.argv[4:]), indent=1))
