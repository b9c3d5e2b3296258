/// A topic as DuckDB's table: which columns it has, and where each comes from.
#pragma once

#include <memory>
#include <vector>

#include "duck/duckdb.h"
#include "contract/log.h"

namespace dlog::duck {

/// Where the values of a column come from. Those from `kField` on are the topic's declared fields.
enum class Source : std::uint32_t {
    kPartition,
    kOffset,
    kTimestamp,
    kKey,
    kValue,
    kHeaders,
    kError,  ///< why a declared column is NULL though the value has such a member
    kRow,    ///< what DuckDB counts rows by
    kRest,   ///< the members of the value that no column declares; of a `KeyedTable` or a file
    kField,
};

constexpr std::size_t field_index(Source source) {
    return static_cast<std::size_t>(source) - static_cast<std::size_t>(Source::kField);
}
constexpr Source source_of_field(std::size_t index) {
    return static_cast<Source>(static_cast<std::size_t>(Source::kField) + index);
}

/// Which columns are a table's own, so that SELECT * shows them. The others can be named all the
/// same, but only an own column can be written.
enum class Columns : std::uint8_t {
    kDeclared,  ///< the declared fields; if there are none, `partition`, `offset` and so on
    kAll,       ///< `_partition`, `_offset` and so on, then the declared fields: what INSERT needs
};

class LogTable : public duckdb::TableCatalogEntry {
  public:
    /// A `KeyedTable` if the topic has a PRIMARY KEY and only declared columns are wanted.
    static std::unique_ptr<LogTable> make(duckdb::ClientContext& context, duckdb::Catalog& catalog,
                                          duckdb::SchemaCatalogEntry& schema,
                                          contract::TopicPtr topic, Columns columns);
    LogTable(duckdb::Catalog& catalog, duckdb::SchemaCatalogEntry& schema,
             duckdb::CreateTableInfo& info, contract::TopicPtr topic, std::vector<Source> sources);

    const contract::TopicPtr& topic() const { return topic_; }
    /// The sources of the table's own columns, in their order.
    const std::vector<Source>& sources() const { return sources_; }
    /// Also for columns that are not its own.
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
    duckdb::TableStorageInfo GetStorageInfo(duckdb::ClientContext& /*context*/) override {
        return {};
    }

  private:
    contract::TopicPtr topic_;
    std::vector<Source> sources_;
    bool has_plain_names_ = false;
};

/// Throws 42704 if the setting `schema` has an invalid type.
void check_column_types(duckdb::ClientContext& context, const contract::Topic& topic);
/// Returns text for an invalid type, so that one topic cannot break listings of all tables.
duckdb::LogicalType type_of(duckdb::ClientContext& context, const contract::Field& field);

/// The number by which DuckDB knows a column that is not a table's own; `source` turns it back.
duckdb::column_t hidden_column(Source source);

}  // namespace dlog::duck
