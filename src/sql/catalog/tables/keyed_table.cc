#include "tables/keyed_table.h"

#include <algorithm>

#include <duckdb/parser/constraints/not_null_constraint.hpp>
#include <duckdb/parser/constraints/unique_constraint.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>
#include <duckdb/planner/operator/logical_update.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "tables/scan_plan.h"
#include "tables/time_travel.h"
#include "tables/transaction.h"
#include "tables/written_rows.h"

namespace dlog::duck {

duckdb::virtual_column_map_t KeyedTable::GetVirtualColumns() const {
    auto columns = LogTable::GetVirtualColumns();
    // The row store keeps only each key's latest record, without its raw value and headers.
    std::erase_if(columns, [&](const auto& column) {
        const Source from = source(column.first);
        return from == Source::kValue || from == Source::kHeaders ||
               column.first == duckdb::COLUMN_IDENTIFIER_ROW_ID;
    });
    columns.emplace(hidden_column(Source::kRest),
                    duckdb::TableColumn("_rest", duckdb::LogicalType::JSON()));
    return columns;
}

duckdb::vector<duckdb::column_t> KeyedTable::GetRowIdColumns() const {
    return {hidden_column(Source::kOffset),    hidden_column(Source::kKey),
            hidden_column(Source::kRest),      hidden_column(Source::kPartition),
            hidden_column(Source::kTimestamp), hidden_column(Source::kError)};
}

duckdb::TableFunction KeyedTable::GetScanFunction(
    duckdb::ClientContext& context, duckdb::unique_ptr<duckdb::FunctionData>& bind_data) {
    LogTransaction::of(context, catalog).will_read(topic());
    bind_data = duckdb::make_uniq<KeyedScanData>(*this);
    if (const auto& at = bind_data->Cast<KeyedScanData>().at = as_of(context))
        LogTransaction::of(context, catalog).will_travel(*at);
    duckdb::TableFunction function(
        kKeyedScanName, {},
        [](duckdb::ClientContext&, duckdb::TableFunctionInput&, duckdb::DataChunk&) {
            throw duckdb::InternalException(
                "the placeholder scan of a keyed table was not replaced");
        });
    function.projection_pushdown = true;
    function.get_bind_info = [](const duckdb::optional_ptr<duckdb::FunctionData> data) {
        return duckdb::BindInfo(data->Cast<KeyedScanData>().table);
    };
    return function;
}

duckdb::TableFunction KeyedTable::GetScanFunction(
    duckdb::ClientContext& context, duckdb::unique_ptr<duckdb::FunctionData>& bind_data,
    const duckdb::EntryLookupInfo& lookup) {
    auto function = GetScanFunction(context, bind_data);
    if (const auto at = lookup.GetAtClause())
        LogTransaction::of(context, catalog)
            .will_travel(bind_data->Cast<KeyedScanData>().at.emplace(point_of(context, *at)));
    if (!topic()->live.error.empty() && !bind_data->Cast<KeyedScanData>().at) {
        // Check the read privilege first, because the error below reveals why the view stopped.
        (void)LogTransaction::of(context, catalog).snapshot(topic());
        raise(sqlstate::kObjectNotInPrerequisiteState,
              "materialized view \"" + name + "\" has stopped: " + topic()->live.error,
              "It resumes automatically once the cause is fixed. To read its current rows, add AT "
              "(TIMESTAMP => now()) after its name.");
    }
    return function;
}

std::vector<std::size_t> KeyedTable::key_columns() const {
    std::vector<std::size_t> key;
    for (std::size_t i = 0; i < sources().size(); ++i)
        if (topic()->fields[field_index(sources()[i])].is_key) key.push_back(i);
    return key;
}

duckdb::TableStorageInfo LogTable::GetStorageInfo(duckdb::ClientContext& /*context*/) {
    duckdb::TableStorageInfo info;
    duckdb::IndexInfo key;
    key.is_unique = true;
    key.is_primary = true;
    key.is_foreign = false;
    if (is_keyed(*this))
        for (const std::size_t column : Cast<KeyedTable>().key_columns())
            key.column_set.insert(column);
    if (!key.column_set.empty()) info.index_info.push_back(key);
    const Constraints constraints = constraints_of(topic());
    if (!constraints) return info;
    key.is_primary = false;
    const auto exists = [&](const std::string& column) { return ColumnExists(column); };
    for (const schema::Constraint& unique : *constraints) {
        if (!unique.is_unique || !unique.condition.empty() ||
            !std::ranges::all_of(unique.columns, exists))
            continue;
        key.column_set.clear();
        for (const std::string& column : unique.columns)
            key.column_set.insert(GetColumn(column).Logical().index);
        info.index_info.push_back(key);
    }
    return info;
}

void KeyedTable::BindUpdateConstraints(duckdb::Binder& /*binder*/, duckdb::LogicalGet& get,
                                       duckdb::LogicalProjection& projection,
                                       duckdb::LogicalUpdate& update,
                                       duckdb::ClientContext& /*context*/) {
    // Replace DEFAULT in `SET a = DEFAULT` by an ordinary column reference.
    for (duckdb::idx_t i = 0; i < update.columns.size(); ++i) {
        auto& value = update.expressions[i];
        if (value->GetExpressionType() != duckdb::ExpressionType::VALUE_DEFAULT) continue;
        value = duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
            duckdb::LogicalType(value->return_type),
            duckdb::ColumnBinding(projection.table_index, projection.expressions.size()));
        projection.expressions.push_back(update.bound_defaults[update.columns[i].index]->Copy());
    }
    for (auto& value : update.expressions) value->SetAlias(kAssignedAlias);
    duckdb::physical_index_set_t all;
    for (const auto& column : GetColumns().Physical()) all.insert(column.Physical());
    duckdb::LogicalUpdate::BindExtraColumns(*this, get, projection, update, all);
}

bool is_keyed(const duckdb::TableCatalogEntry& table) {
    return dynamic_cast<const KeyedTable*>(&table) != nullptr;
}

std::unique_ptr<LogTable> make_keyed_table(duckdb::Catalog& catalog,
                                           duckdb::SchemaCatalogEntry& schema,
                                           duckdb::CreateTableInfo& info, contract::TopicPtr topic,
                                           std::vector<Source> sources) {
    duckdb::vector<std::string> key;
    for (std::size_t i = 0; i < sources.size(); ++i) {
        const auto& field = topic->fields[field_index(sources[i])];
        if (!field.is_key) continue;
        key.push_back(field.name);
        info.constraints.push_back(
            duckdb::make_uniq<duckdb::NotNullConstraint>(duckdb::LogicalIndex(i)));
    }
    if (!key.empty())
        info.constraints.push_back(
            duckdb::make_uniq<duckdb::UniqueConstraint>(std::move(key), true));
    return std::make_unique<KeyedTable>(catalog, schema, info, std::move(topic),
                                        std::move(sources));
}

}  // namespace dlog::duck
