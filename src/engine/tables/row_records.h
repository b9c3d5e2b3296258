/// Rows of a statement as records for the log: column by column, since a `duckdb::Value` for each
/// cell costs more than all the rest.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "types/json_column.h"
#include "tables/table.h"
#include "contract/log.h"

namespace dlog::duck {

/// Returns {"a":1,"b":2} for {"a":1} and {"b":2}. An empty text is an object without members.
std::string join_objects(std::string first, std::string_view second);
/// Returns the object without this member, or an empty text if no other remains.
std::string without_member(std::string_view object, std::string_view name);

/// `headers` is a MAP that is not NULL.
void add_headers(contract::NewRecord& record, const duckdb::Value& headers);

/// Raises 23502 for the column at this position among the table's own.
[[noreturn]] void refuse_null_in(const LogTable& table, std::size_t column);

/// Writes the declared columns of a chunk of rows as JSON objects, or a document as it is.
class JsonRows {
  public:
    explicit JsonRows(const LogTable& table);

    /// `rows` has the table's own columns in their order, and lives until all rows are written.
    void read(duckdb::ClientContext& context, duckdb::DataChunk& rows);
    /// Raises 23502 if the row has a NULL in a column that is NOT NULL.
    void check(duckdb::idx_t row) const;
    /// Appends {"user_id":7,...}; nothing if all columns are NULL.
    void write(duckdb::idx_t row, std::string& to) const;

  private:
    struct Column {
        std::size_t index = 0;  ///< in the chunk
        bool is_required = false;
        JsonColumn cells;
    };

    void write_document(duckdb::idx_t row, std::string& to) const;

    const LogTable& table_;
    bool is_document_;
    std::vector<Column> columns_;
};

/// Makes the records of chunk after chunk.
class RowRecords {
  public:
    explicit RowRecords(const LogTable& table);

    void read(duckdb::ClientContext& context, duckdb::DataChunk& rows);
    /// Makes the record for one row of the chunk that was read last.
    contract::NewRecord record(duckdb::idx_t row);

  private:
    /// A column of the table that is none of the topic's own.
    struct Column {
        std::size_t index = 0;
        Source source = Source::kValue;
        duckdb::UnifiedVectorFormat cells;
    };
    void set(contract::NewRecord& record, const Column& column, duckdb::idx_t row) const;

    const LogTable& table_;
    JsonRows json_;
    std::vector<Column> columns_;
    duckdb::DataChunk* rows_ = nullptr;
    std::string buffer_;
};

}  // namespace dlog::duck
