"""Builds the Go and Java clients, and programs that use them. Java needs only javac, and the jars of the set-up."""

import fcntl
import hashlib
import pathlib
import shutil
import subprocess

from node import BINARY, BUILD, ROOT, node_environment

GO, JAVA = ROOT / "sdk/go", ROOT / "sdk/java"
JARS = ROOT / ".cache/jars/sdk"
# A JVM that runs for seconds starts sooner without its optimizing compiler.
SHORT_LIVED_JVM = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
# The first Go build also downloads and compiles the dependencies.
TIMEOUT_S = 1200


def environment(**variables: object) -> dict[str, str]:
    own = {"DLOG_PROGRAM": BINARY, "LC_ALL": "C.UTF-8", **variables}
    return node_environment() | {name: str(value) for name, value in own.items()}


def execute(*command: object, cwd: pathlib.Path, **variables: object) -> str:
    words = list(map(str, command))
    done = subprocess.run(
        words, cwd=cwd, env=environment(**variables), capture_output=True, text=True, timeout=TIMEOUT_S
    )
    assert done.returncode == 0, (done.stdout + done.stderr)[-20_000:]
    return done.stdout


def go_program(source: pathlib.Path, directory: pathlib.Path) -> list[str]:
    """Builds one file with the dependencies of sdk/go, and returns its command."""
    execute("go", "build", "-buildvcs=false", "-o", directory / source.stem, source, cwd=GO)
    return [str(directory / source.stem)]


def javac(output: pathlib.Path, class_path: str, *sources: pathlib.Path) -> str:
    flags = [f"-J{flag}" for flag in SHORT_LIVED_JVM] + ["-Xlint:all,-try", "-Xdoclint:all,-missing", "-Werror"]
    execute("javac", *flags, "-proc:none", "-encoding", "UTF-8", "-cp", class_path, "-d", output, *sources, cwd=JAVA)
    return f"{output}:{class_path}"


def java_class_path() -> str:
    """Compiles the client and its tests if they have changed."""
    sources, output = sorted(JAVA.glob("src/**/*.java")), BUILD / "sdk-java"
    digest = hashlib.sha256(b"".join(file.read_bytes() for file in [JARS / "pom.xml", *sources])).hexdigest()
    with (BUILD / "sdk-java.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (output / digest).exists():
            shutil.rmtree(output, ignore_errors=True)
            javac(output, f"{JARS}/*", *sources)
            (output / digest).touch()
    return f"{output}:{JARS}/*"


def java_program(source: pathlib.Path, directory: pathlib.Path, flags: tuple[str, ...] = SHORT_LIVED_JVM) -> list[str]:
    """Compiles one file against the client, and returns its command."""
    return ["java", *flags, "-cp", javac(directory, java_class_path(), source), source.stem]
