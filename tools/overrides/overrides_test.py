"""The check of overrides reports a problem exactly if running the program shows one."""

import subprocess

import overrides
import pytest

HEADER = "namespace duckdb { struct Planner { static int Plan(%s); }; int Run(); }\n"
LIBRARY = "int duckdb::Planner::Plan(%s) { return 1; }\nint duckdb::Run() { return Planner::Plan(0); }\n"
PROGRAM = "int duckdb::Planner::Plan(int) { return 0; }\nint main() { return duckdb::Run(); }\n"


def build(directory, parameter="int", library_flags=(), program_flags=()):
    def compile_to(name: str, source: str, *flags):
        command = ["g++", "-o", directory / name, *flags, "-x", "c++", "-"]
        subprocess.run(command, input=source, text=True, check=True)
        return directory / name

    library = compile_to("libduckdb.so", (HEADER + LIBRARY) % (parameter, parameter), "-shared", "-fPIC",
                         *library_flags)
    return compile_to("engine", HEADER % "int" + PROGRAM, library, *program_flags), library


@pytest.mark.parametrize(("options", "words"), [
    ({}, ""),
    ({"parameter": "long"}, "not exported"),
    ({"parameter": "long", "program_flags": ["-rdynamic"]}, "does not call"),
    ({"program_flags": ["-fvisibility=hidden"]}, "not exported"),
    ({"library_flags": ["-Wl,-Bsymbolic-functions"]}, "does not call"),
])
def test_an_override_without_effect_fails_and_removes_the_program(tmp_path, capsys, options, words):
    program, library = build(tmp_path, **options)
    (page := tmp_path / "page.md").write_text("| `Planner::Plan` | a reason |\n")
    is_overridden = subprocess.run([program]).returncode == 0
    assert (overrides.main(page, program, library) == 0) == program.exists() == is_overridden == (not words)
    assert words in capsys.readouterr().err


def test_an_override_must_be_listed(tmp_path):
    (page := tmp_path / "page.md").touch()
    assert overrides.check(page, *build(tmp_path)) == ["Planner::Plan is overridden, but not listed with its reason"]
