"""The .deb on a fresh Debian 12 that is booted with systemd: from its installation to its purge."""

import pathlib
import re
import shutil
import signal

import pytest
from commands import SANDBOX, call, check_data, descendants, run, started, use, use_subprocesses
from debian_sources import sources
from node import ROOT
from selection import require_installed, require_root
from waiting import PATIENCE_S, eventually

UNIT = "lib/systemd/system/dlog.service"


@pytest.fixture(scope="module")
def deb(packages) -> pathlib.Path:
    return next(packages.glob("*.deb"))


def test_lintian_has_nothing_to_say(deb):
    require_installed("lintian")
    run("lintian", "--allow-root", "--fail-on", "error,warning", deb)


def test_systemd_finds_the_unit_well_protected():
    require_installed("systemd-analyze")
    # systemd rates a unit below 2.0 only if little more than the network is left to it.
    run("systemd-analyze", "security", "--offline=true", "--threshold=20", ROOT / "deploy/dlog.service")


class Machine:
    """A booted system with a network of its own, in which commands run as root."""

    def __init__(self, root: pathlib.Path, init: int):
        self.root = root
        self.enter = ["nsenter", "--target", init, "--all", "env", "-i", "PATH=/usr/sbin:/usr/bin"]

    def run(self, *words, text: str = "") -> str:
        return run(*self.enter, *words, text=text)

    def dlog(self, *words, text: str = "") -> str:
        return self.run("dlog", *words, text=text)

    def service(self, field: str) -> str:
        return self.run("systemctl", "show", "--value", "--property", field, "dlog").strip()


@pytest.fixture(scope="module")
def machine(tmp_path_factory, deb):
    """It has no network, so it gets the packages that the .deb names in advance, and no others."""
    require_root("boot a container")
    require_installed("debootstrap", "systemd-nspawn")
    root = tmp_path_factory.mktemp("machine") / "debian"
    needed = [part.split()[0] for part in run("dpkg-deb", "--field", deb, "Depends").split(",")]
    include = "--include=" + ",".join(["systemd", "systemd-sysv", *needed])
    run("debootstrap", "--variant=minbase", include, "bookworm", root, sources()["bookworm"].split()[1])
    landlock = "landlock_create_ruleset landlock_add_rule landlock_restrict_self"
    boot = ["systemd-nspawn", "--boot", "--register=no", "--keep-unit", "--private-network", "--console=pipe"]
    log = root.with_name("boot.log")
    with started(log, *boot, f"--system-call-filter={landlock}", "--directory", root) as process:
        try:
            eventually(lambda: descendants(process.pid, "systemd") or process.poll() is not None, "systemd starts")
            assert process.poll() is None, log.read_text()
            booted = Machine(root, descendants(process.pid, "systemd")[0])
            state = [*booted.enter, "systemctl", "is-system-running"]
            eventually(lambda: call(*state).stdout.strip() in ("running", "degraded"), "the system has booted")
            yield booted
        finally:
            process.send_signal(signal.SIGTERM)
            process.wait(PATIENCE_S)
            shutil.rmtree(root)


def with_next_version(deb: pathlib.Path, folder: pathlib.Path, result: pathlib.Path) -> None:
    run("dpkg-deb", "--raw-extract", deb, folder)
    control = folder / "DEBIAN/control"
    control.write_text(re.sub(r"^Version: .*", r"\g<0>.1", control.read_text(), flags=re.MULTILINE))
    run("dpkg-deb", "-Znone", "--build", folder, result)
    shutil.rmtree(folder)


def test_a_node_is_installed_upgraded_and_purged_and_its_data_stays(machine, deb, tmp_path):
    shutil.copy(deb, machine.root / "first.deb")
    machine.run("dpkg", "--install", "/first.deb")
    assert machine.run("systemd-analyze", "verify", "--man=no", f"/{UNIT}") == ""
    assert (machine.service("ActiveState"), machine.service("UnitFileState")) == ("active", "enabled")
    assert machine.service("StatusText") == "ready"
    use(machine.dlog)
    use_subprocesses(machine.dlog, machine.root)
    assert machine.run("stat", "--format=%U %a", "/var/lib/dlog") == "dlog 750\n"
    assert machine.run("stat", "--format=%U", f"/proc/{machine.service('MainPID')}") == "dlog\n"
    eventually(lambda: SANDBOX in machine.run("journalctl", "--unit=dlog"), "the engine has entered its whole sandbox")

    # A node with the first setting starts only with OpenSSL 3.5.
    machine.run("systemctl", "set-environment", "DLOG_PROOFS_ML_DSA=true", "DLOG_WIREGUARD=127.0.0.1:51820")
    machine.run("systemctl", "restart", "dlog")
    eventually(lambda: "gateway is ready" in machine.run("journalctl", "--unit=dlog"), "the gateway runs in the unit")

    killed = machine.service("MainPID")
    machine.run("sh", "-c", f"kill -KILL {killed}")
    eventually(lambda: machine.service("MainPID") not in ("0", killed), "systemd starts the node again")
    eventually(lambda: machine.service("ActiveState"), "the node is ready again", equals="active")
    check_data(machine.dlog)

    # A wrong setting fails the command that starts the node, and is not tried again and again.
    settings = machine.root / "etc/dlog/node.toml"
    original = settings.read_text()
    settings.write_text(original + "num.partitons = 3\n")
    assert call(*machine.enter, "systemctl", "restart", "dlog").returncode != 0
    assert (machine.service("ActiveState"), machine.service("ExecMainStatus")) == ("failed", "2")
    settings.write_text(original + "num.partitions = 3\n")
    machine.run("systemctl", "restart", "dlog")

    before = machine.service("MainPID")
    with_next_version(deb, tmp_path / "unpacked", machine.root / "next.deb")
    machine.run("dpkg", "--install", "/next.deb")
    assert machine.service("MainPID") not in ("0", before)
    assert settings.read_text().endswith("num.partitions = 3\n")
    check_data(machine.dlog)

    assert "stays in /var/lib/dlog" in machine.run("dpkg", "--purge", "dlog")
    assert machine.service("ActiveState") == "inactive"
    assert not settings.parent.exists() and not list(machine.root.glob("etc/systemd/system/*/dlog.service"))
    machine.run("dpkg", "--install", "/next.deb")
    check_data(machine.dlog)


def test_the_tarball_becomes_a_service_as_the_page_says(machine, packages):
    machine.run("sh", "-c", "dpkg --purge dlog; userdel dlog; rm -rf /var/lib/dlog")
    shutil.copy(next(packages.glob("*.tar.gz")), machine.root)
    block = (ROOT / "docs/guides/cluster/install.md").read_text().partition("To run it as a service")[2].split("```")[1]
    commands = [line.removeprefix("$ ").replace("sudo ", "") for line in block.splitlines()[1:]]
    machine.run("sh", "-ec", "\n".join(["cd /", *commands]))
    use(machine.dlog)
    own_lines = ["journalctl", f"_PID={machine.service('MainPID')}"]
    eventually(lambda: SANDBOX in machine.run(*own_lines), "the engine has entered its whole sandbox")
