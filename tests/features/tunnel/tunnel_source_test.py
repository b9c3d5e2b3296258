"""The Go tests of dlog-tunnel. The default suite leaves out wireguard-go and gVisor, which take minutes to compile."""

import pytest
import sdk_builds
from node import ROOT

SOURCE = ROOT / "tunnel"


def test_the_deciding_packages_pass_their_tests():
    sdk_builds.execute("go", "test", "-vet=off", "./conf", "./members", "./hybrid", "./advertise", "./forward",
                       "./local", "./profile", cwd=SOURCE)


def test_the_tunnels_go_files_are_formatted():
    root = sdk_builds.execute("go", "env", "GOROOT", cwd=ROOT).strip()
    assert sdk_builds.execute(f"{root}/bin/gofmt", "-l", ".", cwd=SOURCE) == ""


@pytest.mark.full
def test_all_packages_pass_their_tests_and_vet():
    sdk_builds.execute("go", "test", "-trimpath", "-vet=all", "-count=1", "./...", cwd=SOURCE, CGO_ENABLED=0)


@pytest.mark.full
@pytest.mark.parametrize("system", ["darwin", "windows", "freebsd"])
def test_it_compiles_for_other_systems(system, tmp_path):
    sdk_builds.execute(SOURCE / "build.sh", tmp_path, cwd=SOURCE, GOOS=system)
    assert "amneziawg-go" in (tmp_path / "dlog-tunnel.copyright").read_text()
