"""Each check detects a planted violation, and reports nothing for a clean tree."""

import os
import pathlib
import shutil
import subprocess
import sys

import pytest

HERE = pathlib.Path(__file__).parent
sys.path.insert(0, str(HERE))

import form  # noqa: E402
import layers  # noqa: E402
import lexer  # noqa: E402
import manual  # noqa: E402
import page  # noqa: E402
import paths  # noqa: E402
import private_names  # noqa: E402
import ratchets  # noqa: E402
import retries  # noqa: E402
import modules  # noqa: E402
import tidy  # noqa: E402

LAYERS = """
[src/core]
base:
[src/core/upper]
log: base
@pure log
@banned thread sys/
@owner zlib.h base
@owner boost/ base
@tests doctest/doctest.h
@owner doctest/ base
@public sdk/cpp/include
"""
CLEAN = "/// A word.\n#pragma once\n\nint word();\n"


@pytest.fixture
def tree(tmp_path, monkeypatch):
    """A minimal source tree: two modules, their READMEs and docs/architecture.md."""
    (tmp_path / "layers.txt").write_text(LAYERS)
    write(tmp_path, "docs/architecture.md", "| layer | module | use |\n| 0 | `base/` | text |\n| 1 | `log/` | logs |\n")
    for module in ("base", "upper/log"):
        write(tmp_path, f"src/core/{module}/README.md", f"# {module}\n")
        write(tmp_path, f"src/core/{module}/word.h", CLEAN)
    shutil.copy(HERE.parents[1] / ".clang-format", tmp_path / ".clang-format")
    shutil.copy(HERE.parents[1] / ".clang-tidy", tmp_path / ".clang-tidy")
    subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)
    return tmp_path


def write(tree, name, text):
    (tree / name).parent.mkdir(parents=True, exist_ok=True)
    (tree / name).write_text(text)


def only(problems, *words):
    assert len(problems) == 1, problems
    for word in words:
        assert word in problems[0]


@pytest.mark.parametrize("check", [layers, ratchets, retries, lexer, modules, private_names, paths, form])
def test_a_clean_tree_has_no_problem(tree, check):
    assert check.check(tree) == []


def test_an_upward_include_is_found(tree):
    write(tree, "src/core/base/up.h", '#include "log/word.h"\n')
    only(layers.check(tree), "src/core/base/up.h:1", "does not let base include log")


def test_a_public_header_sees_only_public_headers_and_the_standard_library(tree):
    write(tree, "sdk/cpp/include/dlog/word.h", '#include <string_view>\n\n#include "dlog/text.h"\n')
    assert layers.check(tree) == []
    write(tree, "sdk/cpp/include/dlog/word.h", '#include "base/word.h"\n')
    only(layers.check(tree), "sdk/cpp/include/dlog/word.h:1", "includes base/word.h")
    write(tree, "sdk/cpp/include/dlog/word.h", "#include <unistd.h>\n")
    only(layers.check(tree), "includes unistd.h")


def test_a_downward_include_is_allowed(tree):
    write(tree, "src/core/upper/log/down.h", '#include "base/word.h"\n')
    assert layers.check(tree) == []


@pytest.mark.parametrize("header", ["thread", "sys/socket.h"])
def test_a_banned_header_in_a_pure_module_is_found(tree, header):
    write(tree, "src/core/upper/log/impure.h", f"#include <{header}>\n")
    only(layers.check(tree), "impure.h:1", "pure code")


def test_a_banned_header_in_another_module_is_allowed(tree):
    write(tree, "src/core/base/threads.h", "#include <thread>\n")
    assert layers.check(tree) == []


@pytest.mark.parametrize("header", ["zlib.h", "boost/asio.hpp"])
def test_a_third_party_header_outside_its_module_is_found(tree, header):
    write(tree, "src/core/upper/log/foreign.h", f"#include <{header}>\n")
    only(layers.check(tree), "foreign.h:1", "only base may include")


def test_a_third_party_header_without_an_owner_is_found(tree):
    write(tree, "src/core/upper/log/foreign.h", "#include <openssl/ssl.h>\n")
    only(layers.check(tree), "no owner")


def test_a_test_may_include_doctest(tree):
    write(tree, "src/core/upper/log/word_test.cc", "#include <doctest/doctest.h>\n")
    assert layers.check(tree) == []


def test_an_include_by_the_directory_is_found(tree):
    write(tree, "src/core/upper/log/directory.h", '#include "upper/log/word.h"\n')
    only(layers.check(tree), "does not begin with a module")


def test_a_module_in_another_directory_than_layers_says_is_found(tree):
    write(tree, "src/lower/log/word.h", CLEAN)
    only(layers.check(tree), "src/lower/log/word.h", "no module that contains it")


def test_a_flat_directory_of_more_than_8000_lines_is_found(tree):
    write(tree, "src/core/upper/log/long_test.cc", "\n" * 8001)
    write(tree, "src/core/upper/log/part/long.cc", "\n" * 8000)
    assert layers.check(tree) == []
    write(tree, "src/core/upper/log/long.cc", "\n" * 8000)
    only(layers.check(tree), "src/core/upper/log", "the limit is 8000")


def test_a_module_without_a_line_is_found(tree):
    write(tree, "src/attic/word.h", CLEAN)
    assert any("attic" in problem for problem in layers.check(tree))


@pytest.mark.parametrize(
    "user, used, is_allowed",
    [("log", "query", False), ("log", "one", False), ("query", "cli", False), ("cli", "one", False),
     ("one", "two", False), ("one/node", "one", True), ("one", "cli", True), ("cli", "query", True)],
)
@pytest.mark.parametrize("mark", ["", "|"], ids=["library", "tests"])
def test_only_lower_areas_may_be_included(user, used, is_allowed, mark):
    text = "[src/core]\nlog:\n[src/sql]\nquery:\n[src]\ncli:\n[src/features]\none:\none/node:\ntwo:\n"
    problems = layers.check_graph(layers.Layers(text.replace(f"\n{user}:", f"\n{user}: {mark} {used}")))
    assert problems == [] if is_allowed else "must not include" in problems[0]


def test_only_a_test_may_include_a_module_after_the_bar(tree):
    write(tree, "layers.txt", LAYERS.replace("base:", "base: | log"))
    write(tree, "src/core/base/word_test.cc", '#include "log/word.h"\n')
    assert layers.check(tree) == []
    write(tree, "src/core/base/word.cc", '#include "log/word.h"\n')
    only(layers.check(tree), "does not let base include log")


def test_a_cycle_is_found(tree):
    write(tree, "layers.txt", LAYERS.replace("base:", "base: log"))
    assert any("cycle" in problem for problem in layers.check(tree))


@pytest.mark.parametrize(
    "name, text, words",
    [
        ("src/core/upper/log/long.cc", "\n" * 1201, "the limit is 1200"),
        ("src/core/upper/log/long.h", "\n" * 301, "the limit is 300"),
        ("src/core/upper/log/wide.cc", "/" * 101 + "\n", "the limit is 100"),
        ("src/core/upper/log/blank.cc", "int x; \n", "trailing whitespace"),
    ],
)
def test_a_breach_of_a_ratchet_is_found(tree, name, text, words):
    write(tree, name, text)
    only(ratchets.check(tree), name, words)


@pytest.mark.parametrize(
    "line", ["class Backoff {", "pause = std::min(pause * 2, kMax);", "delay_ *= 2;", "backoff = backoff + backoff;",
             "turn.pause_ms = std::min(2 * turn.pause_ms, kMax);"]
)
def test_a_second_backoff_is_found(tree, line):
    write(tree, "src/core/upper/log/again.cc", line + "\n")
    only(retries.check(tree), "again.cc:1", "base/backoff.h")


def test_the_list_of_the_lexers_users_is_exact(tree):
    write(tree, "src/core/upper/log/scan.cc", "SqlReader reader(text);\n")
    only(lexer.check(tree), "src/core/upper/log/scan", "parse tree")
    write(tree, lexer.USERS, "src/core/upper/log/scan\nsrc/core/upper/log/gone\n")
    only(lexer.check(tree), "src/core/upper/log/gone", "no longer")


def test_a_module_without_a_readme_is_found(tree):
    (tree / "src/core/upper/log/README.md").unlink()
    only(modules.check(tree), "src/core/upper/log", "no README.md")


def test_a_readme_that_is_too_long_is_found(tree):
    write(tree, "src/core/upper/log/README.md", "x\n" * 41)
    only(modules.check(tree), "41 lines")


def test_a_module_missing_from_the_map_is_found(tree):
    write(tree, "docs/architecture.md", "| 0 | `base/` | words |\n")
    only(modules.check(tree), "does not list the module log")


def test_a_module_on_the_map_that_does_not_exist_is_found(tree):
    with (tree / "docs/architecture.md").open("a") as file:
        file.write("| 2 | `attic/` | nothing |\n")
    only(modules.check(tree), "lists the module attic")


@pytest.mark.parametrize("path", ["/ro" + "ot/.cache", "/wo" + "rk/main", "/ho" + "me/someone"])
def test_a_machine_path_is_found(tree, path):
    write(tree, "docs/note.md", f"see {path} for more\n")
    only(paths.check(tree), "docs/note.md:1")


def test_a_page_is_named_after_its_title(tree):
    write(tree, "docs/architecture.md", "# Architecture\n")
    write(tree, "docs/guides/cpp-client.md", "# C++ client\n")
    write(tree, "docs/guides/materialized-views.md", "# Materialized views and stream processing\n")
    assert manual.check(tree) == []
    write(tree, "docs/guides/facts.md", "# RDF and SPARQL\n")
    only(manual.check(tree), "docs/guides/facts.md", "rdf-and-sparql.md")


def test_a_reference_to_a_missing_page_is_found(tree):
    write(tree, "docs/architecture.md", "# Architecture\n")
    write(tree, "src/core/base/word.cc", "// See docs/architecture.md, docs/gone.md, https://example.org/docs/a.md.\n")
    only(manual.check(tree), "src/core/base/word.cc", "docs/gone.md")


@pytest.mark.parametrize(
    "file, declaration, count",
    [
        ("src/core/upper/log/two.cc", "int size(long x) {}", 1),
        ("src/core/upper/log/inner/two.cc", "struct size {};", 1),
        ("src/core/upper/log/two.cc", "int word(long x) {}", 1),
        ("src/core/upper/log/two_test.cc", "int size(long x) {}", 0),
        ("src/core/base/two.cc", "int size(long x) {}", 0),
    ],
    ids=["overload", "subdirectory", "header", "another unit", "another module"],
)
def test_a_private_name_that_a_unit_declares_twice_is_found(tree, file, declaration, count):
    write(tree, "src/core/upper/log/one.cc", "static int size(int x) {}\n")
    write(tree, file, f"namespace {{\n{declaration}\n}}  // namespace\n")
    assert len(private_names.check(tree)) == count


def test_a_file_that_is_not_formatted_is_found(tree):
    write(tree, "src/core/upper/log/ugly.cc", "int   x  ;\n")
    only(form.check(tree), "src/core/upper/log/ugly.cc")


@pytest.mark.parametrize(
    "text, words",
    [
        ("export const size: number = 'large';\n", "not assignable"),
        ("export const size   = 1;\n", "format"),
        ("// A line.\n" * 301, "301 lines"),
    ],
    ids=["type", "format", "length"],
)
def test_a_fault_in_the_page_is_found(tree, text, words):
    write(tree, "console/src/word.ts", text)
    for name in ("biome.json", "tsconfig.json"):
        shutil.copy(HERE.parents[1] / "console" / name, tree / "console")
    only(page.check(tree), words)


COROUTINE = """#include <coroutine>
struct Task {
    struct promise_type {
        Task get_return_object();
        std::suspend_never initial_suspend();
        std::suspend_never final_suspend() noexcept;
        void return_void();
        void unhandled_exception();
    };
};
"""
TIDY_BREACHES = {
    "bugprone-use-after-move": "#include <string>\n#include <utility>\nvoid eat(std::string);\n"
    "unsigned long f(std::string text) {\n    eat(std::move(text));\n    return text.size();\n}\n",
    "readability-function-size": "void f(int a, int b, int c, int d, int e, int g, int h);\n"
    "void f(int a, int b, int c, int d, int e, int g, int h) {\n    a = b + c + d + e + g + h;\n}\n",
    "readability-identifier-naming": "enum class Colour { red };\n",
    "bugprone-unused-return-value": "#include <expected>\nstd::expected<int, int> f();\nvoid g() {\n    f();\n}\n",
    "cppcoreguidelines-avoid-reference-coroutine-parameters": COROUTINE
    + "Task f(const int& x) {\n    (void)x;\n    co_return;\n}\n",
    "cppcoreguidelines-avoid-capturing-lambda-coroutines": COROUTINE
    + "void f(int x) {\n    const auto g = [x]() -> Task {\n        (void)x;\n"
    "        co_return;\n    };\n    g();\n}\n",
}


@pytest.fixture
def tidy_tree(tree, monkeypatch):
    monkeypatch.setenv("DLOG_BUILD", str(tree / "build"))
    write(tree, ".gitignore", "/build/\n")
    return tree


def compiled(tree, name, text):
    """A tree with one file and the compile database that a build would leave."""
    write(tree, name, text)
    command = f"clang++-22 -std=c++23 -I{tree}/src -I{tree}/src/core -c {tree / name}"
    entry = f'[{{"directory": "{tree}", "file": "{tree / name}", "command": "{command}"}}]'
    write(tree, "build/release/compile_commands.json", entry)


@pytest.mark.parametrize("rule", TIDY_BREACHES)
def test_clang_tidy_finds_the_breach(tidy_tree, rule):
    compiled(tidy_tree, "src/core/upper/log/bad.cc", TIDY_BREACHES[rule])
    assert any(rule in problem for problem in tidy.check(tidy_tree))


def test_clang_tidy_finds_what_only_a_precompiled_header_includes(tidy_tree):
    compiled(tidy_tree, "src/core/upper/log/bad.cc", "std::string word() {\n    return {};\n}\n")
    database = tidy_tree / "build/release/compile_commands.json"
    database.write_text(database.read_text().replace("-c ", "-Xclang -include-pch -Xclang missing.pch -c "))
    assert any("undeclared identifier 'std'" in problem for problem in tidy.check(tidy_tree))


def test_a_coroutine_may_borrow_a_service(tidy_tree):
    breach = TIDY_BREACHES["cppcoreguidelines-avoid-reference-coroutine-parameters"]
    compiled(tidy_tree, "src/core/upper/log/good.cc", breach.replace("const int& x", "int& x"))
    assert tidy.check(tidy_tree) == []


def test_a_lambda_in_a_test_may_capture_and_be_a_coroutine(tidy_tree):
    breach = TIDY_BREACHES["cppcoreguidelines-avoid-capturing-lambda-coroutines"]
    compiled(tidy_tree, "src/core/upper/log/bad_test.cc", breach)
    assert tidy.check(tidy_tree) == []


def test_clang_tidy_finds_breaches_and_missing_includes_within_a_unit(tidy_tree):
    write(tidy_tree, "src/core/upper/log/crc32.cc",
          "#include <cstddef>\n" + TIDY_BREACHES["readability-identifier-naming"])
    write(tidy_tree, "src/core/upper/log/second.cc", "std::size_t size();\n")
    unit = '#include "core/upper/log/crc32.cc"\n#include "core/upper/log/second.cc"\n'
    compiled(tidy_tree, "build/release/units/log_0.cc", unit)
    naming, include = tidy.check(tidy_tree)
    assert "crc32.cc:2" in naming and "second.cc:1" in include


def test_clang_tidy_fails_if_the_build_does_not_know_a_file(tidy_tree):
    compiled(tidy_tree, "src/core/upper/log/good.cc", "int word();\n")
    write(tidy_tree, "src/core/upper/log/new.cc", "int other();\n")
    only(tidy.check(tidy_tree), "new.cc", "no command")


def test_clang_tidy_checks_all_changes_since_a_commit_and_is_skipped_without_any(tidy_tree):
    compiled(tidy_tree, "src/core/upper/log/user.cc", '#include "outer.h"\n')
    changes = {"src/core/upper/log/outer.h": '#include "base/word.h"\n',
               "src/core/base/word.h": TIDY_BREACHES["readability-identifier-naming"], "README.md": "words\n"}
    git = ["git", "-c", "user.name=a", "-c", "user.email=a@b.c", "-c", "commit.gpgsign=false"]
    for file, text in changes.items():
        write(tidy_tree, file, text)
        subprocess.run(["git", "add", "."], cwd=tidy_tree, check=True)
        subprocess.run([*git, "commit", "-qm", "one"], cwd=tidy_tree, check=True)
    only(tidy.check(tidy_tree, since="HEAD~2"), "src/core/base/word.h:1")

    def exit_code(*arguments):
        return subprocess.run([sys.executable, HERE / "check.py", "tidy", "--root", tidy_tree, *arguments]).returncode

    assert exit_code("--since=HEAD~1") == 77
    assert {exit_code("--all", "--shard", number, "2") for number in "12"} == {1, 77}


def test_the_command_fails_when_a_check_does(tree):
    write(tree, "src/core/upper/log/long.h", "\n" * 301)
    command = [sys.executable, str(HERE / "check.py"), "--root", str(tree), "ratchets"]
    assert subprocess.run(command, capture_output=True, env=os.environ).returncode == 1
