/// Between the records of keyed tables and their rows: which columns a record makes, and which key
/// a row has.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "types/json_document.h"
#include "types/json_fields.h"
#include "tables/keyed_table.h"
#include "contract/log.h"

namespace dlog::duck {

/// The columns behind the table's own: key, rest, error, moment (when the record was written), pos
/// (its offset), part (its partition) and gone.
enum class RowPart : std::uint8_t { kKey, kRest, kError, kTimestamp, kOffset, kPartition, kGone };

/// All that decides which row a record makes. Unlike a table, it outlives transactions.
struct RowShape {
    explicit RowShape(const KeyedTable& table, std::optional<std::int32_t> of_partition = {});

    /// Of the table's own columns.
    std::vector<contract::Field> fields;
    /// As `KeyedRows::types`.
    duckdb::vector<duckdb::LogicalType> types;
    std::int32_t partition_count = 1;
    /// The partition that the records lie in. Without one, each lies in that of its key.
    std::optional<std::int32_t> partition;
    bool is_document = false;
    bool is_facts = false;
    bool is_graph = false;
    /// DuckDB reads the times within lists and structs, and takes the session's zone for them.
    bool depends_on_zone = false;
};

/// Returns the partition that a record with this key belongs in.
[[nodiscard]] std::int32_t home_of(std::string_view key, std::int32_t partition_count);
/// Returns `partition` if the key belongs in another one, as `RowChange::stray` has it.
[[nodiscard]] std::optional<std::int32_t> stray_in(const contract::Topic& topic,
                                                   std::int32_t partition, std::string_view key);

/// Returns the text that the column `key` has for a key that is no UTF-8, or far too long.
[[nodiscard]] std::optional<std::string> stand_in_for(std::string_view key);

/// Collects a chunk of rows: the table's own columns, then those of `RowPart`. The key's columns
/// come from the record's key, the others from its value. A key that is not the text which
/// `RowKeys` writes for these columns leaves them NULL, and so does a key that belongs in another
/// partition: no two rows share a key. For one thread.
class KeyedRows {
  public:
    /// It has room for so many rows.
    KeyedRows(duckdb::ClientContext& context, const RowShape& shape,
              std::size_t capacity = STANDARD_VECTOR_SIZE);
    KeyedRows(duckdb::ClientContext& context, const KeyedTable& table,
              std::size_t capacity = STANDARD_VECTOR_SIZE)
        : KeyedRows(context, RowShape(table), capacity) {}

    static duckdb::vector<duckdb::LogicalType> types(const KeyedTable& table);
    /// The table's own columns are c0, c1 and so on.
    static duckdb::vector<std::string> names(const KeyedTable& table);

    /// `stray` is as in `RowChange`, for a shape without a partition.
    void add(const contract::Record& record, std::optional<std::int32_t> stray = {});
    bool is_full() const { return chunk_.size() == chunk_.GetCapacity(); }
    /// Why columns of the row that was added last are NULL though its record has something for
    /// them; empty if none is.
    const std::string& error() const { return error_; }
    duckdb::DataChunk& chunk() { return chunk_; }
    void clear();

  private:
    /// The column beside the key is the whole value.
    void read_document(std::string_view value, std::size_t row);
    /// Returns the record's partition.
    std::int32_t read_key(std::string_view key, std::optional<std::int32_t> found_in,
                          std::size_t row);
    /// Why the key does not fit its columns, which it fills; empty if it does.
    std::string fill_key(std::string_view key, std::size_t row);
    std::string fill_list(std::string_view key, std::size_t row);
    /// False if the text is no value of the column.
    bool store_part(const JsonFields::Target& part, std::string_view text, std::size_t row);

    std::size_t own_count_;
    bool is_document_;
    std::int32_t partition_count_;
    std::optional<std::int32_t> partition_;
    std::vector<JsonFields::Target> fields_;
    std::vector<JsonFields::Target> key_;
    JsonFields json_;
    JsonReader reader_;
    JsonReader list_reader_;  ///< of keys, whose parts may be JSON by themselves
    duckdb::DataChunk chunk_;
    std::string error_;
    std::string rest_;
    std::string list_;  ///< the key as `RowKeys` writes it
};

/// The keys of records for rows of the table's own columns: a text, or a JSON array of several.
class RowKeys {
  public:
    explicit RowKeys(const KeyedTable& table);

    /// Has no value for a row if a part of its key is NULL.
    std::vector<std::optional<std::string>> read(duckdb::DataChunk& rows) const;
    /// Raises 23502 for such a row.
    [[noreturn]] void refuse_null(const duckdb::DataChunk& rows, duckdb::idx_t row) const;
    /// Applies `expect_canonical_key` to a row that gets a new key.
    void check_new(const duckdb::DataChunk& rows, duckdb::idx_t row) const;
    /// "id", or "a, b".
    const std::string& names() const { return names_; }

  private:
    const KeyedTable& table_;
    std::vector<std::size_t> columns_;
    std::vector<std::size_t> jsonb_columns_;
    std::string names_;
};

}  // namespace dlog::duck
