#include "wire/rows/printer.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace dlog::rows {
namespace {

std::string print(Format format) {
    const auto printer = make_printer(
        format,
        {{.name = "id", .is_number = true}, {.name = "who"}, {.name = "ok", .is_boolean = true}},
        true);
    std::string text = printer->row({"1", "Ann \"the\" first", "t"});
    text += printer->row({"12", std::nullopt, "f"});
    text += printer->row({"NaN", "", std::nullopt});
    return text + printer->end();
}

TEST_CASE("rows are lined up for people") {
    CHECK(print(Format::kTable) ==
          " id  |       who       | ok \n"
          "-----+-----------------+----\n"
          "   1 | Ann \"the\" first | t\n"
          "  12 |                 | f\n"
          " NaN |                 | \n"
          "(3 rows)\n\n");
    CHECK(print(Format::kExpanded)
              .starts_with("-[ RECORD 1 ]\n"
                           "id  | 1\n"
                           "who | Ann \"the\" first\n"
                           "ok  | t\n"
                           "-[ RECORD 2 ]\n"));
}

TEST_CASE("programs can tell an empty text from none, and numbers from texts") {
    CHECK(print(Format::kCsv) == "id,who,ok\n1,\"Ann \"\"the\"\" first\",t\n12,,f\nNaN,\"\",\n");
    CHECK(print(Format::kJson) ==
          "{\"id\":1,\"who\":\"Ann \\\"the\\\" first\",\"ok\":true}\n"
          "{\"id\":12,\"who\":null,\"ok\":false}\n"
          "{\"id\":\"NaN\",\"who\":\"\",\"ok\":null}\n");
}

TEST_CASE("an answer without rows still has its columns") {
    CHECK(make_printer(Format::kTable, {{.name = "a"}}, true)->end() == " a \n---\n(0 rows)\n\n");
    CHECK(make_printer(Format::kCsv, {{.name = "a"}}, true)->end() == "a\n");
}

TEST_CASE("an answer without columns, as that to CREATE TABLE, has no lines in any format") {
    for (const Format format : {Format::kTable, Format::kExpanded, Format::kCsv, Format::kJson}) {
        CAPTURE(static_cast<int>(format));
        CHECK(make_printer(format, {}, false)->end().empty());
        // No statement returns such rows, but printing them must be harmless.
        const auto printer = make_printer(format, {}, false);
        const std::string text = printer->row({}) + printer->row({}) + printer->end();
        CHECK(std::ranges::count(text, '\n') == (format == Format::kCsv ? 0 : 2));
    }
}

TEST_CASE("wide characters take two places, and control characters do nothing to the terminal") {
    const auto printer = make_printer(Format::kTable, {{.name = "a"}, {.name = "b"}}, false);
    const std::string text =
        printer->row({"日本", "x"}) + printer->row({"abcde", "\x1b[31m"}) + printer->end();
    CHECK(text.find(" 日本  | x\n") != std::string::npos);
    CHECK(text.find('\x1b') == std::string::npos);
}

}  // namespace
}  // namespace dlog::rows
