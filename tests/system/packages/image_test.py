"""The image, as skopeo reads it, umoci unpacks it and crun runs it."""

import contextlib
import json
import os
import pathlib
import shutil
import signal

import pytest
from commands import SANDBOX, call, check_data, descendants, run, started, use, wait_for_line
from node import BINARY
from selection import require_installed, require_root
from waiting import PATIENCE_S

# An address of the container that is not a loopback one: for the node, its clients come from another machine.
OUTSIDE = "192.0.2.1"


@pytest.fixture(scope="module")
def image(packages) -> pathlib.Path:
    return next(packages.glob("*-oci.tar"))


@pytest.mark.parametrize("transport", ["oci-archive", "docker-archive"])
def test_podman_and_docker_can_read_it(image, transport, tmp_path):
    require_installed("skopeo")
    run("skopeo", "--insecure-policy", "copy", f"{transport}:{image}", f"dir:{tmp_path}/copy")
    shutil.rmtree(tmp_path / "copy")
    config = json.loads(run("skopeo", "inspect", "--config", f"{transport}:{image}"))["config"]
    assert config["User"] == "9092:9092" and list(config["Volumes"]) == ["/var/lib/dlog"]
    assert config["Labels"]["org.opencontainers.image.revision"] in run(BINARY, "--version")


class Container:
    """Its volume outlasts each `running`."""

    def __init__(self, folder: pathlib.Path, image: pathlib.Path):
        self.folder, self.bundle, self.log = folder, folder / "bundle", folder / "node.log"
        (folder / "layout").mkdir(parents=True)
        run("tar", "--extract", "--file", image, "--directory", folder / "layout")
        run("umoci", "unpack", "--image", f"{folder}/layout:dlog:latest", self.bundle)
        # As Docker does, a new volume begins as a copy of the image's folder.
        run("cp", "--archive", self.bundle / "rootfs/var/lib/dlog", folder / "volume")
        self.spec = json.loads((self.bundle / "config.json").read_text())
        self.spec["root"]["readonly"] = True
        self.spec["process"] |= {"terminal": False, "capabilities": {}, "rlimits": []}
        volume = {"destination": "/var/lib/dlog", "type": "bind", "source": f"{folder}/volume", "options": ["bind"]}
        unused = ("/var/lib/dlog", "/sys/fs/cgroup")
        self.spec["mounts"] = [one for one in self.spec["mounts"] if one["destination"] not in unused] + [volume]
        self.spec["linux"].pop("resources", None)
        # crun refuses machines that mix both versions of cgroups, even if it is to use none.
        only_version_2 = 'mount -t cgroup2 none /sys/fs/cgroup && exec "$0" "$@"'
        self.crun = ["unshare", "--mount", "sh", "-c", only_version_2, "crun", "--cgroup-manager=disabled"]
        self.crun += ["--root", folder / "state"]
        self.node = 0

    @contextlib.contextmanager
    def running(self, *words: str):
        process = self.spec["process"] | {"args": [*self.spec["process"]["args"], *words]}
        (self.bundle / "config.json").write_text(json.dumps(self.spec | {"process": process}))
        with started(self.log, *self.crun, "run", "--bundle", self.bundle, "dlog") as crun:
            try:
                wait_for_line(crun, self.log, " ready ")
                (self.node,) = descendants(crun.pid, "dlog")
                run(*self.in_network, "ip", "address", "add", f"{OUTSIDE}/32", "dev", "lo")
                yield
                os.kill(self.node, signal.SIGTERM)
                assert crun.wait(PATIENCE_S) == 0
            finally:
                call(*self.crun, "delete", "--force", "dlog")

    @property
    def in_network(self) -> list:
        return ["nsenter", "--target", self.node, "--net"]

    def inside(self, *words, text: str = "") -> str:
        # Docker takes the image's user by itself.
        return run(*self.crun, "exec", "--user", "9092:9092", "dlog", "dlog", *words, text=text)

    def outside(self, *words, text: str = "") -> str:
        return run(*self.in_network, BINARY, *words, "--bootstrap", f"{OUTSIDE}:9092", text=text)

    def psql(self, user: str, password: str):
        address = f"postgresql://{user}:{password}@{OUTSIDE}/dlog"
        return call(*self.in_network, "psql", "-wAt", address, "-c", "SELECT pieces FROM stock")

    def http_status(self, path: str) -> str:
        command = ["curl", "--silent", "--noproxy", "*", "--output", "/dev/null", "--write-out", "%{http_code}"]
        return run(*self.in_network, *command, f"http://{OUTSIDE}:9644{path}")


@pytest.fixture
def container(tmp_path, image):
    require_root("run a container")
    require_installed("umoci", "crun")
    yield Container(tmp_path / "container", image)
    shutil.rmtree(tmp_path / "container")


def test_only_users_get_in_unless_one_option_opens_the_node(container, tmp_path):
    with container.running("--advertise", OUTSIDE):
        assert pathlib.Path(f"/proc/{container.node}").stat().st_uid == 9092
        use(container.inside)
        assert SANDBOX in container.log.read_text()
        stranger = call(*container.in_network, BINARY, "consume", "orders", "--bootstrap", f"{OUTSIDE}:9092")
        assert stranger.returncode != 0 and stranger.stdout == ""
        assert container.psql("ann", "secret").returncode != 0
        assert container.http_status("/readyz") == "200"
        assert container.http_status("/v1/whoami") in ("401", "403")

        container.inside("user", "add", "ann", "--password-file", "-", text="secret\n")
        assert container.psql("ann", "secret").stdout == "7\n"
        sign_in = ["security.protocol=sasl_plaintext", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=ann"]
        options = [word for setting in [*sign_in, "sasl.password=secret"] for word in ("-X", setting)]
        read = run(*container.in_network, "kcat", "-Ceq", "-b", f"{OUTSIDE}:9092", "-t", "orders", *options)
        assert read == '{"n": 1}\n{"n": 2}\n'

    with container.running("--config", "/etc/dlog/anonymous.toml", "--advertise", OUTSIDE):
        check_data(container.outside)
        assert container.psql("anybody", "").stdout == "7\n"
        assert container.http_status("/v1/whoami") == "200"
