"""The programs that go into every package, their version, and the Debian packages of their libraries."""

import dataclasses
import datetime
import functools
import os
import pathlib
import re
import subprocess

from files import PROGRAM, Files, gzipped

ROOT = pathlib.Path(__file__).resolve().parents[2]
DEPLOY = ROOT / "deploy"
SUMMARY = "Kafka broker and SQL database in one program"
LOADER = "ld-linux-x86-64.so.2"
DUCKDB = "libduckdb.so"
WASMTIME = "libwasmtime-51.so"
FULLTEXT = "libdlog_fulltext.so"
ARROW = ("libarrow.so.2700", "libarrow_azure.so.2700", "libarrow_gcs.so.2700", "libarrow_s3.so.2700")
GCC_RUNTIME = ("libgcc_s.so.1", "libstdc++.so.6")
OPENSSL = ROOT / ".cache/openssl"
# The programs that `dlog` starts.
CHILDREN = ("dlog-dht", "dlog-engine", "dlog-federation", "dlog-functions", "dlog-mirror", "dlog-objects",
            "dlog-pkcs11", "dlog-schemas")
COMPLETIONS = {
    "bash": "bash-completion/completions/dlog",
    "zsh": "zsh/vendor-completions/_dlog",
    "fish": "fish/vendor_completions.d/dlog.fish",
}


class PackageError(Exception):
    """An error with a message for the user of ./dev package."""


def output_of(*command, folder: pathlib.Path = ROOT) -> str:
    words = [str(word) for word in command]
    # LD_LIBRARY_PATH, COLUMNS and the like would change what goes into the packages.
    environment = {name: os.environ[name] for name in ("PATH", "HOME") if name in os.environ} | {"LC_ALL": "C"}
    try:
        ran = subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True)
    except OSError as error:
        raise PackageError(f"cannot run {words[0]}: {error.strerror}; `./dev setup package` installs it") from None
    if ran.returncode != 0:
        raise PackageError(f"`{' '.join(words)}` failed:\n{ran.stderr.strip()}")
    return ran.stdout


@dataclasses.dataclass(frozen=True, order=True)
class DebianPackage:
    name: str
    version: str
    source: str
    source_version: str


@functools.cache
def installed(name: str) -> DebianPackage:
    fields = "${Package} ${Version} ${source:Package} ${source:Version}\n"
    return DebianPackage(*output_of("dpkg-query", "--show", f"--showformat={fields}", name).split("\n")[0].split())


@functools.cache
def owner_of(file: pathlib.Path) -> DebianPackage:
    # dpkg knows a file either below /lib or below /usr/lib, although the one links to the other.
    found = output_of("dpkg-query", "--search", "*" + str(file.resolve()).removeprefix("/usr"))
    return installed(found.partition(": ")[0])


class Release:
    """The programs in the directory `build`, stripped into the directory `scratch`."""

    def __init__(self, build: pathlib.Path, scratch: pathlib.Path, is_fast: bool):
        self.scratch, self.is_fast = scratch, is_fast
        for name in ("dlog", *CHILDREN, DUCKDB, WASMTIME, FULLTEXT, *ARROW):
            if not (build / name).exists():
                raise PackageError(f"{build} has no {name}: specify a finished release build, such as build/release")
            output_of("strip", "--strip-unneeded", "--remove-section=.comment", "-o", scratch / name, build / name)
        self.dlog, self.duckdb = scratch / "dlog", scratch / DUCKDB
        self.components = [scratch / WASMTIME, scratch / FULLTEXT]  # loaded with dlopen
        self.arrow = [scratch / name for name in ARROW]
        self.children = [scratch / name for name in CHILDREN]
        self.tunnel = build / "dlog-tunnel"  # static, and already stripped
        if not self.tunnel.exists():
            raise PackageError(f"{build} has no dlog-tunnel: run tools/setup/tunnel.sh {build}")
        # These replace Debian's older versions. Their own directory hides them from ldd and dpkg-shlibdeps.
        newer = [OPENSSL / "lib" / name for name in ("libssl.so.3", "libcrypto.so.3")]
        gcc_libraries = pathlib.Path(output_of("g++", "-print-file-name=libstdc++.so").strip()).resolve().parent
        newer += [gcc_libraries / name for name in GCC_RUNTIME]
        self.replacements = [scratch / "replacements" / library.name for library in newer]
        (scratch / "replacements").mkdir()
        for library, stripped in zip(newer, self.replacements, strict=True):
            output_of("strip", "--strip-unneeded", "-o", stripped, library)

        said = output_of(self.dlog, "--version").strip()
        match = re.fullmatch(r"dlog (\S+) \(commit ([0-9a-f]{40,})(-dirty)?\)", said)
        if not match:
            raise PackageError(f'the version "{said}" has no commit: build the program in a git clone')
        self.commit = match[2]
        committed, self.committer = output_of("git", "log", "-1", "--format=%ct%n%cn <%ce>", self.commit).splitlines()
        # https://reproducible-builds.org/specs/source-date-epoch/
        self.time = int(os.environ.get("SOURCE_DATE_EPOCH") or committed)
        # The commit's time comes first, so that apt takes a later commit for an upgrade.
        stamp = datetime.datetime.fromtimestamp(int(committed), datetime.timezone.utc)
        self.version = f"{match[1]}+{stamp:%Y%m%d%H%M%S}.{self.commit[:8]}{'.dirty' if match[3] else ''}"

    @property
    def date(self) -> datetime.datetime:
        return datetime.datetime.fromtimestamp(self.time, datetime.timezone.utc)

    @functools.cached_property
    def libraries(self) -> dict[str, pathlib.Path]:
        """This machine's libraries that the programs load, by the names that they ask for. The loader is among them."""
        listed = output_of("ldd", self.dlog, *self.children, *self.components)
        if missing := re.findall(r"(\S+) => not found", listed):
            raise PackageError(f"this machine lacks {missing[0]}: build the packages where the program was built")
        paths = map(pathlib.Path, re.findall(r"^\t(?:\S+ => )?(/.*) \(0x", listed, re.MULTILINE))
        found = {path.name: path for path in sorted(paths) if path.name not in (DUCKDB, *ARROW, *GCC_RUNTIME)}
        assert LOADER in found and "libc.so.6" in found, listed
        return found

    def compressed(self, archive: bytes) -> bytes:
        return gzipped(archive, 1 if self.is_fast else 6)

    def add_programs(self, files: Files) -> None:
        """In the places where a node looks for its programs (daemon/executable.cc)."""
        files.add("usr/bin/dlog", self.dlog, PROGRAM)
        for program in (*self.children, self.tunnel):
            files.add(f"usr/lib/dlog/{program.name}", program, PROGRAM)
        for library in (*self.components, self.duckdb, *self.arrow, *self.replacements):
            files.add(f"usr/lib/dlog/{library.name}", library)

    def add_help(self, files: Files, share: str) -> None:
        """The manual page, the documentation and the shells' completions, below the directory `share`."""
        files.add(f"{share}/man/man1/dlog.1.gz", gzipped(self.manual_page().encode()))
        for shell, path in COMPLETIONS.items():
            files.add(f"{share}/{path}", output_of(self.dlog, "completion", shell))
        for page in output_of("git", "ls-files", "README.md", "SECURITY.md", "CONTRIBUTING.md", "docs").splitlines():
            files.add(f"{share}/doc/dlog/{page}", ROOT / page)

    def manual_page(self) -> str:
        lines = [f'.TH DLOG 1 {self.date:%Y-%m-%d} "dlog {self.version}"', ".SH NAME", rf"dlog \- {SUMMARY}"]
        lines += [".SH SYNOPSIS", ".B dlog", r"[\fIcommand\fR] [\fIoptions\fR]", ".SH COMMANDS"]
        commands = re.findall(r"^  (\S+(?: \S+)?) +(\S.*)$", output_of(self.dlog, "help", "all"), re.MULTILINE)
        assert commands
        for name, purpose in commands:
            lines += [".TP", ".B " + name.replace("-", r"\-"), purpose]
        lines += [".SH SEE ALSO", r"\fBdlog help\fR \fIcommand\fR shows the options of a command, and examples."]
        return "\n".join([*lines, "The guides are in share/doc/dlog.", ""])
