"""The guide's examples, the installed package and its pytest plugin, and the static checks."""

import doctest
import re
import sys

import dlog
import pytest
from node import BINARY, ROOT

PACKAGE = ROOT / "sdk/python"
GUIDE = (ROOT / "docs/guides/applications/python-client.md").read_text()


def test_the_examples_of_the_guide_print_what_it_shows(own_node, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    text = re.sub(r"(?m)^```.*", "", GUIDE).replace("127.0.0.1:9092", own_node.address)
    examples = doctest.DocTestParser().get_doctest(text, {}, "guide", "docs/guides/applications/python-client.md", 0)
    result = doctest.DocTestRunner(verbose=False, optionflags=doctest.ELLIPSIS | doctest.FAIL_FAST).run(examples)
    assert (result.failed, result.attempted) == (0, GUIDE.count("\n>>> "))


def test_the_guide_documents_every_error():
    assert set(re.findall(r"(?m)^\| `(\w+Error)`", GUIDE)) == {
        name for name in dlog.__all__ if name[1:].endswith("Error")
    }


def test_the_installed_package_provides_the_fixtures_of_the_guide(run, tmp_path):
    site = tmp_path / "site"
    run(sys.executable, "-m", "pip", "install", "--no-index", "--no-deps", "--no-build-isolation", "-t", site, PACKAGE)
    assert (site / "dlog/py.typed").exists()
    (tmp_path / "test_guide.py").write_text(re.search(r"(?s)```python\n(def test_.*?)```", GUIDE)[1])
    variables = {"PYTHONPATH": str(site), "DLOG_PROGRAM": str(BINARY), "DLOG_PROFILE": "production"}
    assert "1 passed" in run(sys.executable, "-m", "pytest", "test_guide.py", cwd=tmp_path, **variables)


@pytest.mark.parametrize("command", ["check", "format --check"])
def test_ruff_is_clean(run, command):
    run(sys.executable, "-m", "ruff", *command.split(), "--no-cache", cwd=PACKAGE)


@pytest.mark.full
def test_mypy_accepts_the_package_and_checks_its_callers(run, tmp_path):
    # Strict mode reports an ignore comment that has no error to suppress.
    (tmp_path / "caller.py").write_text("""
from typing import assert_type
import dlog, dlog.aio

async def main() -> None:
    client = await dlog.aio.connect("host:9092", tls=True)
    table = await client.table("t")
    assert_type(await table.get(1), dlog.Entry)
    await table.put(1, {}, if_version="1")  # type: ignore[arg-type]
    async for row in await client.query_sql("SELECT 1"):
        assert_type(list(row), list[str])
    async with client.transaction() as transaction:
        await transaction.send("t", 1.5)  # type: ignore[arg-type]
""")
    run(
        sys.executable,
        "-m",
        "mypy",
        "--strict",
        "--cache-dir",
        tmp_path,
        "src",
        tmp_path / "caller.py",
        cwd=PACKAGE,
        PYTHONPATH="",
    )
