/// The W3C's suites for SPARQL 1.0 and 1.1 (https://github.com/w3c/rdf-tests) in the directory that
/// DLOG_SUITES names.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/testing_suites.h"
#include "graphs/engine/sparql_results.h"
#include "graphs/engine/testing_graphs.h"
#include "graphs/engine/testing_rdf.h"
#include "graphs/sparql/parser.h"
#include "graphs/sparql/term.h"

namespace dlog::contract {
namespace {

using duck::testing::canonical;
using duck::testing::Expected;
using duck::testing::Fact;
using duck::testing::Solution;

const std::string kManifest = "http://www.w3.org/2001/sw/DataAccess/tests/test-manifest#";
const std::string kQuery = "http://www.w3.org/2001/sw/DataAccess/tests/test-query#";
const std::string kUpdate = "http://www.w3.org/2009/sparql/tests/test-update#";

/// The SPARQL 1.1 directories that cover queries, updates and result formats.
constexpr std::array kDirs11 = {"aggregates",
                                "bind",
                                "bindings",
                                "cast",
                                "construct",
                                "exists",
                                "functions",
                                "grouping",
                                "negation",
                                "project-expression",
                                "property-path",
                                "subquery",
                                "syntax-query",
                                "csv-tsv-res",
                                "json-res",
                                "add",
                                "basic-update",
                                "clear",
                                "copy",
                                "delete",
                                "delete-data",
                                "delete-insert",
                                "delete-where",
                                "drop",
                                "move",
                                "syntax-update-1",
                                "syntax-update-2",
                                "update-silent"};

/// The manifest of one directory, as properties of RDF nodes.
class Manifest {
  public:
    explicit Manifest(const std::string& dir) : dir(dir) {
        for (const Fact& fact :
             duck::testing::read_rdf(dir + "/manifest.ttl", "file://" + dir + "/manifest.ttl"))
            nodes_[fact.subject].emplace(fact.predicate, fact.object);
    }

    std::vector<std::string> all(const std::string& node, const std::string& property) {
        std::vector<std::string> values;
        const auto [begin, end] = nodes_[node].equal_range(sparql::iri_term(property));
        for (auto value = begin; value != end; ++value) values.push_back(value->second);
        return values;
    }
    std::string one(const std::string& node, const std::string& property) {
        const auto values = all(node, property);
        return values.empty() ? std::string() : values.front();
    }
    /// Returns the tests in the manifest's list. Unlisted tests are obsolete.
    std::vector<std::string> tests() {
        std::vector<std::string> found;
        const std::string rdf(sparql::kRdf);
        std::string list;
        for (const auto& [node, properties] : nodes_)
            if (properties.contains(sparql::iri_term(kManifest + "entries")))
                list = one(node, kManifest + "entries");
        for (; !one(list, rdf + "first").empty(); list = one(list, rdf + "rest"))
            found.push_back(one(list, rdf + "first"));
        return found;
    }
    static std::string path_of(const std::string& term) {
        return term.size() < 9 ? std::string() : term.substr(8, term.size() - 9);  // <file://...>
    }

    std::string dir;

  private:
    std::map<std::string, std::multimap<std::string, std::string>> nodes_;
};

std::string in_sql(const std::string& text) {
    std::string sql = "'";
    for (const char c : text) sql.append(c == '\'' ? 2 : 1, c);
    return sql + "'";
}

/// Gives each test a new table of RDF triples.
class Store {
  public:
    Store() : sql_(std::make_shared<TestingLog>()) {}

    void begin(const std::vector<Fact>& facts) {
        table_ = "kb" + std::to_string(++count_);
        REQUIRE(sql_("CREATE FACTS " + table_) == "");
        if (facts.empty()) return;
        std::string rows;
        for (const Fact& fact : facts)
            rows += (rows.empty() ? "(" : ", (") + in_sql(fact.subject) + "," +
                    in_sql(fact.predicate) + "," + in_sql(fact.object) + "," + in_sql(fact.graph) +
                    ")";
        const std::string text = sql_("INSERT INTO " + table_ +
                                      " (subject, predicate, object, graph) SELECT DISTINCT * FROM "
                                      "(VALUES " +
                                      rows + ") t");
        REQUIRE_MESSAGE(text == "", text);
    }

    Answer ask(const std::string& text) {
        return sql_.run("FROM sparql('" + table_ + "', " + in_sql(text) + ", terms => true)");
    }
    std::string change(const std::string& text) {
        return sql_("CALL sparql('" + table_ + "', " + in_sql(text) + ")");
    }
    std::vector<Fact> facts() {
        std::vector<Fact> all;
        for (auto& row : sql_.run("SELECT subject, predicate, object, graph FROM " + table_).rows)
            all.push_back({row[0], row[1], row[2], row[3]});
        return all;
    }

  private:
    GraphSession sql_;
    std::string table_;
    int count_ = 0;
};

/// Reads the triples of the default graph and the named graphs that a manifest lists.
std::vector<Fact> read_store(Manifest& manifest, const std::string& node,
                             const std::string& words) {
    std::vector<Fact> facts;
    const auto add = [&](const std::string& file, const std::string& graph) {
        const std::string path = Manifest::path_of(file);
        for (Fact& fact : duck::testing::read_rdf(path, "file://" + path)) {
            if (!graph.empty()) fact.graph = graph;
            facts.push_back(std::move(fact));
        }
    };
    for (const std::string& file : manifest.all(node, words + "data")) add(file, {});
    for (const std::string& named : manifest.all(node, words + "graphData")) {
        const std::string file = manifest.one(named, words + "graph");
        std::string name = manifest.one(named, "http://www.w3.org/2000/01/rdf-schema#label");
        if (!name.empty()) name = "<" + name.substr(1, name.size() - 2) + ">";
        add(file.empty() ? named : file, name.empty() ? named : name);
    }
    return facts;
}

/// Adds the files that the query names by FROM, each as a graph of that name.
void add_dataset(const std::string& text, std::vector<Fact>& facts) {
    const auto request = sparql::parse(text);
    if (!request) return;
    const auto* const query = std::get_if<sparql::Query>(&*request);
    if (query == nullptr) return;
    auto graphs = query->dataset.default_graphs;
    graphs.insert(graphs.end(), query->dataset.named_graphs.begin(),
                  query->dataset.named_graphs.end());
    for (const std::string& graph : graphs) {
        const std::string path = Manifest::path_of(graph);
        if (!std::filesystem::exists(path)) continue;
        for (Fact& fact : duck::testing::read_rdf(path, "file://" + path)) {
            fact.graph = graph;
            facts.push_back(std::move(fact));
        }
    }
}

std::vector<Solution> solutions_of(const Answer& answer) {
    std::vector<Solution> solutions;
    for (const auto& row : answer.rows) {
        Solution& solution = solutions.emplace_back();
        for (std::size_t i = 0; i < row.size(); ++i)
            if (row[i] != "NULL" && answer.columns[i].name != "_")
                solution[answer.columns[i].name] = row[i];
    }
    return solutions;
}

std::string indented_rows(const std::multiset<std::string>& rows) {
    std::string text;
    for (const std::string& row : rows) text += "\n    " + row;
    return text;
}

/// Returns an empty string if the query's result is as expected.
std::string check_query(Store& store, Manifest& manifest, const std::string& test) {
    const std::string action = manifest.one(test, kManifest + "action");
    std::string file = manifest.one(action, kQuery + "query");
    if (file.empty()) file = action;
    const std::string path = Manifest::path_of(file);
    const std::string text = "BASE <file://" + path + ">\n" + duck::testing::read_file(path);
    std::vector<Fact> facts = read_store(manifest, action, kQuery);
    add_dataset(text, facts);
    store.begin(facts);
    const Answer answer = store.ask(text);
    if (answer.error) return answer.text();
    const std::string result = Manifest::path_of(manifest.one(test, kManifest + "result"));
    const Expected expected = duck::testing::read_answer(result, "file://" + result);
    if (expected.truth)
        return answer.text() == (*expected.truth ? "true\n" : "false\n") ? "" : answer.text();
    std::vector<Solution> solutions = solutions_of(answer);
    std::vector<Solution> wanted = expected.solutions;
    if (expected.graph) {
        if (answer.columns.size() != 3) return "the answer has no triples";
        std::vector<Fact> found;
        for (const auto& row : answer.rows) found.push_back({row.at(0), row.at(1), row.at(2), ""});
        solutions = duck::testing::rows_of(found);
        wanted = duck::testing::rows_of(*expected.graph);
    }
    if (expected.is_ordered && solutions.size() == wanted.size()) {
        for (std::size_t i = 0; i < wanted.size(); ++i)
            if (canonical({solutions[i]}) != canonical({wanted[i]}))
                return "row " + std::to_string(i) + " is " +
                       indented_rows(canonical({solutions[i]}));
    }
    const auto got = canonical(solutions);
    const auto want = canonical(wanted);
    return got == want ? "" : "got" + indented_rows(got) + "\n  not" + indented_rows(want);
}

/// Returns the lines of a CSV file, ignoring blank node labels.
std::multiset<std::string> lines_of(const std::string& text) {
    std::multiset<std::string> lines;
    std::string line;
    for (std::size_t i = 0; i < text.size(); ++i) {
        if (text.substr(i, 2) == "_:")
            i = std::min(text.find_first_of(",\r\n", i), text.size()) - 1;
        else if (text[i] == '\n')
            lines.insert(std::exchange(line, {}));
        else if (text[i] != '\r')
            line += text[i];
    }
    return lines;
}

std::string check_csv(Store& store, Manifest& manifest, const std::string& test) {
    const std::string action = manifest.one(test, kManifest + "action");
    store.begin(read_store(manifest, action, kQuery));
    const Answer answer = store.ask(
        duck::testing::read_file(Manifest::path_of(manifest.one(action, kQuery + "query"))));
    const auto writer = graphs::make_result_writer(wire::SparqlSyntax::kCsv);
    std::vector<std::string> names;
    for (const Column& column : answer.columns) names.push_back(column.name);
    std::string text = writer->begin(names);
    for (const auto& row : answer.rows) {
        std::vector<graphs::ResultWriter::Term> terms;
        for (const std::string& term : row)
            terms.push_back(term == "NULL" ? std::nullopt : std::optional<std::string_view>(term));
        text += writer->row(terms);
    }
    const std::string wanted =
        duck::testing::read_file(Manifest::path_of(manifest.one(test, kManifest + "result")));
    return lines_of(text) == lines_of(wanted) ? "" : text + "\n  not\n" + wanted;
}

std::string check_update(Store& store, Manifest& manifest, const std::string& test) {
    const std::string action = manifest.one(test, kManifest + "action");
    const std::string path = Manifest::path_of(manifest.one(action, kUpdate + "request"));
    store.begin(read_store(manifest, action, kUpdate));
    const std::string failure =
        store.change("BASE <file://" + path + ">\n" + duck::testing::read_file(path));
    if (!failure.empty()) return failure;
    const std::string result = manifest.one(test, kManifest + "result");
    const auto got = canonical(duck::testing::rows_of(store.facts()));
    const auto want = canonical(duck::testing::rows_of(read_store(manifest, result, kUpdate)));
    return got == want ? "" : "got" + indented_rows(got) + "\n  not" + indented_rows(want);
}

std::string check_syntax(Manifest& manifest, const std::string& test, bool is_right) {
    const std::string path = Manifest::path_of(manifest.one(test, kManifest + "action"));
    const auto request = sparql::parse(duck::testing::read_file(path), "http://example.org/");
    if (request.has_value() == is_right) return {};
    return is_right ? request.error().message + " at " + std::to_string(request.error().at)
                    : "it was not refused";
}

std::string check_manifest_entry(Store& store, Manifest& manifest, const std::string& test) {
    for (const std::string& term : manifest.all(test, std::string(sparql::kRdf) + "type")) {
        const std::string_view type = std::string_view(term).substr(1, term.size() - 2);
        if (!type.starts_with(kManifest)) continue;
        const std::string_view name = type.substr(kManifest.size());
        if (name == "QueryEvaluationTest") return check_query(store, manifest, test);
        if (name == "CSVResultFormatTest") return check_csv(store, manifest, test);
        if (name == "UpdateEvaluationTest") return check_update(store, manifest, test);
        if (name.starts_with("Positive")) return check_syntax(manifest, test, true);
        if (name.starts_with("Negative")) return check_syntax(manifest, test, false);
    }
    return "skipped";
}

TEST_CASE("the W3C's suites for queries and updates hold" *
          doctest::skip(!has_public_suite("rdf-tests"))) {
    const std::string root = public_suite_path("rdf-tests") / "sparql";
    std::vector<std::string> dirs;
    for (const char* const name : kDirs11) dirs.push_back(root + "/sparql11/" + name);
    for (const auto& entry : std::filesystem::directory_iterator(root + "/sparql10"))
        if (entry.is_directory()) dirs.push_back(entry.path());
    std::ranges::sort(dirs);
    Store store;
    int passed = 0;
    for (const std::string& dir : dirs) {
        Manifest manifest(dir);
        for (const std::string& test : manifest.tests()) {
            const std::string failure = check_manifest_entry(store, manifest, test);
            if (failure == "skipped") continue;
            const std::string name =
                dir.substr(root.size() + 1) +
                test.substr(test.rfind('#')).substr(0, test.size() - test.rfind('#') - 1);
            CHECK_MESSAGE(failure.empty(), name << ": " << failure);
            passed += failure.empty() ? 1 : 0;
        }
    }
    MESSAGE(passed << " tests of the W3C pass");
    CHECK(passed >= 977);
}

}  // namespace
}  // namespace dlog::contract
