"""The build script, on a small tree of its own beside which packages are installed and upgraded."""

import os
import pathlib
import re
import shutil
import subprocess

import pytest
from selection import one_by_default

ROOT = pathlib.Path(__file__).resolve().parents[3]

CMAKE = """
cmake_minimum_required(VERSION 4.4)
project(small CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_EXTENSIONS OFF)
include(cmake/modules.cmake)
add_subdirectory(src)
"""
PROGRAM = """
file(GLOB sources *.cc)
dlog_unite(small sources)
add_executable(small ${sources})
target_include_directories(small PRIVATE .)
dlog_precompile(small SMALL <first.h>)
"""
DAY_OF_THE_PACKAGE = 1_600_000_000


class Tree:
    """A program that prints what two headers of a package say: one is precompiled, and includes the other."""

    def __init__(self, directory: pathlib.Path, preset: str):
        self.directory, self.preset = directory, preset
        self.root = directory / "tree"
        (self.root / "src/core/base").mkdir(parents=True)
        (self.root / "tools").mkdir()
        for name in ("build.sh", "compile.sh", "machine.sh", "outdated.py", "progress.sh"):
            shutil.copy(ROOT / "tools" / name, self.root / "tools")
        shutil.copytree(ROOT / "cmake", self.root / "cmake")
        shutil.copy(ROOT / "CMakePresets.json", self.root)
        (self.root / "layers.txt").write_text("small:\n")
        (self.root / "CMakeLists.txt").write_text(CMAKE)
        (self.root / "src/CMakeLists.txt").write_text(PROGRAM)
        (self.root / "src/core/base/doctest_main.cc").touch()  # modules.cmake names it
        (self.root / "src/small.cc").write_text(
            "#include <first.h>\n#include <second.h>\n#include <cstdio>\nint main() { std::puts(kVersion); }\n"
        )

    def install(self, version: str) -> None:
        headers = {"first.h": "#pragma once\n#include <second.h>\n",
                   "second.h": f'#pragma once\nconstexpr const char* kVersion = "{version}";\n'}
        (self.directory / "include").mkdir(exist_ok=True)
        for name, text in headers.items():
            unpacked = self.directory / "include" / f"{name}.dpkg-new"
            unpacked.write_text(text)
            os.utime(unpacked, (DAY_OF_THE_PACKAGE, DAY_OF_THE_PACKAGE))
            unpacked.rename(self.directory / "include" / name)
        (self.directory / "status").write_text(version)

    def build(self, **environment: str) -> subprocess.CompletedProcess:
        environment |= {k: v for k, v in os.environ.items() if k != "DLOG_BUILD"}
        environment |= {"DPKG_ADMINDIR": str(self.directory), "CPLUS_INCLUDE_PATH": str(self.directory / "include")}
        command = [self.root / "tools/build.sh", self.preset, "small"]
        return subprocess.run(command, env=environment, capture_output=True, text=True, stdin=subprocess.DEVNULL)

    def build_and_run(self) -> str:
        built = self.build()
        assert built.returncode == 0, built.stdout + built.stderr
        program = self.root / "build" / self.preset / "src/small"
        return subprocess.run([program], capture_output=True, text=True, check=True).stdout.strip()


@pytest.mark.parametrize("preset", one_by_default("release", ["release", "debug"]))
def test_what_was_compiled_with_the_headers_of_an_upgraded_package_is_compiled_anew(tmp_path, preset):
    tree = Tree(tmp_path, preset)
    tree.install("one")
    assert tree.build_and_run() == "one"
    tree.install("one and a half")
    assert tree.build_and_run() == "one and a half"


def test_what_no_upgrade_touched_stays(tmp_path):
    tree = Tree(tmp_path, "release")
    tree.install("one")
    tree.build_and_run()
    program = tree.root / "build/release/src/small"
    before = program.stat().st_mtime_ns
    (tmp_path / "status").write_text("another package")
    assert tree.build_and_run() == "one"
    assert program.stat().st_mtime_ns == before


def test_an_edited_file_is_compiled_without_its_unit_until_the_units_are_restored(tmp_path):
    tree = Tree(tmp_path, "release")
    tree.install("one")
    subprocess.run(["git", "init", "-q"], cwd=tree.root, check=True)
    (tree.root / ".gitignore").write_text("/build/\n")

    def compiled_after_edit(value: int, mode: str) -> set[str]:
        (tree.root / "src/other.cc").write_text(f"int other = {value};\n")
        built = tree.build(DLOG_EDITED=mode)
        assert built.returncode == 0, built.stderr
        return set(re.findall(r"(\w+)\.cc\.o", built.stderr))

    assert compiled_after_edit(1, "separate") == {"small_0"}
    assert compiled_after_edit(2, "separate") == {"small_0", "other"}
    assert compiled_after_edit(3, "separate") == {"other"}
    assert compiled_after_edit(4, "unite") == {"small_0"}


def test_a_build_continues_after_its_configuration_was_interrupted(tmp_path):
    tree = Tree(tmp_path, "release")
    tree.install("one")
    (tree.root / "build/release").mkdir(parents=True)
    (tree.root / "build/release/CMakeCache.txt").write_text("CMAKE_GENERA")
    assert tree.build_and_run() == "one"


def test_a_quiet_build_that_fails_shows_the_compilers_errors_and_not_what_went_well(tmp_path):
    tree = Tree(tmp_path, "release")
    tree.install("one")
    with (tree.root / "src/small.cc").open("a") as source:
        source.write("int broken() { return wrong; }\n")
    built = tree.build(DLOG_QUIET="1")
    assert built.returncode != 0
    assert "use of undeclared identifier 'wrong'" in built.stderr and "[1/" not in built.stderr
