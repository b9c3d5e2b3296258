/// Random patterns over small random graphs. The SQL must match the algebra of SPARQL 1.1 (§18.5),
/// which is evaluated here one solution at a time.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "graphs/engine/testing_graphs.h"
#include "graphs/sparql/evaluator.h"
#include "graphs/sparql/parser.h"
#include "graphs/sparql/rdf_reader.h"

namespace dlog::contract {
namespace {

using ModelSolution = std::map<int, std::string>;
using Solutions = std::vector<ModelSolution>;

class NoEnvironment final : public sparql::Environment {
    std::uint64_t random() override { return 0; }
    std::optional<bool> matches(std::string_view /*text*/, std::string_view /*pattern*/,
                                std::string_view /*flags*/) override {
        return std::nullopt;
    }
    std::optional<std::string> replace(std::string_view /*text*/, std::string_view /*pattern*/,
                                       std::string_view /*replacement*/,
                                       std::string_view /*flags*/) override {
        return std::nullopt;
    }
};

/// A literal implementation of the standard's definitions, over all triples of one graph.
class Algebra {
  public:
    explicit Algebra(std::vector<sparql::Fact> facts) : facts_(std::move(facts)) {}

    /// Substitutes `outer` into the pattern, as EXISTS does (§18.6).
    Solutions group(const sparql::Group& group, const ModelSolution& outer,
                    bool has_filters = true) {
        Solutions all{{}};
        for (const sparql::Part& part : group.parts)
            all = std::visit([&](const auto& each) { return add(all, each, outer); }, part);
        if (has_filters)
            std::erase_if(
                all, [&](const ModelSolution& row) { return !holds(group.filters, row, outer); });
        return all;
    }

  private:
    static bool are_compatible(const ModelSolution& a, const ModelSolution& b) {
        return std::ranges::all_of(a, [&](const auto& entry) {
            const auto other = b.find(entry.first);
            return other == b.end() || other->second == entry.second;
        });
    }
    static Solutions join(const Solutions& left, const Solutions& right) {
        Solutions joined;
        for (const ModelSolution& l : left) {
            for (const ModelSolution& r : right) {
                if (!are_compatible(l, r)) continue;
                joined.push_back(l);
                joined.back().insert(r.begin(), r.end());
            }
        }
        return joined;
    }

    bool holds(const std::vector<sparql::Expression>& filters, const ModelSolution& row,
               const ModelSolution& outer) {
        ModelSolution known = row;
        known.insert(outer.begin(), outer.end());
        return std::ranges::all_of(filters, [&](const sparql::Expression& filter) {
            const bool is_exists = filter.op == sparql::Operator::kExists;
            if (is_exists || filter.op == sparql::Operator::kNotExists)
                return group(*filter.group, known).empty() != is_exists;
            std::vector<sparql::Argument> arguments(16);
            for (const auto& [variable, term] : known)
                arguments.at(static_cast<std::size_t>(variable)) = term;
            NoEnvironment environment;
            return sparql::truth_of(sparql::evaluate(filter, arguments, environment)) == true;
        });
    }

    Solutions add(const Solutions& all, const sparql::Triples& part, const ModelSolution& outer) {
        Solutions found = all;
        for (const sparql::Triple& triple : part.triples) {
            Solutions matches;
            for (const sparql::Fact& fact : facts_) {
                ModelSolution row;
                const auto match = [&](const sparql::Node& node, const std::string& term) {
                    if (!node.is_variable()) return node.term == term;
                    const auto known = outer.find(node.variable);
                    if (known != outer.end() && known->second != term) return false;
                    return row.try_emplace(node.variable, term).first->second == term;
                };
                if (match(triple.subject, fact.subject) &&
                    match(triple.predicate, fact.predicate) && match(triple.object, fact.object))
                    matches.push_back(std::move(row));
            }
            found = join(found, matches);
        }
        return found;
    }
    Solutions add(const Solutions& all, const sparql::Subgroup& part, const ModelSolution& outer) {
        return join(all, group(*part.group, outer));
    }
    Solutions add(const Solutions& all, const sparql::Union& part, const ModelSolution& outer) {
        Solutions both;
        for (const auto& each : part.groups)
            for (ModelSolution& row : group(*each, outer)) both.push_back(std::move(row));
        return join(all, both);
    }
    Solutions add(const Solutions& all, const sparql::OptionalPart& part,
                  const ModelSolution& outer) {
        const Solutions right = group(*part.group, outer, false);
        Solutions result;
        for (const ModelSolution& l : all) {
            Solutions pairs = join({l}, right);
            std::erase_if(pairs, [&](const ModelSolution& row) {
                return !holds(part.group->filters, row, outer);
            });
            if (pairs.empty()) pairs.push_back(l);
            result.insert(result.end(), pairs.begin(), pairs.end());
        }
        return result;
    }
    Solutions add(Solutions all, const sparql::Minus& part, const ModelSolution& outer) {
        const Solutions right = group(*part.group, outer);
        std::erase_if(all, [&](const ModelSolution& l) {
            return std::ranges::any_of(right, [&](const ModelSolution& r) {
                const bool is_apart = std::ranges::none_of(
                    l, [&](const auto& entry) { return r.contains(entry.first); });
                return !is_apart && are_compatible(l, r);
            });
        });
        return all;
    }
    Solutions add(const Solutions& all, const sparql::Values& part,
                  const ModelSolution& /*outer*/) {
        Solutions rows;
        for (const auto& row : part.rows) {
            ModelSolution& solution = rows.emplace_back();
            for (std::size_t i = 0; i < row.size(); ++i)
                if (row[i]) solution[part.variables[i]] = *row[i];
        }
        return join(all, rows);
    }
    template <class Part>
    Solutions add(const Solutions& /*all*/, const Part& /*part*/, const ModelSolution& /*outer*/) {
        FAIL("no such part is made");
        return {};
    }

    std::vector<sparql::Fact> facts_;
};

/// Writes random groups over the variables ?a to ?d, which are always numbered in this order.
class Patterns {
  public:
    explicit Patterns(std::uint32_t seed) : chance_(seed) {}

    int pick(int count) { return static_cast<int>(chance_() % static_cast<std::uint32_t>(count)); }

    std::string term() { return "<n" + std::to_string(pick(4)) + ">"; }
    std::string variable() { return std::string("?") + "abcd"[pick(4)]; }
    std::string triple() {
        const std::string object = pick(4) == 0 ? term() : variable();
        return variable() + " <p" + std::to_string(pick(2)) + "> " + object + " . ";
    }
    /// A query of one triple whose subject or object is given.
    std::string about_one() {
        const std::string middle = pick(2) == 0 ? " ?b " : " <p" + std::to_string(pick(2)) + "> ";
        const std::string known = term();
        return "SELECT ?a" + std::string(middle == " ?b " ? middle : " ") + "{ " +
               (pick(2) == 0 ? known + middle + "?a" : "?a" + middle + known) + " }";
    }
    std::string filter(int depth) {
        switch (pick(depth > 0 ? 7 : 5)) {
            case 0:
                return "FILTER(" + variable() + " = " + variable() + ") ";
            case 1:
                return "FILTER(!BOUND(" + variable() + ") || " + variable() + " != " + term() +
                       ") ";
            case 2:
                return "FILTER(" + variable() + " = " + term() + " || BOUND(" + variable() + ")) ";
            case 3:
                return "FILTER(!(" + variable() + " = " + variable() + ")) ";
            case 4:
                return "FILTER(" + variable() + " IN (" + term() + ", " + term() + ")) ";
            case 5:
                return "FILTER EXISTS " + group(depth - 1, false);
            default:
                return "FILTER NOT EXISTS " + group(depth - 1, false);
        }
    }
    /// The standard does not define MINUS and VALUES inside EXISTS.
    std::string group(int depth, bool has_all = true) {
        std::string text = "{ ";
        for (int parts = 1 + pick(3); parts > 0; --parts) {
            const int kind = depth > 0 ? pick(has_all ? 9 : 7) : 0;
            if (kind < 4)
                text += triple();
            else if (kind == 4)
                text += "OPTIONAL " + group(depth - 1, has_all);
            else if (kind == 5)
                text += group(depth - 1, has_all) + "UNION " + group(depth - 1, has_all);
            else if (kind == 6)
                text += group(depth - 1, has_all);
            else if (kind == 7)
                text += "MINUS " + group(depth - 1, has_all);
            else
                text += "VALUES (?a ?b) { (" + term() + " UNDEF) (UNDEF " + term() + ") } ";
        }
        if (pick(2) == 0) text += filter(depth);
        return text + "} ";
    }

  private:
    std::minstd_rand chance_;
};

std::multiset<std::string> texts_of(const Solutions& solutions) {
    std::multiset<std::string> texts;
    for (const ModelSolution& solution : solutions) {
        std::string text;
        for (int variable = 0; variable < 4; ++variable) {
            const auto found = solution.find(variable);
            text += (found == solution.end() ? "NULL" : found->second) + "|";
        }
        texts.insert(std::move(text));
    }
    return texts;
}

TEST_CASE("random patterns give what the algebra of SPARQL defines") {
    GraphSession sql(std::make_shared<TestingLog>());
    Patterns patterns(7);
    for (int store = 0; store < 6; ++store) {
        const std::string table = "random" + std::to_string(store);
        REQUIRE(sql("CREATE FACTS " + table +
                    " WITH (partitions = " + std::to_string(1 + store % 3) + ")") == "");
        std::set<sparql::Fact> facts;
        while (facts.size() < 7)
            facts.insert({patterns.term(), "<p" + std::to_string(patterns.pick(2)) + ">",
                          patterns.term(), ""});
        std::string data;
        for (const sparql::Fact& fact : facts)
            data += fact.subject + " " + fact.predicate + " " + fact.object + " . ";
        REQUIRE(sql("CALL sparql('" + table + "', 'INSERT DATA { " + data + "}')") == "");
        Algebra algebra({facts.begin(), facts.end()});
        for (int i = 0; i < 40; ++i) {
            const std::string query = "SELECT ?a ?b ?c ?d " + patterns.group(2);
            const auto read = sparql::parse(query);
            REQUIRE_MESSAGE(read.has_value(), query);
            const auto& group = *std::get<sparql::Query>(*read).select.where;
            const Solutions wanted = algebra.group(group, {});
            if (wanted.size() > 2000) continue;
            const Answer answer =
                sql.run("FROM sparql('" + table + "', '" + query + "', terms => true)");
            std::multiset<std::string> found;
            for (const auto& row : answer.rows) {
                std::string text;
                for (const std::string& term : row) text += term + "|";
                found.insert(std::move(text));
            }
            const bool is_right = !answer.error && found == texts_of(wanted);
            CHECK_MESSAGE(is_right, query << "\n  over " << data << "\n  gives " << found.size()
                                          << " and not " << wanted.size() << " solutions "
                                          << (answer.error ? answer.text() : ""));
        }
    }
}

void compare_one(GraphSession& sql, const std::string& query, const std::string& at,
                 const std::set<sparql::Fact>& facts) {
    const auto read = sparql::parse(query).value();
    const auto& group = *std::get<sparql::Query>(read).select.where;
    Answer answer = sql.run("FROM sparql('f', '" + query + "', terms => true" + at + ")");
    REQUIRE_MESSAGE(!answer.error, query << at << ": " << answer.text());
    std::multiset<std::string> found;
    for (auto& row : answer.rows) {
        row.resize(4, "NULL");
        found.insert(row[0] + '|' + row[1] + '|' + row[2] + '|' + row[3] + '|');
    }
    const bool is_right = found == texts_of(Algebra({facts.begin(), facts.end()}).group(group, {}));
    CHECK_MESSAGE(is_right, query << at << " gives " << answer.text());
}

TEST_CASE("random patterns about one entity hold now, in the past, and in an old transaction") {
    const auto log = std::make_shared<TestingLog>();
    // A tiny tail, so that triples constantly move from memory to the file and to the history.
    const auto engine = open_graph_engine({.table_tail_records = 7, .threads = 1});
    GraphSession sql(log, *engine);
    GraphSession old(log, *engine);
    REQUIRE(sql("CREATE FACTS f") == "");
    Patterns patterns(11);
    std::set<sparql::Fact> facts;
    std::vector<std::set<sparql::Fact>> past;  // after each record
    std::vector<std::int64_t> past_us;
    std::set<sparql::Fact> at_begin;
    for (int step = 0; step < 100; ++step) {
        const sparql::Fact fact{patterns.term(), "<p" + std::to_string(patterns.pick(2)) + ">",
                                patterns.term(), ""};
        const bool is_new = facts.insert(fact).second;
        if (!is_new) facts.erase(fact);
        REQUIRE(sql(std::string("CALL sparql('f', '") + (is_new ? "INSERT" : "DELETE") +
                    " DATA { " + fact.subject + fact.predicate + fact.object + " }')") == "");
        past.push_back(facts);
        past_us.push_back(log->now_ns() / 1000);
        if (step % 20 == 0) {
            REQUIRE(old("COMMIT") == "");
            REQUIRE(old(kBeginRepeatableRead) == "");
            at_begin = facts;
        }
        compare_one(sql, patterns.about_one(), "", facts);
        compare_one(old, patterns.about_one(), "", at_begin);
        const auto then = static_cast<std::size_t>(patterns.pick(step + 1));
        compare_one(sql, patterns.about_one(),
                    ", at => make_timestamptz(" + std::to_string(past_us[then]) + ')', past[then]);
    }
}

}  // namespace
}  // namespace dlog::contract
