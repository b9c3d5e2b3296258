"""One control plane and one operator for all tests of this directory."""

import contextlib
import os
import pathlib

import pytest
import sdk_builds
from control_plane import ControlPlane, private_network
from kubelet import Kubelet
from kubernetes_site import BROKEN, NEW, OLD, OPERATOR, Site
from node import BINARY, ROOT
from selection import require_root


@pytest.fixture(scope="module")
def programs():
    """Puts the Kubernetes programs on the path."""
    with pytest.MonkeyPatch.context() as patch:
        directory = pathlib.Path(os.environ.get("KUBERNETES_BIN", ROOT / ".cache/kubernetes/bin"))
        if not (directory / "kube-apiserver").exists():
            pytest.skip("Kubernetes is missing: install micromamba, and run ./dev setup kubernetes")
        patch.setenv("PATH", f"{directory}:{BINARY.parent}:{os.environ['PATH']}")
        yield


def image(program: pathlib.Path, *others: pathlib.Path) -> list[pathlib.Path]:
    return [program, program.with_name("dlog-engine"), program.with_name("libduckdb.so"), *others]


@pytest.fixture(scope="module")
def site(programs, tmp_path_factory):
    require_root("give pods their own networks")
    directory = tmp_path_factory.mktemp("kubernetes")
    sdk_builds.execute(ROOT / "deploy/operator/build.sh", directory, cwd=ROOT)
    images = {
        OLD: (image(BINARY), "dlog"),
        NEW: (image(BINARY), "dlog"),
        BROKEN: ([pathlib.Path("/usr/bin/false")], "false"),
        OPERATOR: (image(BINARY, directory / "dlog-operator"), "dlog-operator"),
    }
    with private_network(directory / "hosts"), contextlib.closing(ControlPlane(directory)) as api:
        api.start()
        with contextlib.closing(Kubelet(api, directory / "pods", images)) as kubelet:
            kubelet.start()
            yield Site(api, kubelet, directory)
