/// A topic as a DuckDB table: its columns, and the source of each.
#pragma once

#include <memory>
#include <vector>

#include "contract/log.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// The source of a column's values. Values from `kField` upward are the topic's declared columns.
enum class Source : std::uint32_t {
    kPartition,
    kOffset,
    kTimestamp,
    kKey,
    kValue,
    kHeaders,
    kError,  ///< why a declared column is NULL although the value has that member
    kRow,    ///< DuckDB's row id, or the placeholder column for count(*)
    kRest,   ///< the value's undeclared members; only in a `KeyedTable` or a column file
    kField,
};

constexpr std::size_t field_index(Source source) {
    return static_cast<std::size_t>(source) - static_cast<std::size_t>(Source::kField);
}
constexpr Source source_of_field(std::size_t index) {
    return static_cast<Source>(static_cast<std::size_t>(Source::kField) + index);
}

/// Selects the table's own columns, which SELECT * returns. The other columns are virtual: they can
/// be read by name, but not written.
enum class Columns : std::uint8_t {
    kDeclared,  ///< the declared fields; if there are none, `partition`, `offset` and so on
    kAll,       ///< `_partition`, `_offset` and so on, then the declared fields; used by INSERT
};

class LogTable : public duckdb::TableCatalogEntry {
  public:
    /// Returns a `KeyedTable` if the topic has a PRIMARY KEY and `columns` is `kDeclared`.
    static std::unique_ptr<LogTable> make(duckdb::ClientContext& context, duckdb::Catalog& catalog,
                                          duckdb::SchemaCatalogEntry& schema,
                                          contract::TopicPtr topic, Columns columns);
    LogTable(duckdb::Catalog& catalog, duckdb::SchemaCatalogEntry& schema,
             duckdb::CreateTableInfo& info, contract::TopicPtr topic, std::vector<Source> sources);

    const contract::TopicPtr& topic() const { return topic_; }
    /// The sources of the table's own columns, in their order.
    const std::vector<Source>& sources() const { return sources_; }
    /// Returns the source of any column, including a virtual one.
    Source source(duckdb::column_t column) const;

    duckdb::virtual_column_map_t GetVirtualColumns() const override;
    duckdb::TableFunction GetScanFunction(
        duckdb::ClientContext& context,
        duckdb::unique_ptr<duckdb::FunctionData>& bind_data) override;
    duckdb::TableFunction GetScanFunction(duckdb::ClientContext& context,
                                          duckdb::unique_ptr<duckdb::FunctionData>& bind_data,
                                          const duckdb::EntryLookupInfo& lookup) override;
    duckdb::unique_ptr<duckdb::BaseStatistics> GetStatistics(duckdb::ClientContext& /*context*/,
                                                             duckdb::column_t /*id*/) override {
        return nullptr;
    }
    /// Reports the primary key and the unique constraints, for ON CONFLICT.
    duckdb::TableStorageInfo GetStorageInfo(duckdb::ClientContext& context) override;

  private:
    contract::TopicPtr topic_;
    std::vector<Source> sources_;
    bool has_plain_names_ = false;
};

/// Throws SQLSTATE 42704 if the topic's `schema` setting has an invalid type.
void check_column_types(duckdb::ClientContext& context, const contract::Topic& topic);
/// Returns VARCHAR for an invalid type, so that one topic cannot break listings of all tables.
duckdb::LogicalType type_of(duckdb::ClientContext& context, const contract::Field& field);

/// Returns DuckDB's column id for a virtual column. `LogTable::source` is the inverse.
duckdb::column_t hidden_column(Source source);

}  // namespace dlog::duck
