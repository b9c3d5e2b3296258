#include "streaming/declared_key.h"

#include <algorithm>
#include <numeric>
#include <span>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/sorted.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "session/group_by.h"
#include "streaming/error_table.h"
#include "streaming/live_contents.h"

namespace dlog::duck {
namespace {

/// Whether the type's values have one text each, which a table accepts as a record key.
bool can_be_view_key(const duckdb::LogicalType& type, const std::string& stored) {
    using enum duckdb::LogicalTypeId;
    if (type.id() == VARCHAR) return !type.HasAlias() && !stored.starts_with("CHAR");
    const auto others = {BOOLEAN, DECIMAL, UUID, DATE, TIME, TIMESTAMP, TIMESTAMP_TZ};
    return type.IsIntegral() || std::ranges::count(others, type.id()) > 0;
}

/// Returns the positions in the order of the columns, which is that of a table's key.
std::vector<std::size_t> find_key_columns(const LivePlan& plan) {
    std::vector<std::size_t> columns;
    for (const std::string& name : plan.definition.options.key) {
        const auto found = std::ranges::find_if(
            plan.names, [&](const std::string& each) { return equal_ignoring_case(each, name); });
        if (found == plan.names.end())
            raise(sqlstate::kUndefinedColumn,
                  "column " + ddl::quoted(name) + " named in key does not exist");
        const auto column = static_cast<std::size_t>(found - plan.names.begin());
        if (!can_be_view_key(plan.types[column], plan.stored_types[column]))
            reject("the key column " + ddl::quoted(name) + " cannot have the type " +
                       plan.stored_types[column],
                   "Cast it to text, an integer, a decimal, uuid, date or timestamp.");
        columns.push_back(column);
    }
    sort_unique(columns);
    return columns;
}

/// Returns which of the plan's own keys each key column equals. Empty unless they match one to one.
std::vector<std::size_t> match_own_keys(const LivePlan& plan) {
    if (plan.rows->type != duckdb::QueryNodeType::SELECT_NODE ||
        plan.key_count != plan.key_columns.size() || has_star(plan.select()))
        return {};
    const ExpressionTrees& list = plan.select().select_list;
    std::vector<std::size_t> order;
    for (const std::size_t column : plan.key_columns) {
        const auto key = place_of_group(std::span(list).subspan(plan.names.size(), plan.key_count),
                                        *list[column]);
        if (!key || std::ranges::count(order, *key) > 0) return {};
        order.push_back(*key);
    }
    return order;
}

/// The identity of the source records stays in the last columns.
void key_rows_by_columns(LivePlan& plan) {
    ExpressionTrees& list = plan.rows->Cast<duckdb::SelectNode>().select_list;
    auto position = static_cast<std::ptrdiff_t>(plan.names.size());
    for (const std::size_t column : plan.key_columns)
        list.insert(list.begin() + position++, copy_of(*list[column]));
    if (plan.way == LivePlan::Strategy::kMerge) plan.reason = "its declared key is checked";
    plan.way = LivePlan::Strategy::kTouched;
}

void key_whole_by_columns(LivePlan& plan) {
    const auto columns = numbered_names("$c", plan.names.size());
    SelectTree select = select_of("SELECT 1", as_table(std::move(plan.rows), "$keyed", columns));
    select->select_list.clear();
    for (const std::string& name : columns)
        select->select_list.push_back(column_named("$keyed", name));
    for (const std::size_t column : plan.key_columns)
        select->select_list.push_back(column_named("$keyed", columns[column]));
    plan.rows = std::move(select);
    plan.is_row_wise = false;
    if (plan.state) return;
    if (plan.way != LivePlan::Strategy::kWhole) plan.reason = "its key is not that of its groups";
    plan.way = LivePlan::Strategy::kWhole;
    plan.sources.clear();
    plan.merge.reset();
}

}  // namespace

void declare_key(LivePlan& plan) {
    if (plan.definition.options.key.empty()) return;
    if (plan.is_continuous())
        reject("a continuous query cannot declare a key",
               "Select the key of its records as _key, or use a materialized view.");
    plan.key_columns = find_key_columns(plan);
    plan.key_order = match_own_keys(plan);
    if (!plan.key_order.empty()) return;
    if (plan.window || plan.definition.is_final)
        reject("the key of a view with windows must be window_start and its GROUP BY columns",
               "Select them all, and name them in key.");
    if (plan.is_grouped || plan.sources.empty() || has_star(plan.select()))
        key_whole_by_columns(plan);
    else
        key_rows_by_columns(plan);
    plan.may_repeat_keys = true;
    plan.key_count = plan.key_columns.size();
    plan.key_order.resize(plan.key_count);
    std::iota(plan.key_order.begin(), plan.key_order.end(), 0);
}

bool keeps_keys_unique(LiveSession& session, const LivePlan& plan, LiveStore& store,
                       duckdb::ColumnDataCollection& rows, duckdb::ColumnDataCollection* old) {
    std::unordered_set<std::string> freed;
    if (old != nullptr) {
        RowEncoder encoder(plan);
        for (duckdb::DataChunk& chunk : old->Chunks()) {
            // A row that could not be stored frees no key. It throws here, to be skipped again.
            std::vector<contract::NewRecord> records = encoder.encode(session.context(), chunk);
            if (plan.definition.options.skips_errors) check_record_sizes(records);
            for (contract::NewRecord& record : records) freed.insert(*std::move(record.key));
        }
    }
    // A row occurs once for each of its changed sources, so duplicates need different records.
    const std::size_t first_source = plan.names.size() + plan.key_count;
    std::unordered_map<std::string, std::string> sources_by_key;
    for (duckdb::DataChunk& chunk : rows.Chunks()) {
        std::vector<std::string> keys = keys_in(chunk, plan.names.size(), plan);
        const auto sources = keys_in(chunk, first_source, chunk.ColumnCount() - first_source);
        for (std::size_t row = 0; row < keys.size(); ++row)
            if (sources_by_key.try_emplace(keys[row], sources[row]).first->second != sources[row])
                return false;
        std::erase_if(keys, [&](const std::string& key) { return freed.contains(key); });
        if (!store.find(keys).empty()) return false;
    }
    return true;
}

void check_unique_keys(LiveSession& session, const LivePlan& plan,
                       duckdb::ColumnDataCollection& rows) {
    const auto columns = numbered_names("c", rows.ColumnCount());
    std::vector<std::string> key;
    std::vector<std::string> names;
    for (const std::size_t column : plan.key_columns) {
        key.push_back(columns[column]);
        names.push_back(plan.names[column]);
    }
    // A NULL in a key fails later, when its row is encoded.
    const Collected repeated = session.run(
        select_of("SELECT " + joined(key) + " WHERE " + joined(key, " IS NOT NULL AND ") +
                      " IS NOT NULL GROUP BY " + joined(key) + " HAVING count(*) > 1 LIMIT 1",
                  as_table(rows, "r", columns)));
    if (repeated->Count() == 0) return;
    std::vector<std::string> values;
    for (std::size_t i = 0; i < key.size(); ++i)
        values.push_back(repeated->GetRows().GetValue(i, 0).ToString());
    // Only the detail has values, because the view's readers see the message.
    raise({.sqlstate = sqlstate::kUniqueViolation,
           .message = "the query returns several rows with the same key (" + joined(names) + ')',
           .detail = "Key (" + joined(names) + ")=(" + joined(values) + ") is duplicated.",
           .hint = "Correct the input, or make the query return one row for each key."});
}

}  // namespace dlog::duck
