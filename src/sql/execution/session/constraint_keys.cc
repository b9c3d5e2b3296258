#include "session/constraint_keys.h"

#include <algorithm>
#include <unordered_map>

#include <duckdb/common/types/column/column_data_collection.hpp>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/sort_key.h"
#include "tables/misfit_counts.h"
#include "tables/transaction.h"
#include "translate/parsing.h"
#include "translate/postgres_sql.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::Value;

/// More keys than this are joined with the table instead of being written as literals.
constexpr std::size_t kListedMax = 64;

/// Returns the same string for values that compare equal but print differently.
std::string canonical_text(const Value& value) {
    const duckdb::LogicalTypeId type = value.type().id();
    const bool is_float =
        type == duckdb::LogicalTypeId::FLOAT || type == duckdb::LogicalTypeId::DOUBLE;
    if (is_float && value.GetValue<double>() == 0) return "0";
    return canonical_value(value).ToString();
}

std::string literal(const Value& value) {
    return "CAST(" + Value(value.ToString()).ToSQLString() + " AS " + value.type().ToString() + ')';
}

/// Whether the value round-trips through an SQL literal.
bool has_literal(const Value& value) {
    return !value.IsNull() && !value.type().IsNested() &&
           value.type().id() != duckdb::LogicalTypeId::BLOB && !value.ToString().contains('\0');
}

std::string listed(const std::vector<std::string>& expressions, const Keys& keys) {
    std::string firsts;
    std::string choices;
    for (const Key& key : keys) {
        firsts += (firsts.empty() ? "" : ", ") + literal(key[0]);
        choices += choices.empty() ? "" : " OR ";
        for (std::size_t i = 0; i < key.size(); ++i)
            choices += (i == 0 ? "" : " AND ") + expressions[i] + " = " + literal(key[i]);
    }
    if (keys.size() == 1) return choices;
    const std::string first = expressions[0] + " IN (" + firsts + ')';
    return expressions.size() == 1 ? first : first + " AND (" + choices + ')';
}

}  // namespace

std::string key_text(const Key& key) {
    std::string text;
    for (const Value& value : key) {
        const std::string part = value.IsNull() ? "" : canonical_text(value);
        text += value.IsNull() ? "null:" : std::to_string(part.size()) + ':' + part;
    }
    return text;
}

std::string shown_key(const Key& key) {
    constexpr std::size_t kShownMax = 200;
    std::string text;
    for (const Value& value : key) {
        std::string part = value.IsNull() ? "null" : value.ToString();
        if (part.size() > kShownMax) {
            std::size_t end = kShownMax;
            while ((part[end] & 0xC0) == 0x80) --end;
            part.replace(end, std::string::npos, "...");
        }
        text += (&value == key.data() ? "" : ", ") + part;
    }
    return text;
}

bool has_null(const Key& key) {
    return std::ranges::any_of(key, &Value::IsNull);
}

Keys keys_in(const RowsPtr& rows, const std::vector<std::string>& names,
             const std::vector<std::string>& columns) {
    Keys keys;
    if (!rows) return keys;
    std::vector<idx_t> places;
    for (const std::string& column : columns) {
        const auto found = std::ranges::find_if(
            names, [&](const std::string& name) { return equal_ignoring_case(name, column); });
        if (found == names.end())
            raise(sqlstate::kUndefinedColumn,
                  "a constraint names column \"" + column + "\", which does not exist",
                  "Drop the constraint, or add the column.");
        places.push_back(static_cast<idx_t>(found - names.begin()));
    }
    for (const auto& row : rows->Rows()) {
        Key& key = keys.emplace_back();
        for (const idx_t place : places) key.push_back(row.GetValue(place));
    }
    return keys;
}

Keys surplus(const Keys& first, const Keys& second) {
    std::unordered_map<std::string, std::size_t> counts;
    for (const Key& key : second) ++counts[key_text(key)];
    Keys more;
    for (const Key& key : first) {
        std::size_t& count = counts[key_text(key)];
        if (count > 0) {
            --count;
            continue;
        }
        more.push_back(key);
        count = SIZE_MAX;
    }
    return more;
}

duckdb::unique_ptr<duckdb::MaterializedQueryResult> run_inner_query(duckdb::ClientContext& context,
                                                                    const std::string& sql,
                                                                    bool may_spill) {
    // Check first, because starting a query clears a pending interrupt.
    if (context.IsInterrupted()) throw duckdb::InterruptException();
    const auto session = SessionState::of(context);
    session->is_describing = false;
    session->on_conflict = {};
    session->has_plain_names = false;
    // Constraint expressions are written by users, in PostgreSQL's dialect.
    const PostgresSql written(sql);
    duckdb::Parser parser(context.GetParserOptions());
    parse_with_keyword_retry(parser, written.for_parser());
    DLOG_ASSERT(parser.statements.size() == 1, parser.statements.size());
    written.translate(*parser.statements[0]);
    duckdb::QueryParameters parameters(false);
    if (may_spill) parameters.memory_type = duckdb::QueryResultMemoryType::BUFFER_MANAGED;
    MisfitCounts::of(context).mute_next_query();
    auto result = context.Query(std::move(parser.statements[0]), parameters);
    if (result->HasError()) result->GetErrorObject().Throw();
    return duckdb::unique_ptr_cast<duckdb::QueryResult, duckdb::MaterializedQueryResult>(
        std::move(result));
}

Keys run_inner_rows(duckdb::ClientContext& context, const std::string& sql) {
    const auto result = run_inner_query(context, sql);
    Keys rows;
    for (const auto& row : result->Collection().Rows()) {
        Key& values = rows.emplace_back();
        for (idx_t i = 0; i < result->ColumnCount(); ++i) values.push_back(row.GetValue(i));
    }
    return rows;
}

void offer_keys(duckdb::ClientContext& context, const Keys& keys) {
    DLOG_ASSERT(!keys.empty());
    std::vector<std::string> names;
    duckdb::vector<duckdb::LogicalType> types;
    for (const Value& value : keys[0]) {
        names.push_back("dlog_" + std::to_string(names.size()));
        types.push_back(value.type());
    }
    auto rows = std::make_shared<duckdb::ColumnDataCollection>(context, types);
    duckdb::DataChunk chunk;
    chunk.Initialize(context, types);
    for (const Key& key : keys) {
        for (idx_t i = 0; i < types.size(); ++i) chunk.SetValue(i, chunk.size(), key.at(i));
        chunk.SetCardinality(chunk.size() + 1);
        if (chunk.size() < STANDARD_VECTOR_SIZE && &key != &keys.back()) continue;
        rows->Append(chunk);
        chunk.Reset();
    }
    offer_rows(context, std::move(names), std::move(rows));
}

std::string is_among(duckdb::ClientContext& context, const std::vector<std::string>& expressions,
                     const Keys& keys) {
    DLOG_ASSERT(!keys.empty() && keys[0].size() == expressions.size(), expressions.size());
    const auto has_literals = [](const Key& key) { return std::ranges::all_of(key, has_literal); };
    if (keys.size() <= kListedMax && std::ranges::all_of(keys, has_literals))
        return listed(expressions, keys);
    offer_keys(context, keys);
    std::string pairs;
    for (std::size_t i = 0; i < expressions.size(); ++i)
        pairs += (i == 0 ? "dlog_" : " AND dlog_") + std::to_string(i) + " IS NOT DISTINCT FROM " +
                 expressions[i];
    return "EXISTS (SELECT 1 FROM " + std::string(kOfferedRows) + " WHERE " + pairs + ')';
}

}  // namespace dlog::duck
