#include "commands/index_checks.h"

#include "base/sqlstate.h"
#include "columnstore/column_layout.h"
#include "commands/search_index_ddl.h"
#include "duck/errors.h"
#include "tables/table_indexes.h"

namespace dlog::duck {
namespace {

/// Throws if the column cannot be indexed. Normalizes its name to the table's spelling.
void check_column(duckdb::ClientContext& context, const contract::Topic& topic,
                  const schema::Index& index, schema::IndexColumn& column) {
    const contract::Field* const field = topic.find_field(column.name);
    if (field == nullptr && column.name.starts_with('_'))
        reject("cannot index column \"" + column.name + "\": it is not a declared column",
               "Filters on _partition, _offset and _timestamp need no index.");
    if (field == nullptr)
        raise(sqlstate::kUndefinedColumn, "column \"" + column.name + "\" does not exist");
    column.name = field->name;
    if (index.is_search()) return check_search_index(context, *field, index);
    const duckdb::LogicalType type = type_of(context, *field);
    if (is_sortable(type) && !topic.is_keyed() && !fits_file(type))
        reject(
            "cannot index column \"" + column.name + "\": column files do not support " +
                field->type,
            "Declare it as BIGINT, DECIMAL(38,0) or TIMESTAMP, or give the table a PRIMARY KEY.");
    if (!is_sortable(type))
        reject("cannot index column \"" + column.name + "\": its type is " + field->type,
               "Numbers, strings, dates, timestamps, UUID, BOOLEAN and BLOB can be indexed.");
}

}  // namespace

void check_index(duckdb::ClientContext& context, const contract::Topic& topic,
                 schema::Index& index) {
    if (!topic.view.empty())
        reject("cannot create an index on a view",
               "Create the index on the table that the view reads.");
    if (!topic.is_keyed() && topic.fields.empty())
        reject("cannot index a topic without declared columns",
               "Declare them with: dlog topic infer TOPIC --apply. Filters on _partition, _offset "
               "and _timestamp need no index.");
    const bool needs_sorted_files = !topic.is_keyed() && !index.is_search();
    if (needs_sorted_files && !may_have_files(topic))
        reject("cannot index this topic: it has no column files",
               "It needs a PRIMARY KEY if it is compacted or encrypted, has columns=never, or more "
               "than 1,000 columns.");
    if (needs_sorted_files && sorted_columns(topic).size() >= kSortedMax)
        raise(sqlstate::kProgramLimitExceeded,
              "a topic without a PRIMARY KEY can have indexes on at most " +
                  std::to_string(kSortedMax) + " columns",
              "Drop an index that is not needed.");
    if (index.columns.size() > schema::kIndexColumnsMax)
        raise(sqlstate::kTooManyColumns, "cannot use more than " +
                                             std::to_string(schema::kIndexColumnsMax) +
                                             " columns in an index");
    if (index.kind != schema::kPropertyIndex) {
        for (schema::IndexColumn& column : index.columns)
            check_column(context, topic, index, column);
    } else if (topic.model != "graph") {
        raise(sqlstate::kWrongObjectType,
              '"' + topic.name + "\" is not a graph created by CREATE GRAPH");
    }
}

}  // namespace dlog::duck
