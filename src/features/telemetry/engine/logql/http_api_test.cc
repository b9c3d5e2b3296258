#include "telemetry/engine/logql/http_api.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include <fstream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/split.h"
#include "base/testing_files.h"
#include "base/trim.h"
#include "telemetry/engine/logql/testing_table.h"

namespace dlog::logql::testing {
namespace {

using nlohmann::json;
using Parameters = std::vector<std::pair<std::string, std::string>>;

api::Response ask(Table& table, std::string query, Parameters parameters = {}) {
    parameters.insert(parameters.end(),
                      {{"query", std::move(query)}, {"start", "0"}, {"end", "60"}, {"step", "20"}});
    return answer({.path = "/loki/api/v1/query_range", .parameters = std::move(parameters)}, table);
}

/// Formats one line per stream or series, as in testdata/queries.txt.
std::string text_of(const api::Response& response) {
    if (response.status != 200) return "error " + response.body;
    std::set<std::string> lines;
    const json body = json::parse(response.body);
    for (const json& result : body["data"]["result"]) {
        const bool is_stream = result.contains("stream");
        std::string line;
        for (const auto& [name, value] : result[is_stream ? "stream" : "metric"].items()) {
            line += (line.empty() ? "" : " ") + name + '=' + value.get<std::string>();
        }
        line = '{' + line + '}';
        for (const json& point : result["values"]) {
            const long long time_s = is_stream
                                         ? std::stoll(point[0].get<std::string>()) / 1'000'000'000
                                         : point[0].get<long long>();
            line += ' ' + std::to_string(time_s) + '=' + point[1].get<std::string>();
        }
        lines.insert(line + '\n');
    }
    std::string text;
    for (const std::string& line : lines) text += line;
    return text;
}

Table::Row row_of(std::string_view text) {
    const std::vector<std::string_view> cells = split_at(text, '|');
    Table::Row row{.time_s = std::stoll(std::string(cells[0]))};
    for (std::size_t at = 1; at < cells.size(); ++at) row.texts.at(at - 1) = trim(cells[at]);
    return row;
}

TEST_CASE("the queries of testdata/queries.txt have their answers") {
    std::ifstream file(source_path("src/features/telemetry/engine/logql/testdata/queries.txt"));
    Table table;
    int count = 0;
    for (std::string line; std::getline(file, line);) {
        if (line.starts_with("row ")) table.rows.push_back(row_of(line.substr(4)));
        if (!line.starts_with("ask ")) continue;
        const std::string query = line.substr(4);
        std::string wanted;
        while (std::getline(file, line) && !line.empty()) wanted += line + '\n';
        const std::string got = text_of(ask(table, query));
        const bool is_right =
            wanted.starts_with("error ")
                ? got.starts_with("error ") && got.contains(trim(wanted.substr(6)))
                : got == wanted;
        CHECK_MESSAGE(is_right, (query + "\ngives\n" + got));
        ++count;
    }
    CHECK(count > 40);
}

TEST_CASE("a search for the newest lines reads no older ones than it needs") {
    Table table;
    for (int time_s = 0; time_s < 60; ++time_s) table.rows.push_back({time_s, {"a", "", "x"}});
    const std::string query = R"({service_name="a"} |~ "x" | keep b)";
    CHECK(text_of(ask(table, query, {{"limit", "2"}})) == "{} 59=x 58=x\n");
    CHECK(table.statements.size() == 1);
    CHECK(text_of(ask(table, query, {{"limit", "12"}, {"direction", "FORWARD"}}))
              .ends_with(" 9=x 10=x 11=x\n"));
    CHECK(table.statements.size() == 3);
}

TEST_CASE("large requests are refused before a row is read") {
    Table table;
    const auto rejection = [&table](std::string query, Parameters parameters = {}) {
        const api::Response response = ask(table, std::move(query), std::move(parameters));
        CHECK(response.status == 400);
        return response.body;
    };
    const std::string logs = R"({service_name="a"})";
    CHECK(rejection(logs, {{"limit", "1000000000"}}).contains("(1000000000 > 5000)"));
    CHECK(rejection(logs, {{"end", "31536000"}}).contains("(query length: 8760h, limit: 30d1h)"));
    CHECK(rejection("vector(1)", {{"step", "1ms"}}).contains("11,000 points"));
    CHECK(rejection(std::string(100'000, '(')).contains("more than 300 matchers"));
    CHECK(rejection(logs + " | " + std::string(100'000, '(')).contains("more than 300 matchers"));
    CHECK(rejection(std::string(200'000, ' ')).contains("input size too long"));
    CHECK(rejection(logs + " |~ `" + std::string(20'000, 'a') + '`').contains("too large"));
    CHECK(table.statements.empty());
}

TEST_CASE("the templates of a query produce a bounded number of bytes for each line") {
    Table table;
    table.rows.push_back({10, {"a", "", "x"}});
    const auto doubled = [&table](int times) {
        std::string query = R"({service_name="a"})";
        for (int i = 0; i < times; ++i) query += " | line_format `{{__line__}}{{__line__}}`";
        return text_of(ask(table, query + " | keep b"));
    };
    CHECK(doubled(25) == "{} 10=" + std::string(256 << 10, 'x') + '\n');
    CHECK(doubled(90).contains("more than 4 MiB for one log line"));
}

TEST_CASE("a result has at most 500 series, and a sum may be of more") {
    Table table;
    for (int i = 0; i < 501; ++i) table.rows.push_back({10, {"a", "", "n=" + std::to_string(i)}});
    const std::string counts = R"(count_over_time({service_name="a"} | logfmt [10s] offset 10s))";
    CHECK(ask(table, counts).body.contains("maximum of series (500)"));
    CHECK(text_of(ask(table, "sum(" + counts + ')')) == "{} 20=501\n");
    table.has_lost_client = true;
    CHECK(ask(table, counts).status == 504);
}

}  // namespace
}  // namespace dlog::logql::testing
