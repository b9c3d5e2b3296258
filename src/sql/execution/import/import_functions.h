/// The table functions of an import: the source of its INSERT, and its outcome.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <duckdb/common/types/column/column_data_collection.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// The rows of `import_columns()` or `import_rejects()`. They count as statement memory, and spill.
class ImportReport {
  public:
    enum class Kind : std::uint8_t { kColumns, kRejects };

    ImportReport(duckdb::DatabaseInstance& database, Kind kind);

    void add(const std::vector<duckdb::Value>& row);
    /// Moves the other report's rows to the end of this one.
    void add(ImportReport& other) { rows_->Combine(*other.rows_); }
    [[nodiscard]] std::size_t size_bytes() const { return rows_->SizeInBytes(); }
    /// Makes these rows the result of the function, until the session's next import.
    void publish(duckdb::ClientContext& context) const;

  private:
    Kind kind_;
    std::shared_ptr<duckdb::ColumnDataCollection> rows_;
    duckdb::DataChunk row_;
};

/// Makes `imported_rows()` callable in the session for this object's lifetime.
class ImportedRows {
  public:
    static constexpr const char* kFunction = "imported_rows";
    /// Fills the chunk, which stays empty at the end.
    using Read = std::function<void(duckdb::DataChunk&)>;

    /// `open` starts at the first row. It is called again if the statement restarts.
    ImportedRows(duckdb::ClientContext& context, duckdb::vector<duckdb::LogicalType> types,
                 std::function<Read()> open);
    ImportedRows(const ImportedRows&) = delete;
    ImportedRows& operator=(const ImportedRows&) = delete;
    ~ImportedRows();

    /// Returns the statement that inserts the rows. `target` is a table, and any list of columns.
    static std::string insert_text(std::string_view target);

  private:
    duckdb::ClientContext& context_;
};

void add_import_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
