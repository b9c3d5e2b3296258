#include "alerting/template.h"

#include <doctest/doctest.h>

#include <fstream>
#include <string>
#include <utility>

#include "base/testing_files.h"

namespace dlog::alerting {
namespace {

/// Returns the template's text, or "refused: " and why.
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
    std::ifstream file(source_path("src/observability/alerting/testdata/templates.txt"));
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
        {"{{ $lables.job }}", "no variable $lables"},
        {"{{ if true }}{{ $a := 1 }}{{ end }}{{ $a }}", "no variable $a"},
        {"{{ .job }}", "a label is $labels.NAME"},
        {"{{ \"up\" | query }}", "query is not supported"},
        {"{{ template \"a\" }}", "template is not supported"},
        {"{{ humanize }}", "too few"},
        {"{{ 1 | humanize 2 }}", "too many"},
        {"{{ 1 | 2 }}", "a function is expected"},
        {"{{ $value", "}} is missing"},
        {"{{ if true }}", "{{ end }} is missing"},
        {"{{ end }}", "has no if"},
        {"{{ if 1 }}{{ else }}{{ else }}{{ end }}", "else is there twice"},
        {"{{ \"a }}", "has no end"},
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
    CHECK(expanded("{{" + repeated("(", 5'000)).contains("too deeply"));
    CHECK(expanded(repeated("{{if 1}}", 1'000)).contains("too deeply"));
    CHECK(expanded("{{ 1" + repeated("|not", 1'000) + "}}").contains("too deeply"));
    CHECK(expanded(repeated("{{range $labels}}", 25) + repeated("{{end}}", 25))
              .contains("too many steps"));
    CHECK(expanded("{{$a := `x`}}" + repeated("{{$a = print $a $a}}", 60)).contains("too long"));
}

}  // namespace
}  // namespace dlog::alerting
