/// Encodes a statement's rows as log records. It works column by column, because a `duckdb::Value`
/// for each cell would dominate the cost.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "duck/types/json_column.h"
#include "schema/value_rules.h"
#include "tables/table.h"

namespace dlog::duck {

/// Returns {"a":1,"b":2} for {"a":1} and {"b":2}. An empty string counts as an empty object.
std::string join_objects(std::string first, std::string_view second);
/// Returns the object without this member, or an empty string if no other member remains.
std::string without_member(std::string_view object, std::string_view name);

/// `headers` is a MAP that is not NULL.
void add_headers(contract::NewRecord& record, const duckdb::Value& headers);

/// Throws SQLSTATE 23502 (not_null_violation) for the table column at this position.
[[noreturn]] void reject_null_in(const LogTable& table, std::size_t column);

/// Writes the declared columns of a chunk of rows as JSON objects. A document is written unchanged.
class JsonRows {
  public:
    explicit JsonRows(const LogTable& table);

    /// `rows` has the table's own columns in order, and must stay valid until all rows are written.
    void read(duckdb::ClientContext& context, duckdb::DataChunk& rows);
    /// Throws SQLSTATE 23502 if the row has a NULL in a NOT NULL column.
    void check(duckdb::idx_t row) const;
    /// Appends an object such as {"user_id":7}, or nothing if all columns are NULL.
    void write(duckdb::idx_t row, std::string& to) const;

  private:
    struct Column {
        std::size_t index = 0;  ///< the position in the chunk
        bool is_required = false;
        bool is_virtual = false;
        JsonColumn cells;
    };

    void write_document(duckdb::idx_t row, std::string& to) const;

    const LogTable& table_;
    bool is_document_;
    std::vector<Column> columns_;
};

/// The leader does not validate SQL's writes to a table. This checks the records whose key or value
/// is not built from the table's columns.
class RawRecordCheck {
  public:
    explicit RawRecordCheck(contract::TopicPtr topic) : topic_(std::move(topic)) {}

    /// Each throws 23514 (check_violation).
    void check_key(std::string_view key) const;
    void check_value(std::string_view value);

  private:
    contract::TopicPtr topic_;
    std::optional<schema::ValueRules> rules_;  ///< built at the first value
};

/// Converts rows to records, one chunk at a time.
class RowRecords {
  public:
    explicit RowRecords(const LogTable& table);

    void read(duckdb::ClientContext& context, duckdb::DataChunk& rows);
    /// Makes the record for one row of the chunk that was read last.
    contract::NewRecord record(duckdb::idx_t row);

  private:
    /// A system column such as `_key`, as opposed to a declared column.
    struct Column {
        std::size_t index = 0;
        Source source = Source::kValue;
        duckdb::UnifiedVectorFormat cells;
    };
    void set(contract::NewRecord& record, const Column& column, duckdb::idx_t row) const;

    const LogTable& table_;
    JsonRows json_;
    RawRecordCheck raw_;
    std::vector<Column> columns_;
    duckdb::DataChunk* rows_ = nullptr;
    std::string buffer_;
};

}  // namespace dlog::duck
