"""The operator's Go tests, and the charts' static checks. They need no control plane."""

import pytest
import sdk_builds
from node import ROOT

pytestmark = pytest.mark.usefixtures("programs")


def test_the_go_tests_pass():
    sdk_builds.execute("go", "test", "-vet=off", "./api", "./chart", "./plan", cwd=ROOT / "deploy/operator",
                       CGO_ENABLED=0)


def test_the_go_files_are_formatted():
    root = sdk_builds.execute("go", "env", "GOROOT", cwd=ROOT).strip()
    assert sdk_builds.execute(f"{root}/bin/gofmt", "-l", "deploy", cwd=ROOT) == ""


def test_the_charts_pass_helms_checks():
    sdk_builds.execute("helm", "lint", "--strict", "--set=image=x", "dlog", "dlog-operator", cwd=ROOT / "deploy/helm")
