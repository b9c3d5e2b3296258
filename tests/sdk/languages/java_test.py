"""The Java client's own tests, its Maven build and its guide."""

import re
import shutil

import pytest
from node import ROOT
from sdk_builds import JAVA, SHORT_LIVED_JVM, execute, java_class_path, java_program, javac
from waiting import PATIENCE_S

GUIDE = (ROOT / "docs/guides/applications/java-client.md").read_text()


def junit(class_path, *selection):
    launcher = ["org.junit.platform.console.ConsoleLauncher", "execute", "--fail-if-no-tests", "--disable-ansi-colors"]
    execute("java", *SHORT_LIVED_JVM, "-cp", class_path, *launcher, *selection, cwd=JAVA)


def test_the_java_tests_pass():
    junit(java_class_path(), "--select-package=dlog", "--exclude-tag=slow")


@pytest.mark.full
def test_maven_builds_the_jar_and_passes_all_tests(tmp_path):
    for name in ("java", "vectors"):
        shutil.copytree(ROOT / "sdk" / name, tmp_path / name, ignore=shutil.ignore_patterns("target"))
    output = execute("mvn", "-B", "package", cwd=tmp_path / "java")
    assert re.search(r"Tests run: [1-9]\d+, Failures: 0, Errors: 0, Skipped: 0\n", output)
    assert (tmp_path / "java/target/dlog-client-0.1.0.jar").exists()


def test_the_set_up_fetches_the_versions_that_the_client_declares():
    def dependencies(file):
        return set(re.findall(r"<groupId>[^<]*</groupId><artifactId>.*?</version>", file.read_text()))

    assert set() < dependencies(JAVA / "pom.xml") <= dependencies(ROOT / "tools/setup/sdk.pom.xml")


def test_the_examples_of_the_guide_print_what_it_shows(own_node, counters, tmp_path):
    program, *fragments, test = re.findall(r"(?s)```java\n(.*?)```", GUIDE)
    assert program == (ROOT / "examples/java/QuickStart.java").read_text()
    end = "        }\n    }\n}\n"
    settings = f'address("{own_node.address}")'
    text = program.removesuffix(end) + "".join(fragments) + end
    (tmp_path / "QuickStart.java").write_text(
        text.replace('address("127.0.0.1:9092")', f"{settings}.timeout(Duration.ofSeconds({PATIENCE_S}))")
    )
    (tmp_path / "ShopTest.java").write_text(test)
    output = execute(*java_program(tmp_path / "QuickStart.java", tmp_path), cwd=tmp_path)
    assert output.splitlines() == re.findall("// → (.*)", GUIDE)
    junit(javac(tmp_path, java_class_path(), tmp_path / "ShopTest.java"), "--select-class=ShopTest")


def test_the_guide_documents_every_exception():
    declared = re.findall(r"class (\w+) extends DLog", (JAVA / "src/main/java/dlog/DLogException.java").read_text())
    assert declared and sorted(re.findall(r"(?m)^\| `([A-Z]\w+)`", GUIDE)) == sorted(declared)
