/// Random queries over small random graphs, with and without time travel. The generated SQL, the
/// interpreter and (for plain patterns) a brute-force search must find the same rows.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/quotes.h"
#include "base/testing_environment.h"
#include "graphs/cypher/binder/binder.h"
#include "graphs/cypher/interpreter/interpreter.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/parser/parser.h"
#include "graphs/cypher/translator/translator_state.h"
#include "graphs/engine/testing_graphs.h"

namespace dlog::contract {
namespace {

using cypher::Value;
using CypherRow = std::vector<Value>;

/// A whole graph. The elements are immutable: `interpret` works on copies.
struct Elements {
    std::vector<cypher::NodePtr> nodes = {};
    std::vector<cypher::RelationshipPtr> relationships = {};
};

/// Runs a query in memory, and updates `elements` to the resulting graph.
std::vector<CypherRow> interpret(const std::string& text, Elements& elements) {
    cypher::Graph graph;
    for (const auto& node : elements.nodes) graph.add(cypher::Node(*node));
    for (const auto& each : elements.relationships) graph.add(cypher::Relationship(*each));
    const cypher::Environment environment;
    std::uint64_t last_id = 0;
    cypher::Ids ids{.random = [&] { return ++last_id; }};
    auto query = cypher::parse(text);
    if (query) query = cypher::bind(*std::move(query), environment);
    REQUIRE_MESSAGE(query.has_value(), text << ": " << query.error().message);
    auto table = cypher::Interpreter(graph, environment, ids).run(*query);
    REQUIRE_MESSAGE(table.has_value(), text << ": " << table.error().message);
    elements = {};
    const auto add = [&](const cypher::NodePtr& node) -> cypher::Result<bool> {
        elements.nodes.push_back(node);
        const auto relationships = graph.relationships_of(*node).value();
        for (const auto& each : relationships)
            if (!each->is_deleted && each->from == node) elements.relationships.push_back(each);
        return true;
    };
    REQUIRE(graph.find_nodes("", "", Value(), add).has_value());
    return std::move(table->rows);
}

/// Finds the rows of a MATCH by trying every element at every position of the patterns.
class Matches {
  public:
    Matches(const Elements& elements, const std::vector<cypher::PathPattern>& paths)
        : elements_(elements), paths_(paths) {
        begin(0);
    }

    /// The variables in order of name.
    std::vector<CypherRow> rows = {};

  private:
    static bool has(const cypher::Map& properties, const cypher::ExpressionPtr& wanted) {
        if (!wanted) return true;
        const cypher::Environment environment;
        const Value all = cypher::Evaluator(environment).evaluate(*wanted, {}).value();
        return std::ranges::all_of(all.map(), [&](const auto& each) {
            const auto found = properties.find(each.first);
            return found != properties.end() && cypher::order(found->second, each.second) == 0;
        });
    }
    /// Calls `next` if the variable is free or has this value already.
    template <class Next>
    void bind(const std::string& name, const Value& value, const Next& next) {
        const auto [place, is_new] = row_.try_emplace(name, value);
        if (is_new || cypher::order(place->second, value) == 0) next();
        if (is_new) row_.erase(name);
    }

    void begin(std::size_t path) {
        if (path < paths_.size()) {
            for (const auto& node : elements_.nodes) visit(path, 0, node);
            return;
        }
        CypherRow& row = rows.emplace_back();
        for (const auto& [name, value] : row_)
            if (cypher::is_named(name)) row.push_back(value);
    }
    void visit(std::size_t path, std::size_t place, const cypher::NodePtr& node) {
        const cypher::NodePattern& wanted = paths_[path].nodes[place];
        for (const std::string& label : wanted.labels)
            if (!node->has_label(label)) return;
        if (!has(node->properties, wanted.properties)) return;
        bind(wanted.variable, Value(node), [&] {
            if (place == paths_[path].relationships.size())
                begin(path + 1);
            else
                follow(path, place, node, {});
        });
    }
    /// `way` holds the relationships that led from the pattern's previous node to this one.
    void follow(std::size_t path, std::size_t place, const cypher::NodePtr& node,
                cypher::List way) {
        using cypher::Direction;
        const cypher::RelationshipPattern& wanted = paths_[path].relationships[place];
        const cypher::Hops hops = wanted.hops.value_or(cypher::Hops{.least = 1, .most = 1});
        const auto length = static_cast<std::int64_t>(way.size());
        if (length >= hops.least)
            bind(wanted.variable, wanted.hops ? Value(way) : way[0],
                 [&] { visit(path, place + 1, node); });
        if (length == hops.most) return;
        for (const auto& each : elements_.relationships) {
            const bool has_type = wanted.types.empty() ||
                                  std::ranges::find(wanted.types, each->type) != wanted.types.end();
            if (!has_type || !has(each->properties, wanted.properties)) continue;
            if (!used_.insert(each->id).second) continue;
            way.emplace_back(each);
            const bool is_out = each->from == node && wanted.direction != Direction::kLeft;
            const bool is_in = each->to == node && wanted.direction != Direction::kRight;
            if (is_out) follow(path, place, each->to, way);
            // A self-loop matches in both directions but counts once.
            if (is_in && !(is_out && each->to == each->from)) follow(path, place, each->from, way);
            way.pop_back();
            used_.erase(each->id);
        }
    }

    const Elements& elements_;
    const std::vector<cypher::PathPattern>& paths_;
    std::map<std::string, Value> row_;
    std::set<std::int64_t> used_;
};

/// Generates random queries. Nodes are named a to d, so that patterns overlap; relationships r1, r2
/// …
class Queries {
  public:
    explicit Queries(unsigned seed) : random_(seed) {}

    int pick(int count) { return static_cast<int>(random_() % static_cast<unsigned>(count)); }

    /// Creates a graph, which may have loops and parallel relationships. Each `k` is a number.
    std::string graph() {
        constexpr int kNodes = 5;
        std::string text = "CREATE ";
        for (int i = 0; i < kNodes; ++i)
            text += (i == 0 ? "(n" : ", (n") + std::to_string(i) + label() + content(i) + ')';
        for (int i = 0; i < 7; ++i) {
            text += ", (n" + std::to_string(pick(kNodes)) + ")-[:" + choose({"R", "S"});
            text += content(i) + "]->(n" + std::to_string(pick(kNodes)) + ')';
        }
        return text;
    }
    /// Returns an update whose result is independent of row order. New elements come from MERGE,
    /// whose ids are derived from their content and so are the same in memory and in the engine.
    std::string change() {
        const std::string one = " {k: " + std::to_string(pick(7)) + '}';
        const std::string other = " {k: " + std::to_string(pick(7)) + '}';
        switch (pick(7)) {
            case 0:
                return "MERGE (:A" + one + ')';
            case 1:
                return "MATCH (a" + one + "), (b" + other + ") MERGE (a)-[:S" + one + "]->(b)";
            case 2:
                return "MATCH (a" + one + ") DETACH DELETE a";
            case 3:
                return "MATCH (a" + one + ")-[r:R]-() DELETE r";
            default:
                break;
        }
        forget();
        const std::string found = match("MATCH ", 2);
        const std::string node = any(nodes_);
        if (pick(3) == 0) return found + choose({"SET ", "REMOVE "}) + node + ":A";
        return found + "SET " + node + ".v = " + literal();
    }
    /// Returns a query with only patterns.
    std::string pattern() {
        forget();
        std::string text = "MATCH " + path(letter(), 1 + pick(3));
        if (pick(3) == 0) text += ", " + path(letter(), 1);
        return text + " RETURN *";
    }
    std::string query() {
        forget();
        std::string text = match("MATCH ", 3);
        for (int clauses = pick(4); clauses > 0; --clauses) {
            const int kind = pick(4);
            text += kind < 2 ? projection() : match(kind == 2 ? "MATCH " : "OPTIONAL MATCH ", 1);
        }
        return text + result();
    }
    /// Starts at a node found by a property, and reads few parts of the elements on the path.
    std::string hops() {
        forget();
        std::string text = "MATCH (a {k: " + std::to_string(pick(5)) + "})";
        nodes_ = {"a"};
        for (int count = 1 + pick(3); count > 0; --count) {
            text += relationship();
            text += node(letter());
        }
        if (pick(3) == 0) text += ' ' + match("MATCH ", 1);
        const std::string one = any(nodes_);
        const std::string other = relationships_.empty() ? one : any(relationships_);
        const std::vector<std::string> results = {"count(*) AS n, count(DISTINCT " + one + ") AS m",
                                                  one + ".v AS v, id(" + other + ") AS i",
                                                  "labels(" + one + ") AS l, " + other + ".k AS k",
                                                  one + " AS x"};
        return text + " RETURN " + any(results);
    }
    std::string shortest() {
        std::string text = "MATCH (a {k: " + std::to_string(pick(5)) + "}), ";
        text += "(b {k: " + std::to_string(pick(5)) + "}) MATCH p = ";
        const bool finds_all = pick(2) == 0;
        text += finds_all ? "allShortestPaths" : "shortestPath";
        text +=
            choose({"((a)-[*]-(b))", "((a)-[*]->(b))", "((a)<-[:R*]-(b))", "((a)-[:S*..2]-(b))"});
        return text + (finds_all && pick(2) == 0 ? " RETURN p" : " RETURN length(p) AS n");
    }

  private:
    std::string choose(std::initializer_list<const char*> all) {
        return *(all.begin() + pick(static_cast<int>(all.size())));
    }
    const std::string& any(const std::vector<std::string>& names) {
        return names[static_cast<std::size_t>(pick(static_cast<int>(names.size())))];
    }
    std::string letter() { return choose({"a", "b", "c", "d"}); }
    std::string label() { return choose({"", ":A", ":B", ":A:B"}); }
    /// Some are equal, though DuckDB and Cypher write them differently.
    std::string literal() {
        return choose({"1", "1.0", "0", "-0.0", "2", "100000", "100000.0", "'a'", "true", "[1]"});
    }
    std::string content(int k) {
        const std::string text = " {k: " + std::to_string(k);
        return text + (pick(4) == 0 ? "" : ", v: " + literal()) + '}';
    }
    std::string new_name(char letter) { return letter + std::to_string(++name_count_); }
    void forget() {
        nodes_.clear();
        relationships_.clear();
        known_.clear();
        has_hops_ = false;
    }

    // ---- Patterns
    std::string properties() { return pick(12) == 0 ? " {v: " + literal() + '}' : ""; }
    std::string node(const std::string& name) {
        if (!name.empty() && std::ranges::find(nodes_, name) == nodes_.end())
            nodes_.push_back(name);
        const std::string text = '(' + name + choose({"", "", "", "", ":A", ":B"});
        return text + properties() + ')';
    }
    std::string relationship() {
        // Allow one variable-length relationship per query, since more would match very many rows.
        const bool has_hops = !has_hops_ && pick(5) == 0;
        std::string text = "[";
        if (!has_hops && !known_.empty() && pick(2) == 0) {
            text += known_.back();
            known_.pop_back();
        } else if (pick(3) > 0) {
            const std::string name = new_name('r');
            if (!has_hops) relationships_.push_back(name);
            text += name;
        }
        text += choose({"", "", ":R", ":S", ":R|S"});
        if (has_hops) text += choose({"*2", "*0..1", "*1..2", "*..3"});
        has_hops_ = has_hops_ || has_hops;
        text += properties() + ']';
        const int direction = pick(3);
        return (direction == 0 ? "<-" : "-") + text + (direction == 1 ? "->" : "-");
    }
    std::string path(const std::string& first, int length) {
        std::string text = node(first);
        for (int i = 0; i < length; ++i) {
            text += relationship();
            text += node(pick(6) == 0 ? "" : letter());
        }
        return text;
    }

    // ---- Clauses
    std::string match(const std::string& word, int longest) {
        known_ = relationships_;
        std::string text = word + (pick(5) == 0 ? new_name('p') + " = " : "");
        // It begins at a known node, so that it does not multiply the rows by the whole graph.
        text += path(nodes_.empty() ? letter() : any(nodes_), 1 + pick(longest));
        if (pick(5) == 0) text += ", " + path(any(nodes_), 1);
        if (pick(2) == 0) text += " WHERE " + condition(2);
        return text + ' ';
    }
    std::string condition(int depth) {
        const std::string one = any(nodes_);
        const std::string other = any(nodes_);
        switch (pick(depth > 0 ? 12 : 9)) {
            case 0:
                return one + ".v = " + literal();
            case 1:
                return one + ".v = " + other + ".v";
            case 2:
                return one + ".k < " + other + ".k";
            case 3:
                return one + ".v IN [1, 'a', null]";
            case 4:
                return one + ".v IS NULL";
            case 5:
                return one + (pick(2) == 0 ? " = " : " <> ") + other;
            case 6:
                return one + ":A";
            case 7:
                return '(' + one + ")-[:R]->(:B)";
            case 8:
                if (relationships_.empty()) return one + ".v <> 1";
                return "startNode(" + any(relationships_) + ").k = " + one + ".k";
            case 9:
                return "EXISTS { MATCH (" + one + ")-[e]-(f) WHERE e.k < f.k AND f <> " + other +
                       " }";
            case 10:
                return "NOT (" + condition(depth - 1) + ')';
            default: {
                const std::string first = condition(depth - 1);
                return '(' + first + " OR " + condition(depth - 1) + ')';
            }
        }
    }
    /// Drops some variables, and lists the others.
    std::string keep() {
        nodes_.resize(1 + static_cast<std::size_t>(pick(static_cast<int>(nodes_.size()))));
        relationships_.resize(
            static_cast<std::size_t>(pick(static_cast<int>(relationships_.size()) + 1)));
        std::string kept;
        for (const auto* const names : {&nodes_, &relationships_})
            for (const std::string& name : *names) kept += (kept.empty() ? "" : ", ") + name;
        return kept;
    }
    /// Passes a variable through a list, after which the SQL has no columns for its parts.
    std::string pass_through_list() {
        const std::string list = new_name('l');
        const std::string node = any(nodes_);
        const bool is_node = relationships_.empty() || pick(2) == 0;
        const std::string name = is_node ? node : any(relationships_);
        nodes_ = {node};
        relationships_.clear();
        if (!is_node) relationships_.push_back(name);
        return "WITH " + (is_node ? "" : node + ", ") + "collect(" + name + ") AS " + list +
               " UNWIND " + list + " AS " + name + ' ';
    }
    std::string projection() {
        const int kind = pick(6);
        if (kind < 2) return pass_through_list();
        if (kind == 2) return "WITH * WHERE " + condition(1) + ' ';
        const std::string kept = keep();
        if (kind == 3) return "WITH DISTINCT " + kept + ' ';
        if (kind == 4) return "WITH " + kept + ", count(*) AS " + new_name('n') + ' ';
        return "WITH " + kept + " ORDER BY " + kept + " LIMIT " + std::to_string(1 + pick(9)) + ' ';
    }
    std::string result() {
        const std::string one = any(nodes_);
        const std::string other = any(nodes_);
        switch (pick(8)) {
            case 0:
                return "RETURN DISTINCT " + one + ".v AS x, " + other + ".v AS y";
            case 1:
                return "RETURN " + one + ".v AS x, count(*) AS n, count(DISTINCT " + other +
                       ".v) AS m, sum(" + other + ".k) AS s";
            case 2:
                return "RETURN " + one + " AS x, collect(" + other + ".v) AS all_v, min(" + other +
                       ".v) AS low, max(" + other + ".v) AS high";
            case 3:
                return "RETURN " + one + ".k AS x, " + other +
                       ".k AS y ORDER BY x DESC, y SKIP 1 LIMIT 4";
            case 4:
                return "RETURN " + one + ".v AS x UNION MATCH (z) RETURN z.v AS x";
            case 5:
                return "RETURN " + one + ".k AS x, exists((" + other + ")-->(:A)) AS y, size([(" +
                       one + ")-[e]-(f) WHERE f.v = 1 | e.k]) AS z";
            default:
                return "RETURN *";
        }
    }

    std::mt19937 random_;
    int name_count_ = 0;
    bool has_hops_ = false;
    /// The variables that the next clause sees. Both are elements, or null.
    std::vector<std::string> nodes_;
    std::vector<std::string> relationships_;
    /// Relationships of earlier clauses, which this one may name once.
    std::vector<std::string> known_;
};

/// An unordered multiset of rows, keyed so that equal values such as 1 and 1.0 have the same key.
using Bag = std::multimap<std::string, std::string>;

Bag bag_of(const std::vector<CypherRow>& rows, bool sorts_lists) {
    Bag bag;
    for (const CypherRow& row : rows) {
        std::string key;
        std::string text;
        for (const Value& each : row) {
            // As JSON, an element is a map, as the engine returns it.
            Value value = cypher::decode(cypher::show(each)).value();
            if (sorts_lists && value.kind() == cypher::Kind::kList) {
                cypher::List list = value.list();
                std::ranges::sort(list, {}, &cypher::sort_key);
                value = Value(std::move(list));
            }
            key += cypher::sort_key(value);
            text += cypher::show(value) + " | ";
        }
        bag.emplace(std::move(key), std::move(text));
    }
    return bag;
}

/// Describes the first row that only one of the bags has; empty if they are equal.
std::string difference(const Bag& found, const Bag& wanted) {
    const auto key = [](const Bag::value_type& row) -> const std::string& { return row.first; };
    const auto [one, other] = std::ranges::mismatch(found, wanted, {}, key, key);
    if (one == found.end() && other == wanted.end()) return "";
    const std::string wrong = one == found.end() ? "no more" : one->second;
    const std::string right = other == wanted.end() ? "no more" : other->second;
    return std::to_string(found.size()) + " rows and not " + std::to_string(wanted.size()) +
           ", in order of their keys:\n  " + wrong + "\n  where there should be\n  " + right;
}

std::vector<CypherRow> cypher_rows(const Answer& answer) {
    std::vector<CypherRow> rows;
    for (const auto& texts : answer.rows) {
        CypherRow& row = rows.emplace_back();
        for (std::size_t i = 0; i < texts.size(); ++i) {
            if (texts[i] == "NULL")
                row.emplace_back();
            else
                row.push_back(cypher::decode(texts[i]).value());
        }
    }
    return rows;
}

/// A graph in the engine, and the same one in memory.
class GraphComparison {
  public:
    /// Larger results would take most of the time without adding coverage.
    static constexpr std::size_t kRowsMax = 500;

    GraphComparison(unsigned seed, Engine& engine) : sql_(log_, engine), queries_(seed) {
        REQUIRE(sql_("CREATE GRAPH g WITH (\"min.compaction.lag.ms\" = 3153600000000)") == "");
        REQUIRE(sql_("SET time_travel_by = record_time") == "");
        interpret(queries_.graph(), now_);
        std::vector<NewRecord> records;
        for (const auto& node : now_.nodes)
            records.push_back({.key = std::to_string(node->id), .value = cypher::record_of(*node)});
        for (const auto& each : now_.relationships)
            records.push_back({.key = std::to_string(each->id), .value = cypher::record_of(*each)});
        log_->append("g", 0, std::move(records));
    }

    /// Returns how many rows were compared.
    std::size_t run() {
        std::size_t count = 0;
        for (int step = 0; step < 8; ++step) {
            past_.emplace_back(time_after_all(), now_);
            change();
            count += compare_pattern(queries_.pattern());
            count += compare(queries_.query(), now_, "");
            count += compare_loaded();
            const auto& [time, then] =
                past_[static_cast<std::size_t>(queries_.pick(static_cast<int>(past_.size())))];
            count += compare(queries_.query(), then, ", at => " + time);
        }
        return count;
    }

  private:
    /// A time after all records so far. Those of the testing log are a second apart.
    std::string time_after_all() {
        const std::size_t last = log_->records("g").size() - 1;
        const auto two = [](std::size_t number) {
            return std::to_string(number / 10) + std::to_string(number % 10);
        };
        return "TIMESTAMPTZ '2020-01-01 00:" + two(last / 60) + ':' + two(last % 60) + ".5+00'";
    }

    void change() {
        const std::string query = queries_.change();
        CAPTURE(query);
        REQUIRE(sql_("CALL cypher('g', " + sql_string(query) + ')') == "");
        interpret(query, now_);
    }

    /// CALL {} cannot run as SQL, so the engine's interpreter loads the elements: through the
    /// indexes and the write set, or by SQL if the transaction has changed very many.
    std::size_t compare_loaded() {
        const bool has_changes = queries_.pick(4) == 0;
        if (has_changes) {
            REQUIRE(sql_("BEGIN") == "");
            REQUIRE(sql_("UPDATE g SET props = props") == "");
            if (++changed_count_ % 2 == 0) {
                REQUIRE(sql_("INSERT INTO g (id) SELECT -1 - range FROM range(10001)") == "");
                REQUIRE(sql_("DELETE FROM g WHERE id < 0") == "");
            }
        }
        std::size_t count = 0;
        for (const std::string& query :
             {queries_.hops(), queries_.hops(), queries_.hops(), queries_.shortest(),
              queries_.shortest(), queries_.query()})
            count += compare("CALL { RETURN 1 AS one } " + query, now_, "", "CALL");
        if (has_changes) REQUIRE(sql_("ROLLBACK") == "");
        return count;
    }

    std::size_t compare(const std::string& query, Elements elements, const std::string& time,
                        const std::string& start = "SELECT * FROM") {
        const std::vector<CypherRow> rows = interpret(query, elements);
        if (rows.size() > kRowsMax) return 0;
        const Answer answer = sql_.run(start + " cypher('g', " + sql_string(query) + time + ')');
        const bool sorts_lists = query.contains("collect(");
        const std::string problem =
            answer.error
                ? answer.text()
                : difference(bag_of(cypher_rows(answer), sorts_lists), bag_of(rows, sorts_lists));
        CHECK_MESSAGE(problem.empty(), query << time << "\n  gives " << problem);
        return rows.size();
    }

    std::size_t compare_pattern(const std::string& query) {
        Elements elements = now_;
        const std::vector<CypherRow> rows = interpret(query, elements);
        if (rows.size() > kRowsMax) return 0;
        const auto parsed = cypher::parse(query);
        const auto& match = std::get<cypher::Match>(parsed->parts[0][0].what);
        const Matches matches(elements, match.paths);
        const std::string problem = difference(bag_of(rows, false), bag_of(matches.rows, false));
        CHECK_MESSAGE(problem.empty(), query << "\n  gives the interpreter " << problem);
        return compare(query, now_, "");
    }

    std::shared_ptr<TestingLog> log_ = std::make_shared<TestingLog>();
    GraphSession sql_;
    Queries queries_;
    Elements now_;
    int changed_count_ = 0;
    /// Earlier states of the graph, each with SQL for a time at which it was current.
    std::vector<std::pair<std::string, Elements>> past_;
};

TEST_CASE("random queries of a graph give the same in SQL and in memory, now and in the past") {
    const std::uint64_t first = number_from_environment("DLOG_SEED", 1);
    const std::uint64_t seeds = 2 * number_from_environment("DLOG_ROUNDS", 1);
    // A tiny tail, so that elements constantly move from memory to the file and to the history.
    const auto engine = open_graph_engine({.table_tail_records = 7, .threads = 1});
    std::size_t rows = 0;
    for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
        CAPTURE(seed);
        rows += GraphComparison(static_cast<unsigned>(seed), *engine).run();
    }
    // Guard against a vacuous test.
    CHECK(rows > seeds * 20);
}

}  // namespace
}  // namespace dlog::contract
