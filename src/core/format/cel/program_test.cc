#include "cel/program.h"

#include <doctest/doctest.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <string>

namespace dlog::cel {
namespace {

/// The variable `x` is a JSON document.
class JsonVariable final : public Variables {
  public:
    explicit JsonVariable(std::string_view json) : json_(json) {}
    Value get(std::size_t /*index*/, Evaluation& evaluation) const override {
        ++calls;
        return Value::json(json_, evaluation);
    }
    mutable int calls = 0;

  private:
    std::string_view json_;
};

constexpr std::array<std::string_view, 1> kX = {"x"};

std::string result_of(std::string_view text, std::string_view json = "null") {
    const auto program = Program::compile(text, kX);
    if (!program) return "error: " + program.error();
    Evaluation evaluation(1'000'000);
    const Value value = program->evaluate(JsonVariable(json), evaluation);
    return value.is_error() ? "error: " + std::string(value.text()) : to_text(value, evaluation);
}

std::string repeated(std::string_view text, int count) {
    std::string all;
    while (count-- > 0) all += text;
    return all;
}

// The file describes its format. tests/core/rules/cel_test.py sets DLOG_CEL_CASES.
TEST_CASE("expressions have the results in cases.txt") {
    const char* const other = std::getenv("DLOG_CEL_CASES");
    std::ifstream file(other != nullptr ? other : "src/core/format/cel/testdata/cases.txt");
    std::string json;
    std::string text;
    int count = 0;
    for (std::string line; std::getline(file, line);) {
        const std::size_t arrow = line.rfind(" => ");
        if (text.empty() && (line.empty() || line.starts_with('#'))) continue;
        if (text.empty() && line.starts_with("x := ")) {
            json = line.substr(5);
            continue;
        }
        text += line.substr(0, arrow) + (arrow == line.npos ? "\n" : "");
        if (arrow == line.npos) continue;
        const std::string wanted = line.substr(arrow + 4);
        const std::string result = result_of(text, json);
        const bool is_right = wanted.starts_with("error")
                                  ? result.starts_with(wanted)
                                  : !result.starts_with("error") && result == result_of(wanted);
        CHECK_MESSAGE(is_right, text, " => ", wanted, ", but it is ", result);
        text.clear();
        ++count;
    }
    CHECK(count > 100);
}

TEST_CASE("a variable is read once, and only if it is needed") {
    for (const auto& [text, calls] : {std::pair("x.a + x.a == 2", 1), {"true || x.a == 1", 0}}) {
        const JsonVariable x(R"({"a":1})");
        Evaluation evaluation(1000);
        CHECK(Program::compile(text, kX)->test(x, evaluation).value());
        CHECK(x.calls == calls);
    }
}

TEST_CASE("a hostile expression exceeds the budget, and no operator hides that") {
    const std::string numbers = '[' + repeated("1,", 2000) + "1]";
    const std::string text = '"' + repeated("a", 100'000) + '"';
    const std::pair<std::string, std::string> cases[] = {
        {"x.all(a, x.all(b, x.all(c, true))) || true", numbers},
        {"[x]" + repeated(".map(a, a + a)", 60), text},
        {"[x]" + repeated(".map(a, a + a)", 60), numbers},
        {"[x]" + repeated(".map(a, [a, a])", 60) + ".all(a, a == a)", "1"},
        {"x.matches('(a{30}){30}b')", text},
        {"x.split('').all(a, x.contains('ab') || true)", text},
    };
    for (const auto& [expression, json] : cases)
        CHECK(result_of(expression, json) == "error: the evaluation takes too many steps");
}

TEST_CASE("deep or large expressions and documents are rejected") {
    for (const std::string& text :
         {repeated("(", 4000), repeated("[", 4000), repeated("!", 4000) + "x",
          repeated("has(", 1000), "x" + repeated(".a", 2000), "x" + repeated("+x", 2000),
          repeated("x?x:", 1000) + "x"})
        CHECK(result_of(text).ends_with("the expression is nested too deeply"));
    CHECK(result_of(repeated(" ", 5000)).contains("at most 4096"));
    CHECK(result_of(repeated("x.matches('a') && ", 17) + "true").contains("too many"));
    CHECK(result_of(R"(x.matches(r'\pL{1000}'))").contains("the pattern is invalid"));
    CHECK(result_of("x", repeated("[", 100'000)) == "error: the JSON is nested too deeply");
}

}  // namespace
}  // namespace dlog::cel
