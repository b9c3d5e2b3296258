"""A wrong query does not compile. The compiler prints one error, whose line names the cause."""

import pathlib
import subprocess

import pytest
from node import ROOT
from selection import one_by_default
from waiting import PATIENCE_S

COMMON = """
#include <dlog/query.h>
using namespace dlog::query;
struct User { std::int64_t id; std::string name; int age; };
struct Order { std::int64_t user_id; int amount; };
struct Spent { std::string name; bool total; };
struct Odd { std::int64_t* id; };
template <template <class> class Of> struct Person { Of<std::int64_t> id; Of<std::string> name; Of<int> age; };
inline const auto users = from<User>("users");
inline const auto orders = from<Order>("orders");
inline const auto people = from<Person>("users");
"""

# Wrong statements, each with a part of its error line.
MISTAKES = {
    "people.filter([](auto u) { return u.agee > 25; })": "agee",
    "users.filter([](auto u) { return u[&User::agee] > 25; })": "agee",
    "people.filter([](auto u) { return u.name > 25; })": "dlog: cannot compare a string with a number",
    "users.filter([](auto u) { return u[&Order::amount] > 25; })": "dlog: this field belongs to another struct",
    "users | where(column(&Order::amount) > 3)": "dlog: the row does not contain this field's struct",
    "people.filter([](auto u) { return u.age; })": "dlog: a condition was expected here",
    "people.filter([](auto u) { return count(u.age) > 3; })": "dlog: aggregate functions are not allowed",
    "people.map([](auto u) { return row(u.name, sum(u.age)); })": "dlog: aggregate functions need aggregate",
    "people.group_by([](auto u) { return u.name; }).map([](auto name, auto u) { return row(name, u.age); })":
        "dlog: this column is not a grouping key",
    "people.join(orders, [](auto u) { return u.id == 1; })": "must take an argument for each part of the row",
    "people.filter([](auto u) { (void)(u.age > 3); })": "dlog: a function in this query returns nothing",
    "people.map([](auto u) { return row(u.name, u.age); }).as<Spent>()": "dlog: the fields of the struct do not fit",
    "from<Odd>(\"users\")": "dlog: this field's type is not a supported column type",
}


@pytest.fixture(scope="module", params=one_by_default("g++", ["g++", "clang++-22"]))
def compiler(request, tmp_path_factory) -> list[str]:
    """The command of a compiler that has read the headers already."""
    folder = tmp_path_factory.mktemp("headers")
    common = folder / "common.h"
    common.write_text(COMMON)
    command = [request.param, "-std=c++23", "-Wall", "-Wextra", f"-I{ROOT}/sdk/cpp/include"]
    made = folder / ("common.h.gch" if request.param == "g++" else "common.h.pch")
    subprocess.run([*command, "-x", "c++-header", str(common), "-o", str(made)], check=True, timeout=PATIENCE_S)
    return [*command, "-include", str(common)]


def errors(compiler: list[str], statement: str, folder: pathlib.Path) -> list[str]:
    source = folder / "query.cc"
    source.write_text(f"void ask() {{ (void)({statement}); }}\n")
    ran = subprocess.run(
        [*compiler, "-S", "-o", "/dev/null", str(source)], capture_output=True, text=True, timeout=PATIENCE_S, env={
            "PATH": "/usr/bin:/bin", "LC_ALL": "C"}
    )
    return [line for line in ran.stderr.splitlines() if " error: " in line]


@pytest.mark.parametrize(
    "statement", one_by_default("people.filter([](auto u) { return u.name > 25; })", list(MISTAKES))
)
def test_a_mistake_is_one_error_that_names_the_cause(compiler, statement, tmp_path):
    found = errors(compiler, statement, tmp_path)
    assert len(found) == 1, found
    assert MISTAKES[statement] in found[0]


def test_a_query_without_a_mistake_compiles(compiler, tmp_path):
    assert errors(compiler, "people.filter([](auto u) { return u.age > 25 && u.name != \"ann\"; })", tmp_path) == []
