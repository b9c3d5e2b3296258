#include "graphs/cypher/interpreter/interpreter.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "graphs/cypher/binder/binder.h"
#include "graphs/cypher/functions.h"
#include "graphs/cypher/interpreter/lookup.h"

namespace dlog::cypher {

namespace {

std::string keys_of(const std::vector<Value>& values) {
    std::string keys;
    for (const Value& value : values) keys += sort_key(value);
    return keys;
}

void keep_distinct(Table& table) {
    std::unordered_set<std::string> seen;
    std::erase_if(table.rows, [&](const auto& row) { return !seen.insert(keys_of(row)).second; });
}

/// Returns the variables that the MATCH binds in addition to `known`.
std::vector<std::string> new_names(const Match& match, const std::vector<std::string>& known) {
    std::vector<std::string> names;
    const auto add = [&](const std::string& name) {
        if (is_named(name) && std::ranges::find(known, name) == known.end() &&
            std::ranges::find(names, name) == names.end())
            names.push_back(name);
    };
    for (const PathPattern& path : match.paths) {
        for (const NodePattern& node : path.nodes) add(node.variable);
        for (const RelationshipPattern& each : path.relationships) add(each.variable);
        add(path.variable);
    }
    return names;
}

}  // namespace

Result<void> Interpreter::check_rows(const Table& table, std::uint32_t at) {
    if (table.rows.size() <= kRowsMax) return {};
    return fail(Reason::kLimitExceeded, at,
                "a clause can produce at most " + std::to_string(kRowsMax) + " rows");
}

Result<Table> Interpreter::run(const Query& query) {
    graph_.set_needs(UsedProperties(query));
    return unite(query, [&](const Part& part) { return run(part, 0, Table{.rows = {{}}}); });
}

Result<Table> Interpreter::unite(const Query& query,
                                 const std::function<Result<Table>(const Part&)>& run_part) {
    Table all;
    for (const Part& part : query.parts) {
        DLOG_TRY_ASSIGN(Table table, run_part(part));
        if (query.columns.empty()) table = {};
        all.names = std::move(table.names);
        std::ranges::move(table.rows, std::back_inserter(all.rows));
    }
    if (query.parts.size() > 1 && !query.keeps_duplicates) keep_distinct(all);
    return all;
}

Result<Table> Interpreter::run(const Part& part, std::size_t first, Table table) {
    for (std::size_t i = first; i < part.size(); ++i) {
        if (auto done = run(part[i], table); !done) {
            if (done.error().at == 0) done.error().at = part[i].at;
            return std::unexpected(std::move(done).error());
        }
        DLOG_TRY(check_rows(table, part[i].at));
        DLOG_ASSERT(table.rows.empty() || table.rows.front().size() == table.names.size(),
                    table.names.size(), part[i].at);
    }
    return table;
}

Result<Table> Interpreter::run_within(const Part& part, Table table, const Table& kept) {
    DLOG_ASSERT(kept.names.empty() || kept.rows.size() == 1, kept.rows.size());
    for (const Clause& clause : part) {
        for (std::size_t i = 0; i < kept.names.size(); ++i) {
            if (std::ranges::find(table.names, kept.names[i]) != table.names.end()) continue;
            table.names.push_back(kept.names[i]);
            for (auto& row : table.rows) row.push_back(kept.rows[0][i]);
        }
        DLOG_TRY(run(clause, table));
        DLOG_TRY(check_rows(table, clause.at));
        DLOG_TRY(spend(table, clause.at));
    }
    return table;
}

Result<void> Interpreter::spend(const Table& table, std::uint32_t at) {
    steps_left_ -= 1 + static_cast<std::int64_t>(table.rows.size());
    if (steps_left_ >= 0) return {};
    return fail(Reason::kLimitExceeded, at,
                "the query takes more than " + std::to_string(Matcher::kStepsMax) +
                    " steps, since this clause runs once per outer row");
}

Result<void> Interpreter::run(const Clause& clause, Table& table) {
    if (const auto* const it = std::get_if<Match>(&clause.what)) return match(*it, table);
    if (const auto* const it = std::get_if<Unwind>(&clause.what)) return unwind(*it, table);
    if (const auto* const it = std::get_if<Projection>(&clause.what)) return project(*it, table);
    if (const auto* const it = std::get_if<Create>(&clause.what)) return create(*it, table);
    if (const auto* const it = std::get_if<Merge>(&clause.what)) return merge(*it, table);
    if (const auto* const it = std::get_if<Set>(&clause.what)) return set(*it, table);
    if (const auto* const it = std::get_if<Foreach>(&clause.what)) return repeat(*it, table);
    if (const auto* const it = std::get_if<Call>(&clause.what)) return call(*it, table);
    return remove(std::get<Delete>(clause.what), table);
}

Result<void> Interpreter::match(const Match& written, Table& table) {
    const Match match = with_conditions(written);
    if (table.rows.size() > 1) {
        std::vector<std::string> known = table.names;
        for (const PathPattern& path : match.paths) {
            DLOG_TRY(expect_nodes(path, known, table));
            for (const NodePattern& node : path.nodes) known.push_back(node.variable);
        }
    }
    const std::vector<std::string> names = new_names(match, table.names);
    std::vector<std::vector<Value>> rows;
    std::size_t bytes = 0;
    for (std::vector<Value>& row : table.rows) {
        const Scope scope{table.names, row};
        bool is_found = false;
        const auto add_row = [&](const Scope& found) -> Result<bool> {
            is_found = true;
            auto& made = rows.emplace_back(row);
            for (const std::string& name : names) made.push_back(*found.find(name));
            DLOG_TRY(evaluator_.count_text(made, bytes));
            return rows.size() <= kRowsMax;
        };
        DLOG_TRY(Matcher(graph_, evaluator_, steps_left_).find(match, scope, add_row));
        if (is_found || !match.is_optional) continue;
        row.resize(row.size() + names.size());
        rows.push_back(std::move(row));
    }
    std::ranges::copy(names, std::back_inserter(table.names));
    table.rows = std::move(rows);
    return {};
}

Result<void> Interpreter::unwind(const Unwind& unwind, Table& table) {
    std::vector<std::vector<Value>> rows;
    std::size_t bytes = 0;
    for (const std::vector<Value>& row : table.rows) {
        DLOG_TRY_ASSIGN(const Value value, evaluator_.evaluate(*unwind.list, {table.names, row}));
        if (value.is_null()) continue;
        const List one = {value};
        for (const Value& each : value.kind() == Kind::kList ? value.list() : one) {
            rows.emplace_back(row).push_back(each);
            DLOG_TRY(evaluator_.count_text(rows.back(), bytes));
        }
        if (rows.size() > kRowsMax || std::ssize(rows) > steps_left_)
            return fail(Reason::kLimitExceeded, unwind.list->at, "UNWIND produces too many rows");
    }
    table.names.push_back(unwind.variable);
    table.rows = std::move(rows);
    return {};
}

Result<void> Interpreter::call(const Call& call, Table& table) {
    const Query& query = *call.query;
    std::vector<std::vector<Value>> rows;
    for (std::vector<Value>& row : table.rows) {
        Table imports{.names = call.imports, .rows = {{}}};
        for (const std::string& name : call.imports)
            imports.rows[0].push_back(*Scope{table.names, row}.find(name));
        const auto run_part = [&](const Part& part) {
            const bool sees_all = !call.has_imports && imports_outer(call, part);
            return run_within(part, sees_all ? Table{.names = table.names, .rows = {row}} : imports,
                              imports);
        };
        DLOG_TRY_ASSIGN(Table found, unite(query, run_part));
        // Without RETURN, the query only changes the graph.
        if (query.columns.empty()) found.rows.resize(1);
        for (std::vector<Value>& each : found.rows)
            std::ranges::move(each, std::back_inserter(rows.emplace_back(row)));
        if (rows.size() > kRowsMax)
            return fail(Reason::kLimitExceeded, query.parts[0][0].at,
                        "CALL produces too many rows");
    }
    for (const Column& column : query.columns) table.names.push_back(column.name);
    table.rows = std::move(rows);
    return {};
}

/// Returns one row per group, with its keys and aggregates.
Result<Table> Interpreter::group(const Projection& projection, const Table& table) {
    struct Group {
        std::vector<Value> keys;
        std::vector<List> lists;  ///< input values of each aggregate
        std::vector<Value> arguments;
    };
    const std::size_t count = projection.aggregates.size();
    std::vector<Group> groups;
    std::unordered_map<std::string, std::size_t> places;
    std::size_t bytes = 0;
    // Without keys there is always one group.
    if (projection.groups.empty()) {
        places.emplace("", 0);
        groups.push_back({.keys = {},
                          .lists = std::vector<List>(count),
                          .arguments = std::vector<Value>(count)});
    }
    for (const std::vector<Value>& row : table.rows) {
        const Scope scope{table.names, row};
        std::vector<Value> keys;
        for (const Item& key : projection.groups) {
            DLOG_TRY_ASSIGN(Value value, evaluator_.evaluate(*key.value, scope));
            keys.push_back(std::move(value));
        }
        const auto [place, is_new] = places.try_emplace(keys_of(keys), groups.size());
        if (is_new) {
            DLOG_TRY(evaluator_.count_text(keys, bytes));
            groups.push_back(
                {std::move(keys), std::vector<List>(count), std::vector<Value>(count)});
        }
        Group& group = groups[place->second];
        for (std::size_t i = 0; i < count; ++i) {
            const auto& parts = projection.aggregates[i].value->parts;
            Value value(true);  // count(*) counts rows
            if (!parts.empty()) {
                DLOG_TRY_ASSIGN(value, evaluator_.evaluate(*parts[0], scope));
            }
            if (parts.size() > 1) {
                DLOG_TRY_ASSIGN(group.arguments[i], evaluator_.evaluate(*parts[1], scope));
            }
            DLOG_TRY(evaluator_.count_text({&value, 1}, bytes));
            group.lists[i].push_back(std::move(value));
        }
    }
    Table result;
    for (const Item& key : projection.groups) result.names.push_back(key.name);
    for (const Item& each : projection.aggregates) result.names.push_back(each.name);
    for (Group& group : groups) {
        auto& row = result.rows.emplace_back(std::move(group.keys));
        for (std::size_t i = 0; i < count; ++i) {
            const Expression& call = *projection.aggregates[i].value;
            const std::string_view name =
                call.form == Form::kCountAll ? std::string_view("count") : call.name;
            auto value =
                aggregate(name, call.is_distinct, std::move(group.lists[i]), group.arguments[i]);
            if (!value) return fail(value.error().reason, call.at, value.error().message);
            row.push_back(*std::move(value));
        }
    }
    return result;
}

Result<void> Interpreter::sort(const Projection& projection, const Table& before, Table& after,
                               std::vector<std::size_t>& sources) {
    std::vector<std::vector<Value>> keys;
    for (std::size_t i = 0; i < after.rows.size(); ++i) {
        const Scope outer =
            projection.sorts_by_input ? Scope{before.names, before.rows[i]} : Scope();
        const Scope scope{after.names, after.rows[i], &outer};
        auto& row = keys.emplace_back();
        for (const SortKey& key : projection.order) {
            DLOG_TRY_ASSIGN(Value value, evaluator_.evaluate(*key.value, scope));
            row.push_back(std::move(value));
        }
    }
    const auto is_before = [&](std::size_t left, std::size_t right) {
        for (std::size_t i = 0; i < projection.order.size(); ++i) {
            const int each = order(keys[left][i], keys[right][i]);
            if (each != 0) return projection.order[i].is_descending ? each > 0 : each < 0;
        }
        return left < right;
    };
    std::ranges::sort(sources, is_before);
    return {};
}

Result<void> Interpreter::project(const Projection& projection, Table& table) {
    Table before = std::move(table);
    if (projection.is_grouped) {
        DLOG_TRY_ASSIGN(before, group(projection, before));
    }
    Table after;
    std::size_t bytes = 0;
    for (const Item& item : projection.items) after.names.push_back(item.name);
    for (const std::vector<Value>& row : before.rows) {
        auto& made = after.rows.emplace_back();
        for (const Item& item : projection.items) {
            DLOG_TRY_ASSIGN(Value value, evaluator_.evaluate(*item.value, {before.names, row}));
            made.push_back(std::move(value));
        }
        DLOG_TRY(evaluator_.count_text(made, bytes));
    }
    if (projection.is_distinct) keep_distinct(after);
    // If ORDER BY and WHERE can refer to both tables, row i of the output must derive from row i of
    // the input.
    DLOG_ASSERT(!projection.sorts_by_input || before.rows.size() == after.rows.size(),
                before.rows.size(), after.rows.size());
    // Sort row indexes instead of rows, since an index also identifies the input row.
    std::vector<std::size_t> sources(after.rows.size());
    std::iota(sources.begin(), sources.end(), std::size_t{0});
    if (!projection.order.empty()) DLOG_TRY(sort(projection, before, after, sources));
    std::int64_t skip = 0;
    std::int64_t limit = INT64_MAX;
    if (projection.skip) {
        DLOG_TRY_ASSIGN(skip, row_count(*projection.skip, environment_));
    }
    if (projection.limit) {
        DLOG_TRY_ASSIGN(limit, row_count(*projection.limit, environment_));
    }
    table = {.names = after.names};
    for (std::size_t i = 0; i < sources.size(); ++i) {
        const auto at = static_cast<std::int64_t>(i);
        if (at < skip || at - skip >= limit) continue;
        std::vector<Value>& row = after.rows[sources[i]];
        if (projection.where) {
            const Scope outer =
                projection.sorts_by_input ? Scope{before.names, before.rows[sources[i]]} : Scope();
            DLOG_TRY_ASSIGN(const bool holds,
                            evaluator_.holds(*projection.where, {after.names, row, &outer}));
            if (!holds) continue;
        }
        table.rows.push_back(std::move(row));
    }
    return {};
}

// ---- Patterns within expressions

Result<bool> Interpreter::has_rows(const Query& query, const Scope& scope) {
    const auto* const only = query.parts.size() == 1 && query.parts[0].size() == 1
                                 ? std::get_if<Match>(&query.parts[0][0].what)
                                 : nullptr;
    if (only != nullptr) {
        bool is_found = false;
        Matcher matcher(graph_, evaluator_, steps_left_);
        DLOG_TRY(matcher.find(*only, scope, [&](const Scope&) -> Result<bool> {
            is_found = true;
            return false;
        }));
        return is_found;
    }
    Table outer{.rows = {{}}};
    for (const Scope* each = &scope; each != nullptr; each = each->outer) {
        for (std::size_t i = 0; i < each->names.size(); ++i) {
            // Inner variables shadow outer ones.
            if (std::ranges::find(outer.names, each->names[i]) != outer.names.end()) continue;
            outer.names.push_back(each->names[i]);
            outer.rows[0].push_back(each->values[i]);
        }
    }
    for (const Part& part : query.parts) {
        DLOG_TRY_ASSIGN(const Table table, run_within(part, outer));
        if (!table.rows.empty()) return true;
    }
    return false;
}

Result<List> Interpreter::list_matches(const Query& query, const Expression& value,
                                       const Scope& scope) {
    List all;
    std::size_t bytes = 0;
    Matcher matcher(graph_, evaluator_, steps_left_);
    DLOG_TRY(matcher.find(std::get<Match>(query.parts[0][0].what), scope,
                          [&](const Scope& found) -> Result<bool> {
                              DLOG_TRY_ASSIGN(Value each, evaluator_.evaluate(value, found));
                              DLOG_TRY(evaluator_.count_text({&each, 1}, bytes));
                              all.push_back(std::move(each));
                              return true;
                          }));
    return all;
}

}  // namespace dlog::cypher
