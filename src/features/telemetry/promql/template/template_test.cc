#include "telemetry/promql/template/template.h"

#include <doctest/doctest.h>

#include <fstream>
#include <string>
#include <utility>

#include "base/testing_files.h"

namespace dlog::gotemplate {
namespace {

/// Returns the template's output, or "refused: " and the reason.
std::string expanded(const std::string& text) {
    const Labels labels = {{"__name__", "disk"},
                           {"instance", "db1.example.org:9644"},
                           {"job", "dlog"},
                           {"size", "2048"}};
    const auto made = Template::parse(text);
    if (!made) return "refused: " + made.error();
    return made->expand({labels, 1234567.891, {{"cluster", "east"}}, "http://dlog.example.org"});
}

std::string repeated(const std::string& text, int count) {
    std::string all;
    while (count-- > 0) all += text;
    return all;
}

TEST_CASE("templates make the texts that Prometheus makes") {
    std::ifstream file(
        source_path("src/features/telemetry/promql/template/testdata/templates.txt"));
    int count = 0;
    for (std::string line; std::getline(file, line);) {
        if (line.starts_with('#')) continue;
        const std::size_t arrow = line.find(" => ");
        CHECK(expanded(line.substr(0, arrow)) == line.substr(arrow + 4));
        ++count;
    }
    CHECK(count > 20);
}

TEST_CASE("a template that cannot work is refused when it is read") {
    const std::pair<const char*, const char*> kCases[] = {
        {"{{ $lables.job }}", "undefined variable $lables"},
        {"{{ if true }}{{ $a := 1 }}{{ end }}{{ $a }}", "undefined variable $a"},
        {"{{ .job }}", "use $labels.NAME"},
        {"{{ \"up\" | query }}", "query is not supported"},
        {"{{ template \"a\" }}", "template is not supported"},
        {"{{ humanize }}", "too few"},
        {"{{ 1 | humanize 2 }}", "too many"},
        {"{{ 1 | 2 }}", "a function is expected"},
        {"{{ $value", "}} is missing"},
        {"{{ if true }}", "{{ end }} is missing"},
        {"{{ end }}", "without if"},
        {"{{ if 1 }}{{ else }}{{ else }}{{ end }}", "duplicate else"},
        {"{{ \"a }}", "unterminated string"},
        {"{{ }}", "a value is expected"},
    };
    for (const auto& [text, reason] : kCases) {
        const std::string result = expanded(text);
        CHECK_MESSAGE((result.starts_with("refused: ") && result.contains(reason)), result);
    }
}

TEST_CASE("a template that fails says why in its text") {
    CHECK(expanded("{{ humanize $labels.job }}") ==
          "<error expanding template: humanize: \"dlog\" is not a number>");
    CHECK(expanded("{{ gt $labels.size 1 }}").contains("incompatible types"));
}

TEST_CASE("a template is bounded in depth, steps and bytes") {
    CHECK(expanded("{{" + repeated("(", 5'000)).contains("too deep"));
    CHECK(expanded(repeated("{{if 1}}", 1'000)).contains("too deep"));
    CHECK(expanded("{{ 1" + repeated("|not", 1'000) + "}}").contains("too deep"));
    CHECK(expanded(repeated("{{range $labels}}", 25) + repeated("{{end}}", 25))
              .contains("too many steps"));
    CHECK(expanded("{{$a := `x`}}" + repeated("{{$a = print $a $a}}", 60)).contains("too long"));
}

TEST_CASE("the Loki dialect truncates its output and rejects what Loki evaluates differently") {
    const auto line = [](const std::string& text) {
        const auto made = Template::parse(text, Dialect::kLoki);
        return made ? made->expand_line({{"a", "1"}}, "line", 10) : "rejected";
    };
    CHECK(line("{{.a}}}{{ .b }} {{ __line__ }}") == "1} line");
    CHECK(line(R"({{if .b}}b{{else if .a}}a {{- "\x21"}}{{end}})") == "a!");
    CHECK(line(repeated("{{__line__}}", 2'000)) == "linelineli");
    for (const char* text :
         {"{{.}}", "{{.a.b}}", "{{.a | toUpper}}", "{{printf `%x` .a}}", "{{$labels}}",
          "{{$a := .a}}", "{{1}}", "{{range .a}}{{end}}", "{{with .a}}{{end}}", "{{.a"}) {
        CHECK_MESSAGE(line(text) == "rejected", std::string(text));
    }
    CHECK(line(repeated("{{if .a}}", 99) + repeated("{{end}}", 99)) == "rejected");
}

}  // namespace
}  // namespace dlog::gotemplate
