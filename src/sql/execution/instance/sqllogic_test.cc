/// Query tests in text files, in the style of SQLite's sqllogictest
/// (https://sqlite.org/sqllogictest/doc/trunk/about.wiki): ours in testdata/, and the public ones
/// in the directory that DLOG_SUITES names.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "base/sql_lexer.h"
#include "base/testing_environment.h"
#include "base/testing_suites.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// One statement or query of a file.
struct ScriptRecord {
    std::string text;
    std::vector<std::string> words;  ///< of its first line, "query II rowsort"
    std::vector<std::string> expected;
    std::size_t line = 0;
};

class LogicFile {
  public:
    explicit LogicFile(const std::filesystem::path& path) : in_(path) { REQUIRE(in_.is_open()); }

    /// Returns nullopt at the end of the file, or at a `halt` that applies to this engine.
    std::optional<ScriptRecord> next() {
        std::string line;
        bool is_skipped = false;
        while (get(line)) {
            ScriptRecord record{.words = split(line), .line = line_};
            if (record.words.empty() || line.starts_with('#')) continue;
            const std::string& kind = record.words[0];
            if (kind == "skipif" || kind == "onlyif") {
                const bool is_us =
                    record.words.at(1) == "postgresql" || record.words.at(1) == "dlog";
                is_skipped = is_skipped || is_us == (kind == "skipif");
                continue;
            }
            if (kind == "halt" && !is_skipped) return std::nullopt;
            if (kind == "statement" || kind == "query") read_rest(record);
            if (!is_skipped && kind != "halt") return record;
            is_skipped = false;
        }
        return std::nullopt;
    }

  private:
    static std::vector<std::string> split(const std::string& line) {
        std::istringstream words(line);
        return {std::istream_iterator<std::string>(words), {}};
    }

    bool get(std::string& line) {
        ++line_;
        if (!std::getline(in_, line)) return false;
        if (line.ends_with('\r')) line.pop_back();
        return true;
    }

    void read_rest(ScriptRecord& record) {
        std::string line;
        while (get(line) && !line.empty() && line != "----")
            record.text += (record.text.empty() ? "" : "\n") + line;
        if (line != "----") return;
        while (get(line) && !line.empty()) record.expected.push_back(line);
    }

    std::ifstream in_;
    std::size_t line_ = 0;
};

/// Formats a value as sqllogictest does: I is an integer, R has three decimals, T is text.
std::string shown(const std::string& value, char type) {
    if (value == "NULL") return value;
    if (type == 'I' && (value == "true" || value == "false")) return value == "true" ? "1" : "0";
    if (type == 'I') return std::to_string(std::strtoll(value.c_str(), nullptr, 10));
    if (type == 'T') return value.empty() ? "(empty)" : value;
    std::array<char, 400> digits{};
    (void)std::snprintf(digits.data(), digits.size(), "%.3f", std::strtod(value.c_str(), nullptr));
    return digits.data();
}

/// Returns one value per line, as in the public files.
std::vector<std::string> values_of(const Answer& answer, const ScriptRecord& record) {
    const std::string& types = record.words.at(1);
    const std::string sort = record.words.size() > 2 ? record.words[2] : "nosort";
    auto rows = answer.rows;
    for (auto& row : rows)
        for (std::size_t i = 0; i < row.size(); ++i)
            row[i] = shown(row[i], i < types.size() ? types[i] : 'T');
    if (sort == "rowsort") std::ranges::sort(rows);
    std::vector<std::string> values;
    for (const auto& row : rows) values.insert(values.end(), row.begin(), row.end());
    if (sort == "valuesort") std::ranges::sort(values);
    return values;
}

/// Returns a description of the failure, or an empty string.
std::string judge(TestingSession& sql, const ScriptRecord& record) {
    const Answer answer = sql.run(record.text);
    if (record.words[0] == "statement") {
        if (record.words.at(1) == "ok") return answer.error ? answer.text() : "";
        if (!answer.error) return "no error";
        const bool is_other = record.words.size() > 2 && record.words[2] != answer.error->sqlstate;
        return is_other ? answer.text() : "";
    }
    if (answer.error) return answer.text();
    const auto values = values_of(answer, record);
    std::string text;
    for (const std::string& value : values) text += value + '\n';
    if (!record.expected.empty() &&
        record.expected[0].find(" values hashing to ") != std::string::npos)
        text =
            std::to_string(values.size()) + " values hashing to " + sql("SELECT md5($1)", {text});
    std::string expected;
    for (const std::string& line : record.expected) {
        // Our own files have one row per line.
        std::string row = line;
        std::ranges::replace(row, '|', '\n');
        expected += row + '\n';
    }
    return text == expected ? "" : "expected\n" + expected + "but got\n" + text;
}

/// Every statement, and every `stride`-th query.
void run_file(const std::filesystem::path& path, std::size_t stride, std::size_t queries_min = 1) {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    LogicFile file(path);
    std::size_t queries = 0;
    std::size_t failures = 0;
    while (const auto record = file.next()) {
        if (record->words[0] == "hash-threshold") continue;
        if (record->words[0] == "query" && queries++ % stride != 0) continue;
        const std::string wrong = judge(sql, *record);
        if (wrong.empty()) continue;
        CHECK_MESSAGE(wrong.empty(), path.filename().string()
                                         << ":" << record->line << ": " << record->text << "\n"
                                         << wrong);
        if (++failures == 10) return;
    }
    CHECK_MESSAGE(queries >= queries_min, path);
}

TEST_CASE("queries answer as their files say") {
    std::size_t count = 0;
    for (const auto& entry :
         std::filesystem::directory_iterator("src/sql/execution/instance/testdata")) {
        run_file(entry.path(), 1);
        ++count;
    }
    CHECK(count > 0);
}

TEST_CASE("the statements of docs/guides/sql/sql.md do what it says") {
    TestingSession sql(std::make_shared<TestingLog>());
    std::ifstream page("docs/guides/sql/sql.md");
    std::string line;
    std::string block;
    std::size_t count = 0;
    for (bool is_sql = false; std::getline(page, line);) {
        if (is_sql && line != "```") block += line + '\n';
        if (!line.starts_with("```")) continue;
        is_sql = line == "```sql";
        const std::string text = std::exchange(block, {});
        for (const std::string_view statement : split_statements(text)) {
            const Answer answer = sql.run(std::string(statement));
            CHECK_MESSAGE(!answer.error, statement << ": " << answer.text());
            ++count;
        }
    }
    CHECK(count > 10);
}

TEST_CASE("SQLite's logic tests hold for topics" *
          doctest::skip(!has_public_suite("sqllogictest"))) {
    const std::uint64_t rounds = number_from_environment("DLOG_ROUNDS", 1);
    // Omits the files about keys and indexes, which topics do not have.
    for (const auto& [name, stride] :
         {std::pair("select1", 4U), std::pair("select2", 4U), std::pair("select3", 32U),
          std::pair("random_aggregates_slt_good_0", 80U), std::pair("random_expr_slt_good_0", 80U),
          std::pair("random_groupby_slt_good_0", 80U), std::pair("random_select_slt_good_0", 80U)})
        run_file(public_suite_path("sqllogictest") / (std::string(name) + ".test"),
                 std::max<std::size_t>(1, stride / rounds), 1000);
}

}  // namespace
}  // namespace dlog::contract
