"""What ./run builds and when: a prebuilt program instead, the SQL engine beside the node, others at first use."""

import fcntl
import os
import pathlib
import shutil
import subprocess

import pytest
from node import BINARY, ROOT
from waiting import PATIENCE_S, eventually

ENVIRONMENT = {"PATH": os.environ["PATH"], "DLOG_CHECK_MACHINE": "0"}


def script(file: pathlib.Path, text: str) -> pathlib.Path:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f"#!/bin/sh\n{text}\n")
    file.chmod(0o755)
    return file


class Clone:
    """The real ./run in a tree whose set-up and build only say that they were called."""

    def __init__(self, folder: pathlib.Path):
        self.folder, self.root = folder, folder / "a clone"
        script(self.root / "tools/setup/setup.sh", "echo set up")
        script(self.root / "tools/setup/tunnel.sh", "echo set up tunnel")
        script(self.root / "tools/build.sh", "echo built")
        script(self.root / "build/release/dlog", "echo the own program")
        for name in ("run", "tools/commit.sh", "tools/machine.sh", "tools/build_rest.sh", "tools/pending.sh",
                     "tools/progress.sh"):
            shutil.copy(ROOT / name, self.root / name)
        (self.root / "src").mkdir()
        (self.root / "src/main.cc").write_text("one")
        self.git("init", "-q")
        self.commit()

    def git(self, *words: str) -> str:
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        return subprocess.run([*command, *words], cwd=self.root, check=True, capture_output=True, text=True).stdout

    def commit(self) -> None:
        self.git("add", "-A")
        self.git("commit", "-q", "--allow-empty", "-m", "a commit")

    def prebuilt(self, suffix: str = "") -> pathlib.Path:
        version = f"dlog 0.1.0 (commit {self.git('rev-parse', 'HEAD').strip()}{suffix})"
        text = f'[ "$1" = --version ] && echo "{version}" || echo "the prebuilt program: $* ${{DLOG_PREBUILT:-}}"'
        return script(self.folder / "other folder/dlog", text)

    def run(self, program: pathlib.Path, *options: str) -> subprocess.CompletedProcess:
        environment = ENVIRONMENT | {"DLOG_PREBUILT": str(program)}
        command = [self.root / "run", *options, "topic", "list"]
        return subprocess.run(command, env=environment, check=True, capture_output=True, text=True)

    def why_it_builds(self, program: pathlib.Path) -> str:
        ran = self.run(program)
        assert ran.stdout == "set up\nbuilt\nthe own program\n"
        return ran.stderr


@pytest.fixture
def clone(tmp_path):
    return Clone(tmp_path)


def test_a_program_of_the_same_commit_runs_without_a_set_up_or_a_build(clone):
    (clone.root / "notes.txt").write_text("no source of the program")
    ran = clone.run(clone.prebuilt())
    assert (ran.stdout, ran.stderr) == ("the prebuilt program: topic list \n", "")


def test_an_optional_component_is_installed_only_on_request(clone):
    script(clone.root / "tools/setup/setup.sh", "echo set up $1")
    script(clone.root / "build/release/dlog", 'echo dlog "$@"')

    def run(*words: str) -> subprocess.CompletedProcess:
        return subprocess.run([clone.root / "run", *words], env=ENVIRONMENT, capture_output=True, text=True)

    assert run("topic", "list").stdout == "set up build\nbuilt\ndlog topic list\n"
    assert run("--with", "all", "top").stdout == (
        "set up build\nset up functions\nset up clouds\nset up dht\nset up openssl\nset up fulltext\n"
        "set up tunnel\nbuilt\ndlog top\n")
    assert run("--with", "fulltext", "top").stdout == "set up build\nset up fulltext\nbuilt\ndlog top\n"
    for words in ("serve -h --tier s3://b", "serve -h --tier=az://b", "backup list gs://b", "--with clouds top"):
        assert run(*words.split()).stdout.startswith("set up build\nset up clouds\nbuilt\n")
    for words in ("serve -h --tier file:///b", "backup list s3://b"):
        assert "clouds" not in run(*words.split()).stdout
    for words in ("serve -h --tls-profile cnsa2", "--with openssl top"):
        assert run(*words.split()).stdout.startswith("set up build\nset up openssl\nbuilt\n")
    for words in ("tunnel list", "serve -h --wireguard a:1", "-h --wireguard=a:1", "--with tunnel top"):
        assert run(*words.split()).stdout.startswith("set up build\nset up tunnel\nbuilt\n")
    assert "set up dht" in run("federation", "run", "--dht", "a:1").stdout
    assert "set up functions" in run("function", "deploy").stdout
    assert "--with takes functions, clouds, dht, fulltext, openssl, tunnel or all" in run("--with", "typo").stderr
    with (clone.root / "build/release/dlog-engine.building").open("w") as marker:
        fcntl.flock(marker, fcntl.LOCK_EX)
        assert run("function", "deploy").stdout == "set up functions\ndlog function deploy\n"


def test_a_prebuilt_program_must_have_the_requested_component(clone):
    program = clone.prebuilt()
    program.with_name("libwasmtime-51.so").symlink_to("missing")
    assert "lacks the component functions" in clone.run(program, "--with", "functions").stderr
    script(clone.folder / "lib/dlog/libwasmtime-51.so", "")
    assert "the prebuilt program" in clone.run(program, "--with", "functions").stdout
    assert "lacks the component clouds" in clone.run(program, "--with", "clouds").stderr
    assert "lacks the component fulltext" in clone.run(program, "--with", "fulltext").stderr
    assert "lacks the component dht" in clone.run(program, "--with", "dht").stderr
    assert "lacks the component tunnel" in clone.run(program, "--with", "tunnel").stderr


def test_a_program_of_another_commit_is_not_used(clone):
    program = clone.prebuilt()
    clone.commit()
    assert "it was built from the commit" in clone.why_it_builds(program)


@pytest.mark.parametrize("file", ["src/main.cc", "src/new.cc"])
def test_changed_sources_are_built(clone, file):
    (clone.root / file).write_text("two")
    assert "uncommitted changes" in clone.why_it_builds(clone.prebuilt("-dirty"))


def test_a_program_that_cannot_show_its_commit_is_not_used(clone):
    assert "not built from a clean commit" in clone.why_it_builds(clone.prebuilt("-dirty"))
    assert "cannot be run on this machine" in clone.why_it_builds(clone.folder / "nothing")
    program = clone.prebuilt()
    shutil.rmtree(clone.root / ".git")
    assert "git cannot determine the commit" in clone.why_it_builds(program)


def test_the_file_with_the_commit_is_written_only_when_the_commit_changes(clone):
    file = clone.folder / "commit.cc"

    def is_written() -> bool:
        if file.exists():
            os.utime(file, (0, 0))
        subprocess.run([clone.root / "tools/commit.sh", file], check=True)
        return file.stat().st_mtime != 0

    assert is_written() and not is_written()
    clone.commit()
    assert is_written() and clone.git("rev-parse", "HEAD").strip() in file.read_text()


def test_the_program_tells_the_commit_of_this_tree():
    commit = subprocess.run([ROOT / "tools/commit.sh"], check=True, capture_output=True, text=True).stdout.strip()
    version = subprocess.run([ROOT / "run", "--version"], check=True, capture_output=True, text=True).stdout
    assert version.endswith(f" (commit {commit})\n")


@pytest.mark.parametrize(
    "ending, message", [("0", "SQL is available now"), ("1", "did not compile"), ("the node stops", "serving")]
)
def test_the_first_start_serves_while_the_engine_compiles(clone, ending, message):
    script(clone.root / "build/release/dlog-server", "echo serving; exec cat")
    waiting = "touch begun; until [ -s code ]; do sleep 0.05; done; exit $(cat code)"
    script(clone.root / "tools/build.sh", f"[ $2 = dlog-server ] || exec flock lock sh -c '{waiting}'")
    marker = clone.root / "build/release/dlog-engine.building"
    with subprocess.Popen([clone.root / "run"], cwd=clone.folder, env=ENVIRONMENT, text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as node:
        eventually((clone.folder / "begun").exists, "the engine's build begins")
        assert marker.exists()
        if ending.isdigit():
            (clone.folder / "code").write_text(ending)
            eventually(marker.exists, equals=False)
        assert message in node.communicate(timeout=PATIENCE_S)[0]
    assert not marker.exists()
    subprocess.run(["flock", "lock", "true"], cwd=clone.folder, timeout=PATIENCE_S, check=True)  # The build has ended.


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_a_command_that_is_not_built_yet_waits_for_the_build_or_resumes_it(clone, is_interrupted):
    build = clone.root / "build/release"
    script(build / "dlog-server", "exec cat")
    script(clone.folder / "linked", 'echo dlog "$@"')
    rest = "echo '[3/7] compiling'; until [ -e go ]; do sleep 0.05; done"
    script(clone.root / "tools/build.sh",
           f"[ $2 != dlog-server ] || exit 0\n[ $2 = dlog ] || {{ {rest}; }}\nmv linked '{build}/dlog'")
    options = {"cwd": clone.folder, "env": ENVIRONMENT, "text": True, "stdout": subprocess.PIPE}
    with subprocess.Popen([clone.root / "run"], stdin=subprocess.PIPE, **options) as node:
        eventually((build / "dlog-engine.log").exists, "the later stage begins")
        if is_interrupted:
            node.communicate(timeout=PATIENCE_S)
        with subprocess.Popen([build / "dlog", "topic", "list"], stderr=subprocess.PIPE, **options) as command:
            if not is_interrupted:
                assert command.stderr.readline() == "waiting for dlog: compiling 3 of 7\n"
                (clone.folder / "go").touch()
            assert command.communicate(timeout=PATIENCE_S)[0] == "dlog topic list\n"


def test_an_existing_engine_is_updated_before_the_node_starts(clone):
    script(clone.root / "tools/build.sh", "shift; echo built $*")
    (clone.root / "build/release/dlog-engine").touch()
    ran = subprocess.run([clone.root / "run"], env=ENVIRONMENT, capture_output=True, text=True)
    assert ran.stdout == "set up\nbuilt dlog dlog-engine components\nthe own program\n"


@pytest.fixture
def first_use(clone, tmp_path) -> list:
    """A command line that makes the real `dlog` start the stand-in that ./run has left for dlog-mirror."""
    subprocess.run([clone.root / "run", "topic", "list"], env=ENVIRONMENT, check=True, capture_output=True)
    script(tmp_path / "linked", 'echo mirror "$@"')
    return [shutil.copy(BINARY, clone.root / "build/release/real"), "mirror", "status", "--to", "a b"]


def test_a_rarely_used_program_is_built_at_its_first_use_and_updated_from_then_on(clone, first_use):
    script(clone.root / "tools/build.sh", f"echo \"$*\" >>builds; mv linked '{clone.root}/build/release/'$2")
    options = {"cwd": clone.folder, "env": ENVIRONMENT, "text": True, "capture_output": True}
    assert "--from CLUSTER" in subprocess.run([*first_use, "--help"], **options).stdout
    assert "unknown option" in subprocess.run([*first_use, "--typo"], **options).stderr
    assert not (clone.folder / "builds").exists()
    for message in "dlog-mirror is not built yet: compiling it now\n", "":
        ran = subprocess.run(first_use, **options)
        assert (ran.stdout, ran.stderr) == ("mirror mirror status --to a b\n", message)
    assert (clone.folder / "builds").read_text() == "release dlog-mirror\n"
    script(clone.root / "tools/build.sh", "shift; echo built $*")
    later = subprocess.run([clone.root / "run", "top"], **options)
    assert "built dlog dlog-engine components dlog-mirror\n" in later.stdout


@pytest.mark.parametrize("ending", ["echo 'error: no space' >&2; exit 1", "kill -TERM 0"])
def test_a_first_use_whose_build_fails_or_is_interrupted_can_be_repeated(clone, first_use, ending):
    options = {"cwd": clone.folder, "env": ENVIRONMENT, "text": True, "capture_output": True, "start_new_session": True}
    script(clone.root / "tools/build.sh", ending)
    ran = subprocess.run(first_use, **options)
    assert ran.returncode != 0 and ran.stdout == ""
    assert "kill" in ending or "error: no space\ndlog-mirror did not compile" in ran.stderr
    script(clone.root / "tools/build.sh", f"mv linked '{clone.root}/build/release/'$2")
    assert subprocess.run(first_use, **options).stdout == "mirror mirror status --to a b\n"


def test_a_missing_program_of_a_command_is_named(tmp_path):
    ran = subprocess.run([shutil.copy(BINARY, tmp_path), "federation", "key", "k"], capture_output=True, text=True)
    assert ran.returncode == 1 and f"needs the program {tmp_path.resolve()}/dlog-federation" in ran.stderr
