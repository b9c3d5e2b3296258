/// A keyed table: a topic whose schema has a PRIMARY KEY, as a DuckDB table. The latest record of
/// each key is a row, which can be updated and deleted.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "duck/duckdb.h"
#include "tables/scan_plan.h"
#include "tables/table.h"

namespace dlog::duck {

class KeyedTable : public LogTable {
  public:
    using LogTable::LogTable;

    /// The number of row id columns by which UPDATE and DELETE identify a row. They are, in order:
    /// the record's offset, its key, the undeclared members of its value, its partition, its
    /// timestamp, and its `_error`.
    static constexpr std::size_t kRowIds = 6;

    static constexpr const char* kAssignedAlias = "dlog_assigned";

    duckdb::virtual_column_map_t GetVirtualColumns() const override;
    duckdb::vector<duckdb::column_t> GetRowIdColumns() const override;
    /// Returns a placeholder scan, which the hook of `register_keyed_tables` replaces after
    /// binding.
    duckdb::TableFunction GetScanFunction(
        duckdb::ClientContext& context,
        duckdb::unique_ptr<duckdb::FunctionData>& bind_data) override;
    duckdb::TableFunction GetScanFunction(duckdb::ClientContext& context,
                                          duckdb::unique_ptr<duckdb::FunctionData>& bind_data,
                                          const duckdb::EntryLookupInfo& lookup) override;
    /// An UPDATE needs all columns: a record holds the whole row. The expressions of those that it
    /// assigns get the alias `kAssignedAlias`.
    void BindUpdateConstraints(duckdb::Binder& binder, duckdb::LogicalGet& get,
                               duckdb::LogicalProjection& projection, duckdb::LogicalUpdate& update,
                               duckdb::ClientContext& context) override;

    /// The positions of the primary key columns among the table's own columns.
    std::vector<std::size_t> key_columns() const;
};

bool is_keyed(const duckdb::TableCatalogEntry& table);

std::unique_ptr<LogTable> make_keyed_table(duckdb::Catalog& catalog,
                                           duckdb::SchemaCatalogEntry& schema,
                                           duckdb::CreateTableInfo& info, contract::TopicPtr topic,
                                           std::vector<Source> sources);

/// The name of the placeholder scan in plans.
constexpr const char* kKeyedScanName = "dlog_keyed_scan";

struct KeyedScanData : duckdb::TableFunctionData {
    explicit KeyedScanData(KeyedTable& from) : table(from) {}

    KeyedTable& table;
    std::optional<PointInTime> at;

    duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<KeyedScanData>(*this);
    }
    bool Equals(const duckdb::FunctionData& other) const override {
        const auto& scan = other.Cast<KeyedScanData>();
        return table.topic()->id == scan.table.topic()->id && at == scan.at;
    }
};

}  // namespace dlog::duck
