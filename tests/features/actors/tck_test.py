"""The Java client's publisher of a topic's records passes the Reactive Streams TCK against a real node."""

import pathlib
from xml.etree import ElementTree

import pytest
from dlog.testing import Node
from node import BINARY, ROOT
from sdk_builds import SHORT_LIVED_JVM, execute, java_class_path, javac
from waiting import PATIENCE_S

SOURCE = pathlib.Path(__file__).parent / "peers/PublisherTck.java"
# The TCK skips these rules for every publisher, because it has no test for them.
UNTESTED_RULES = ["106", "107", "108", "109", "110", "304", "305"]


@pytest.mark.full
def test_the_publisher_passes_every_required_and_optional_test(tmp_path):
    class_path = javac(tmp_path, f"{java_class_path()}:{ROOT}/.cache/jars/tck/*", SOURCE)
    # TestNG's exit code reports skipped tests too, so the report decides.
    testng = ["org.testng.TestNG", "-usedefaultlisteners", "false", "-listener", "org.testng.reporters.XMLReporter"]
    with Node(program=BINARY, timeout=PATIENCE_S) as node:
        command = ["java", *SHORT_LIVED_JVM, "-cp", class_path, *testng, "-d", ".", "-testclass", "dlog.PublisherTck"]
        variables = {"DLOG_BOOTSTRAP": node.address, "DLOG_PATIENCE_S": PATIENCE_S}
        execute("sh", "-c", '"$@" || test -f testng-results.xml', "sh", *command, cwd=tmp_path, **variables)
    methods = list(ElementTree.parse(tmp_path / "testng-results.xml").iter("test-method"))
    untested = [each for each in methods if each.get("name").startswith("untested_spec")]
    assert sorted(each.get("name").removeprefix("untested_spec")[:3] for each in untested) == UNTESTED_RULES
    # The TCK reports an optional test that fails as skipped, so only a pass is accepted.
    others = [each for each in methods if each not in untested]
    failed = [each for each in others if each.get("status") != "PASS"]
    assert not failed, "\n".join(f"{each.get('name')}: {each.findtext('.//full-stacktrace')}" for each in failed)
    assert len([each for each in others if not each.get("is-config")]) == 31 + 1  # The TCK's, and one of our own.
