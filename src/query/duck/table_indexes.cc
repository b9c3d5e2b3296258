#include "duck/table_indexes.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "duck/errors.h"
#include "duck/plan_copies.h"
#include "duck/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Value;

/// The bits of PostgreSQL's `pg_index.indoption`.
constexpr int kDescendingOption = 1;
constexpr int kNullsFirstOption = 2;

/// The row of dlog_topic_indexes(). Returns nothing if the index names a column that is not there.
std::optional<std::vector<Value>> describe(const engine::Topic& topic, const schema::Index& index) {
    duckdb::vector<Value> numbers;
    duckdb::vector<Value> names;
    duckdb::vector<Value> options;
    for (const schema::IndexColumn& column : index.columns) {
        const engine::Field* const field = topic.find_field(column.name);
        // PostgreSQL has 0 for an expression, which is what a property is.
        const bool is_property = !index.label.empty();
        if (!is_property && field == nullptr) return std::nullopt;
        numbers.emplace_back(is_property ? 0 : static_cast<int>(field - topic.fields.data()) + 1);
        names.emplace_back(column.name);
        options.emplace_back((column.is_descending ? kDescendingOption : 0) |
                             (column.has_nulls_first ? kNullsFirstOption : 0));
    }
    return std::vector<Value>{topic.name,
                              index.name,
                              index.kind,
                              schema::index_definition(index),
                              Value::LIST(LogicalType::INTEGER, std::move(numbers)),
                              Value::LIST(LogicalType::VARCHAR, std::move(names)),
                              Value::LIST(LogicalType::INTEGER, std::move(options))};
}

struct ListState : duckdb::GlobalTableFunctionState {
    std::vector<std::vector<Value>> rows;
    std::size_t next = 0;
};

duckdb::unique_ptr<duckdb::FunctionData> bind_list(duckdb::ClientContext& /*context*/,
                                                   duckdb::TableFunctionBindInput& /*input*/,
                                                   duckdb::vector<LogicalType>& types,
                                                   duckdb::vector<std::string>& names) {
    names = {"table_name", "name", "kind", "definition", "numbers", "names", "options"};
    types.assign(4, LogicalType::VARCHAR);
    for (const auto element : {LogicalType::INTEGER, LogicalType::VARCHAR, LogicalType::INTEGER})
        types.push_back(LogicalType::LIST(element));
    return nullptr;
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_list(
    duckdb::ClientContext& context, duckdb::TableFunctionInitInput& /*input*/) {
    auto state = duckdb::make_uniq<ListState>();
    const auto session = SessionState::of(context);
    if (!session || !session->log) return state;
    for (const auto& topic : value_or_raise(session->log->topics()))
        for (const schema::Index& index : declared_indexes(*topic))
            if (auto row = describe(*topic, index)) state->rows.push_back(*std::move(row));
    return state;
}

void scan_list(duckdb::ClientContext& /*context*/, duckdb::TableFunctionInput& input,
               duckdb::DataChunk& out) {
    auto& state = input.global_state->Cast<ListState>();
    duckdb::idx_t count = 0;
    for (; state.next < state.rows.size() && count < STANDARD_VECTOR_SIZE; ++state.next, ++count)
        for (duckdb::idx_t i = 0; i < out.ColumnCount(); ++i)
            out.SetValue(i, count, state.rows[state.next][i]);
    out.SetCardinality(count);
}

}  // namespace

bool is_sortable(const LogicalType& type) {
    switch (type.id()) {
        case LogicalTypeId::VARCHAR:
            return !type.IsJSONType() && duckdb::StringType::GetCollation(type).empty();
        case LogicalTypeId::BLOB:
        case LogicalTypeId::BOOLEAN:
        case LogicalTypeId::DATE:
        case LogicalTypeId::TIME:
        case LogicalTypeId::TIMESTAMP:
        case LogicalTypeId::TIMESTAMP_SEC:
        case LogicalTypeId::TIMESTAMP_MS:
        case LogicalTypeId::TIMESTAMP_NS:
        case LogicalTypeId::TIMESTAMP_TZ:
        case LogicalTypeId::UUID:
            return true;
        default:
            return type.IsNumeric();
    }
}

std::vector<schema::Index> declared_indexes(const engine::Topic& topic) {
    return schema::parse_indexes(topic.indexes).value_or(std::vector<schema::Index>());
}

std::string key_index_name(const engine::Topic& topic) {
    return topic.name + "_pkey";
}

std::vector<TableIndex> usable_indexes(const KeyedTable& table) {
    std::vector<TableIndex> all{{.name = key_index_name(*table.topic()), .is_declared = false}};
    for (const std::size_t column : table.key_columns()) all[0].columns.push_back({column});
    for (const schema::Index& index : declared_indexes(*table.topic())) {
        const bool is_ordered =
            index.kind == schema::kBtreeIndex || index.kind == schema::kHashIndex;
        const auto exists = [&](const auto& column) { return table.ColumnExists(column.name); };
        if (!is_ordered || !std::ranges::all_of(index.columns, exists)) continue;
        all.push_back({.name = index.name});
        std::vector<SortColumn>& columns = all.back().columns;
        for (const schema::IndexColumn& column : index.columns) {
            const duckdb::idx_t place = table.GetColumn(column.name).Logical().index;
            if (std::ranges::count(columns, place, &SortColumn::column) == 0)
                columns.push_back({.column = place, .is_descending = column.is_descending});
        }
    }
    std::erase_if(all, [&](const TableIndex& index) {
        return index.columns.size() > schema::kIndexColumnsMost ||
               !std::ranges::all_of(index.columns, [&](const SortColumn& part) {
                   return is_sortable(table.GetColumn(duckdb::LogicalIndex(part.column)).Type());
               });
    });
    return all;
}

void add_indexes_function(duckdb::DatabaseInstance& database) {
    add_table_function(database, {"dlog_topic_indexes", {}, scan_list, bind_list, start_list});
}

}  // namespace dlog::duck
