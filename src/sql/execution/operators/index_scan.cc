#include "operators/index_scan.h"

#include <memory>
#include <utility>

#include <duckdb/common/serializer/deserializer.hpp>
#include <duckdb/common/serializer/serializer.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "tables/plan_copies.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::ColumnDataCollection;
using DataPtr = duckdb::unique_ptr<duckdb::FunctionData>;

constexpr const char* kIndexScanName = "index_scan";

/// Field ids in a serialized plan.
enum IndexScanField : duckdb::field_id_t { kIndexedTable = 100, kIndex, kRows };

struct FoundData : duckdb::TableFunctionData {
    std::string table;
    std::string index;
    std::shared_ptr<const ColumnDataCollection> rows;

    DataPtr Copy() const override { return duckdb::make_uniq<FoundData>(*this); }
    bool Equals(const duckdb::FunctionData& other) const override {
        return rows == other.Cast<FoundData>().rows;
    }
};

struct FoundState : duckdb::GlobalTableFunctionState {
    duckdb::ColumnDataScanState scan;
};

DataPtr reject_call(ClientContext& /*context*/, duckdb::TableFunctionBindInput& /*input*/,
                    duckdb::vector<duckdb::LogicalType>& /*types*/,
                    duckdb::vector<std::string>& /*names*/) {
    raise(sqlstate::kUndefinedFunction,
          std::string("function ") + kIndexScanName + "() does not exist");
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_index_scan(
    ClientContext& /*context*/, duckdb::TableFunctionInitInput& input) {
    auto state = duckdb::make_uniq<FoundState>();
    input.bind_data->Cast<FoundData>().rows->InitializeScan(
        state->scan, duckdb::ColumnDataScanProperties::DISALLOW_ZERO_COPY);
    return state;
}

void scan_found_rows(ClientContext& /*context*/, duckdb::TableFunctionInput& input,
                     duckdb::DataChunk& out) {
    input.bind_data->Cast<FoundData>().rows->Scan(input.global_state->Cast<FoundState>().scan, out);
}

duckdb::TableFunction index_scan_function() {
    duckdb::TableFunction function(kIndexScanName, {}, scan_found_rows, reject_call,
                                   start_index_scan);
    function.cardinality = [](ClientContext&, const duckdb::FunctionData* data) {
        const duckdb::idx_t count = data->Cast<FoundData>().rows->Count();
        return duckdb::make_uniq<duckdb::NodeStatistics>(count, count);
    };
    function.to_string = [](duckdb::TableFunctionToStringInput& input) {
        duckdb::InsertionOrderPreservingMap<std::string> lines;
        lines["Table"] = input.bind_data->Cast<FoundData>().table;
        lines["Index"] = input.bind_data->Cast<FoundData>().index;
        return lines;
    };
    function.serialize = [](duckdb::Serializer& to,
                            const duckdb::optional_ptr<duckdb::FunctionData> data,
                            const duckdb::TableFunction&) {
        const auto& found = data->Cast<FoundData>();
        to.WriteProperty(kIndexedTable, "table", found.table);
        to.WriteProperty(kIndex, "index", found.index);
        to.WriteProperty(kRows, "rows", found.rows.get());
    };
    function.deserialize = [](duckdb::Deserializer& from, duckdb::TableFunction&) -> DataPtr {
        auto found = duckdb::make_uniq<FoundData>();
        found->table = from.ReadProperty<std::string>(kIndexedTable, "table");
        found->index = from.ReadProperty<std::string>(kIndex, "index");
        found->rows.reset(
            from.ReadProperty<duckdb::unique_ptr<ColumnDataCollection>>(kRows, "rows").release());
        return found;
    };
    return function;
}

}  // namespace

duckdb::unique_ptr<duckdb::LogicalOperator> make_index_scan(
    duckdb::idx_t table_index, std::string table, std::string index,
    duckdb::unique_ptr<ColumnDataCollection> rows) {
    const duckdb::vector<duckdb::LogicalType> types = rows->Types();
    auto found = duckdb::make_uniq<FoundData>();
    found->table = std::move(table);
    found->index = std::move(index);
    found->rows.reset(rows.release());
    duckdb::vector<std::string> names;
    for (std::size_t i = 0; i < types.size(); ++i) names.push_back("c" + std::to_string(i));
    auto get = duckdb::make_uniq<duckdb::LogicalGet>(table_index, index_scan_function(),
                                                     std::move(found), types, std::move(names));
    for (std::size_t i = 0; i < types.size(); ++i) get->AddColumnId(i);
    return get;
}

const ColumnDataCollection* rows_of_index_scan(const duckdb::LogicalGet& scan) {
    if (scan.function.name != kIndexScanName) return nullptr;
    return scan.bind_data->Cast<FoundData>().rows.get();
}

void add_index_scan_function(duckdb::DatabaseInstance& database) {
    add_table_function(database, index_scan_function());
}

}  // namespace dlog::duck
