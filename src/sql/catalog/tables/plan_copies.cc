#include "tables/plan_copies.h"

#include <cstdint>
#include <string>
#include <utility>

#include <duckdb/common/serializer/deserializer.hpp>
#include <duckdb/common/serializer/serializer.hpp>
#include <duckdb/parser/parsed_data/create_table_function_info.hpp>

#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

using Numbers = duckdb::vector<std::int64_t>;

/// Field ids in a serialized plan. 100 to 102 identify the table.
enum ScanField : duckdb::field_id_t {
    kCatalogField = 100,
    kSchemaField,
    kTableField,
    kBoundsField,
    kPointInTimeField,
    kEndsField,
    kExcludedField,
};

}  // namespace

void write_table(duckdb::Serializer& to, const LogTable& table) {
    to.WriteProperty(kCatalogField, "catalog", table.ParentCatalog().GetName());
    to.WriteProperty(kSchemaField, "schema", table.schema.name);
    to.WriteProperty(kTableField, "table", table.name);
}

LogTable& read_table(duckdb::Deserializer& from) {
    const auto catalog = from.ReadProperty<std::string>(kCatalogField, "catalog");
    const auto schema = from.ReadProperty<std::string>(kSchemaField, "schema");
    const auto table = from.ReadProperty<std::string>(kTableField, "table");
    auto& context = from.Get<duckdb::ClientContext&>();
    return duckdb::Catalog::GetCatalog(context, catalog)
        .GetEntry<duckdb::TableCatalogEntry>(context, schema, table)
        .Cast<LogTable>();
}

void write_scan(duckdb::Serializer& to, duckdb::optional_ptr<duckdb::FunctionData> data,
                const duckdb::TableFunction& /*function*/) {
    const auto& scan = data->Cast<ScanData>();
    write_table(to, scan.table);
    to.WriteProperty(kBoundsField, "bounds",
                     Numbers{scan.partitions.from, scan.partitions.to, scan.offsets.from,
                             scan.offsets.to, scan.timestamps.from, scan.timestamps.to});
    Numbers at;
    if (scan.at) {
        at = {scan.at->is_offset ? 1 : 0, scan.at->value};
        at.insert(at.end(), scan.at->offsets.begin(), scan.at->offsets.end());
    }
    to.WriteProperty(kPointInTimeField, "at", at);
    Numbers ends;
    if (scan.ends)
        ends = {scan.ends->first ? 1 : 0, static_cast<std::int64_t>(scan.ends->last),
                static_cast<std::int64_t>(scan.ends->by)};
    to.WriteProperty(kEndsField, "ends", ends);
    Numbers excluded;
    if (scan.at) excluded.assign(scan.at->excluded.begin(), scan.at->excluded.end());
    to.WriteProperty(kExcludedField, "excluded", excluded);
}

duckdb::unique_ptr<duckdb::FunctionData> read_scan(duckdb::Deserializer& from,
                                                   duckdb::TableFunction& /*function*/) {
    auto scan = duckdb::make_uniq<ScanData>(read_table(from));
    const auto bounds = from.ReadProperty<Numbers>(kBoundsField, "bounds");
    scan->partitions = {.from = bounds.at(0), .to = bounds.at(1)};
    scan->offsets = {.from = bounds.at(2), .to = bounds.at(3)};
    scan->timestamps = {.from = bounds.at(4), .to = bounds.at(5)};
    const auto at = from.ReadProperty<Numbers>(kPointInTimeField, "at");
    if (!at.empty())
        scan->at = PointInTime{
            .is_offset = at.at(0) != 0, .value = at.at(1), .offsets = {at.begin() + 2, at.end()}};
    const auto ends = from.ReadProperty<Numbers>(kEndsField, "ends");
    if (!ends.empty())
        scan->ends = Ends{.first = ends.at(0) != 0,
                          .last = static_cast<std::size_t>(ends.at(1)),
                          .by = static_cast<Source>(ends.at(2))};
    const auto excluded = from.ReadProperty<Numbers>(kExcludedField, "excluded");
    if (scan->at) scan->at->excluded.assign(excluded.begin(), excluded.end());
    return scan;
}

void add_table_function(duckdb::DatabaseInstance& database, duckdb::TableFunction function) {
    duckdb::Connection connection(database);
    connection.context->RunFunctionInTransaction([&] {
        duckdb::CreateTableFunctionInfo info(std::move(function));
        duckdb::Catalog::GetSystemCatalog(*connection.context)
            .CreateTableFunction(*connection.context, info);
    });
}

}  // namespace dlog::duck
