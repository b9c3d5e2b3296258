"""The Go client's own tests, its static checks and its guide."""

import re

import pytest
from node import ROOT
from sdk_builds import GO, execute
from waiting import PATIENCE_S

GUIDE = (ROOT / "docs/guides/applications/go-client.md").read_text()


def go_test(*arguments, cwd=GO):
    output = execute("go", "test", "-count=1", "-vet=off", "-timeout=15m", *arguments, cwd=cwd)
    assert output.startswith("ok") and "no tests to run" not in output


def test_the_go_tests_pass():
    go_test("-short", ".")


@pytest.mark.full
def test_all_go_tests_pass_under_the_race_detector():
    go_test("-race", ".")


def test_vet_and_gofmt_are_clean():
    execute("go", "vet", "./...", cwd=GO)
    goroot = execute("go", "env", "GOROOT", cwd=GO).strip()  # The set-up's wheel puts only `go` on the PATH.
    others = [ROOT / directory for directory in ("tests/sdk", "tests/features/actors", "bench/sdk", "examples/go")]
    assert execute(f"{goroot}/bin/gofmt", "-l", GO, *others, cwd=GO) == ""


def test_the_examples_of_the_guide_print_what_it_shows(own_node, counters, tmp_path):
    program, *fragments, test = re.findall(r"(?s)```go\n(.*?)```", GUIDE)
    assert program == (ROOT / "examples/go/quickstart.go").read_text()
    config = f'Address: "{own_node.address}"'
    text = program.removesuffix("}\n") + "".join(fragments) + "}\n"
    (tmp_path / "main.go").write_text(
        text.replace('Address: "127.0.0.1:9092"', f"{config}, Timeout: {PATIENCE_S} * time.Second")
    )
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/shop_test.go").write_text(test)
    # These commands equal those of the guide, but need no network.
    (tmp_path / "go.sum").write_text((GO / "go.sum").read_text())
    (tmp_path / "go.mod").write_text((GO / "go.mod").read_text().replace("module dlog", "module shop"))
    execute("go", "mod", "edit", "-require", "dlog@v0.0.0", "-replace", f"dlog={GO}", cwd=tmp_path)
    assert execute("go", "run", ".", cwd=tmp_path).splitlines() == re.findall("// → (.*)", GUIDE)
    go_test("./shop", cwd=tmp_path)


def test_the_guide_documents_every_error():
    declared = re.findall(r"(Err\w+) = errors.New", (GO / "errors.go").read_text())
    assert declared and sorted(re.findall(r"(?m)^\| `(Err\w+)`", GUIDE)) == sorted(declared)
