#include "tables/table_indexes.h"

#include <algorithm>

#include "base/sqlstate.h"
#include "ddl/table.h"
#include "duck/errors.h"
#include "duck/types/jsonb_type.h"

namespace dlog::duck {

using duckdb::LogicalTypeId;

bool is_sortable(const duckdb::LogicalType& type) {
    switch (type.id()) {
        case LogicalTypeId::VARCHAR:
            return !holds_json(type) && duckdb::StringType::GetCollation(type).empty();
        case LogicalTypeId::BLOB:
        case LogicalTypeId::BOOLEAN:
        case LogicalTypeId::DATE:
        case LogicalTypeId::ENUM:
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

std::vector<schema::Index> declared_indexes(const contract::Topic& topic) {
    return topic.indexes;
}

std::string key_index_name(const contract::Topic& topic) {
    return ddl::Table{.name = topic.name, .constraints = topic.constraints}.key_name();
}

void reject_duplicate_key(const contract::Topic& topic, const std::string& key) {
    std::string names;
    for (const contract::Field& field : topic.fields)
        if (field.is_key) names += (names.empty() ? "" : ", ") + field.name;
    raise({.sqlstate = sqlstate::kUniqueViolation,
           .message =
               "duplicate key value violates unique constraint \"" + key_index_name(topic) + '"',
           .detail = "Key (" + names + ")=(" + key + ") already exists."});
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
        return index.columns.empty() || index.columns.size() > schema::kIndexColumnsMax ||
               !std::ranges::all_of(index.columns, [&](const SortColumn& part) {
                   return is_sortable(table.GetColumn(duckdb::LogicalIndex(part.column)).Type());
               });
    });
    return all;
}

}  // namespace dlog::duck
