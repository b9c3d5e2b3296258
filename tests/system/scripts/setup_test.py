"""The check of the machine, and the installation of packages against scripts that stand in for apt and dpkg."""

import os
import shutil
import subprocess

import pytest
from node import ROOT
from run_test import script

SUITABLE = {
    "etc/os-release": 'PRETTY_NAME="Debian GNU/Linux 12 (bookworm)"',
    "proc/cpuinfo": "flags : sse4_2 avx",
    "proc/meminfo": "MemTotal: 8388608 kB",
    "sys/fs/cgroup/memory.max": "max",
}


def on_machine(directory, files: dict[str, str], command: str) -> subprocess.CompletedProcess:
    for name, text in (SUITABLE | files).items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text + "\n")
    text = f"set -euo pipefail; source '{ROOT}/tools/machine.sh'; system=.; {command}"
    return subprocess.run(["bash", "-c", text], cwd=directory, capture_output=True, text=True)


def test_a_suitable_machine_passes_the_check_silently(tmp_path):
    ran = on_machine(tmp_path, {}, "check_machine build/release 1800 1")
    assert (ran.returncode, ran.stderr) == (0, "")


def test_the_check_names_everything_that_is_missing(tmp_path):
    files = {"etc/os-release": 'PRETTY_NAME="Fedora 40"', "proc/cpuinfo": "", "sys/fs/cgroup/memory.max": str(1 << 30)}
    command = "check_machine build/release 1800 999999999"
    ran = on_machine(tmp_path, files, command)
    assert ran.returncode == 1
    for words in ("this is Fedora 40", "SSE 4.2", "this machine has 1024 MB", "disk: 999999999 MB are required"):
        assert words in ran.stderr
    assert on_machine(tmp_path, files, f"DLOG_CHECK_MACHINE=0 {command}").returncode == 0


@pytest.mark.parametrize("memory_gb, jobs", [(1, 1), (8, 5), (64, 16)])
def test_no_more_compilers_run_than_fit_in_memory(tmp_path, memory_gb, jobs):
    files = {"proc/meminfo": f"MemTotal: {memory_gb << 20} kB"}
    assert on_machine(tmp_path, files, "nproc() { echo 16; }; compile_jobs").stdout == f"{jobs}\n"


@pytest.fixture
def setup_script(tmp_path):
    """A copy of setup.sh that needs one missing package for the build and another for the tests."""
    for name in ("toolchain", "duckdb", "nanoarrow", "usearch", "wasmtime", "arrow", "openssl", "console"):
        directory = script(tmp_path / f"tools/setup/{name}.sh", "").parent
    shutil.copy(ROOT / "tools/progress.sh", directory.parent)
    shutil.copy(ROOT / "tools/setup/setup.sh", directory)
    (directory / "apt.txt").write_text("[build]\nno-such-compiler\n[test]\nno-such-client\n")
    return directory / "setup.sh"


def test_without_root_and_sudo_the_set_up_says_what_to_run(setup_script):
    setup_script.write_text(setup_script.read_text().replace("EUID != 0", "1 != 0").replace("v sudo", "v no-sudo"))
    ran = subprocess.run([setup_script, "build"], capture_output=True, text=True)
    assert ran.returncode == 1
    assert "apt-get install no-such-compiler" in ran.stderr


def test_an_interrupted_set_up_continues_and_upgrades_headers_before_the_build(setup_script, tmp_path):
    script(tmp_path / "bin/sudo", 'exec "$@"')
    script(tmp_path / "bin/dpkg", "rm -f interrupted")
    script(tmp_path / "bin/apt-get", """
        [ ! -e interrupted ] || exit 100
        case $* in
        *--simulate*no-such-client) printf 'Inst libc6-dev [1] (2)\\nInst new-dev (1)\\nInst locales [1] (2)\\n' ;;
        *no-such-compiler*) if mkdir once; then touch interrupted; exit 1; else echo "$*" >installed; fi ;;
        esac""")
    environment = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}
    codes = [subprocess.run([setup_script, "build"], cwd=tmp_path, env=environment).returncode for _ in range(2)]
    assert codes == [1, 0]
    assert (tmp_path / "installed").read_text().endswith(" install no-such-compiler libc6-dev\n")


@pytest.mark.parametrize("version, is_fetched", [("3.25.1", True), ("4.3.9", True), ("4.4.0", False), ("4.10", False)])
def test_only_a_tool_that_is_too_old_is_fetched(tmp_path, version, is_fetched):
    script(tmp_path / "bin/cmake", f"echo cmake version {version}")
    script(tmp_path / "toolchain/rattler/bin/python", "")  # installs nothing
    environment = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}
    subprocess.run([ROOT / "tools/setup/toolchain.sh", tmp_path / "toolchain", "cmake"], env=environment, check=True)
    assert (tmp_path / "toolchain/bin/cmake").exists() == is_fetched


def test_the_level_fulltext_adds_only_its_library_to_the_build(setup_script, tmp_path):
    setup_script.with_name("apt.txt").write_text("")
    for name in ("fulltext", "wasmtime", "arrow", "openssl", "licences"):
        script(setup_script.with_name(f"{name}.sh"), f"echo {name} >>{tmp_path}/ran")
    for level in ("build", "fulltext"):
        subprocess.run([setup_script, level], check=True)
    assert (tmp_path / "ran").read_text() == "fulltext\n"


@pytest.mark.parametrize("level", ["test", "sanitize", "ml", "kubernetes"])
def test_a_level_without_full_text_tests_needs_no_rust(setup_script, tmp_path, level):
    setup_script.with_name("apt.txt").write_text("")
    script(setup_script.with_name("fulltext.sh"), f"echo fulltext >>{tmp_path}/ran")
    # This step follows the components, and its failure ends the set-up before the large downloads.
    script(setup_script.with_name("console.sh"), f"echo console >>{tmp_path}/ran; exit 1")
    subprocess.run([setup_script, level], capture_output=True)
    assert (tmp_path / "ran").read_text() == "console\n"
