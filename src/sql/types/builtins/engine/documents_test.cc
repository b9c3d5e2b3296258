/// Tests jsonpath() over documents, and runs the RFC 9535 compliance suite
/// (https://github.com/jsonpath-standard/jsonpath-compliance-test-suite) from the directory in
/// DLOG_SUITES.
#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "base/testing_suites.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

std::string repeated(std::string_view text, int count) {
    std::string all;
    for (int i = 0; i < count; ++i) all += text;
    return all;
}

TEST_CASE("documents of any depth are searched and compared") {
    TestingSession sql(std::make_shared<TestingLog>());
    const int depth = 200000;
    const std::string deep = repeated("[", depth) + "7" + repeated("]", depth);
    CHECK(sql("SELECT jsonpath($1, '$..[?@ == 7]')", {deep}) == "[7]\n");
    CHECK(sql("SELECT jsonpath($1, '$[0]')", {deep}) == deep + "\n");
    CHECK(sql("SELECT jsonpath_exists($1, '$[?count(@..*) == " + std::to_string(depth - 1) + "]')",
              {deep}) == "true\n");
    CHECK(sql("SELECT len(jsonpath($1, '$[?@ == $[1]]'))", {"[" + deep + "," + deep + "]"}) ==
          "2\n");
}

TEST_CASE("a path that selects without end is given up") {
    // The memory limit for values is global, and an earlier test's engine may have lowered it.
    const auto engine = open_engine({.threads = 2}).value();
    TestingSession sql(std::make_shared<TestingLog>(), *engine);
    const std::string path = "$" + repeated("[0,0]", 900);
    const std::string document = repeated("[", 901) + repeated("]", 901);
    CHECK(sql("SELECT jsonpath($1, $2)", {document, path}).starts_with("54000 "));
    const std::string deep = repeated("[", 100000) + repeated("]", 100000);
    CHECK(sql("SELECT jsonpath($1, '$..*')", {deep}).starts_with("54000 "));
}

TEST_CASE("the value of a record is the document as it was given") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE DOCUMENTS notes") == "");
    const std::string document = R"({ "b": 1.50, "a": [ ] })";
    CHECK(sql("INSERT INTO notes VALUES ('k', $1)", {document}) == "");
    const auto records = log->records("notes");
    REQUIRE(records.size() == 1);
    CHECK(records[0].key == "k");
    CHECK(records[0].value == document);
    // Other clients can produce values that are not JSON.
    log->append("notes", 0, {{.key = "l", .value = "no document"}});
    CHECK(sql("SELECT id, doc, _error FROM notes ORDER BY id")
              .starts_with("k|" + document + "|NULL\nl|NULL|doc: the value is not valid JSON"));
}

TEST_CASE("xpath prints the inherited namespace declarations that an element uses") {
    TestingSession sql(std::make_shared<TestingLog>());
    const auto print = [&](const std::string& inner) {
        return sql("SELECT unnest(xpath($1, '/*/*/*'))",
                   {"<a xmlns='u' xmlns:n='v' xmlns:unused='w'>" + inner + "</a>"});
    };
    CHECK(print("<b><c><d n:x='1'/></c></b>") ==
          "<c xmlns=\"u\" xmlns:n=\"v\"><d n:x=\"1\"/></c>\n");
    CHECK(print("<b xmlns:n='near'><n:c x='1'/></b>") == "<n:c xmlns:n=\"near\" x=\"1\"/>\n");
    CHECK(print("<b xmlns=''><c/></b>") == "<c/>\n");
    CHECK(print("<b><c xmlns='own'/></b>") == "<c xmlns=\"own\"/>\n");
}

TEST_CASE("a dataset may be called calls") {
    TestingSession sql(std::make_shared<TestingLog>());
    CHECK(sql("CREATE DOCUMENTS calls") == "");
    CHECK(sql("CREATE FACTS about_calls") == "");
    CHECK(sql("CREATE GRAPH callers") == "");
}

TEST_CASE("a property graph requires the graphs feature") {
    TestingSession sql(std::make_shared<TestingLog>());
    CHECK(sql("CREATE PROPERTY GRAPH g VERTEX TABLES (t)").contains("requires the graphs feature"));
}

TEST_CASE("the compliance suite of RFC 9535 holds" * doctest::skip(!has_public_suite("jsonpath"))) {
    std::ifstream file(public_suite_path("jsonpath") / "cts.json");
    REQUIRE(file.is_open());
    const std::string text(std::istreambuf_iterator<char>(file), {});
    TestingSession sql(std::make_shared<TestingLog>());
    const Answer cases = sql.run(
        "SELECT t->>'name', t->>'selector', t->'document', "
        "coalesce(t->'results', json_array(t->'result')), (t->'invalid_selector') IS NOT NULL "
        "FROM (SELECT unnest(($1::JSON->'tests')::JSON[]) AS t)",
        {text});
    REQUIRE_MESSAGE(!cases.error, cases.text());
    CHECK(cases.rows.size() >= 703);
    for (const auto& row : cases.rows) {
        const std::string answer =
            row[4] == "true"
                ? sql("SELECT jsonpath('{}', $1)", {row[1]})
                : sql("SELECT list_contains(($3::JSON)::JSON[], to_json(jsonpath($1, $2)))",
                      {row[2], row[1], row[3]});
        const bool is_right = row[4] == "true" ? answer.starts_with("42601 ") : answer == "true\n";
        CHECK_MESSAGE(is_right, row[0] << ": " << row[1] << " -> " << answer);
    }
}

}  // namespace
}  // namespace dlog::contract
