/// Converts between the records of a keyed table and its rows: records to columns, and rows to
/// record keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "duck/types/json_document.h"
#include "duck/types/json_fields.h"
#include "tables/keyed_table.h"
#include "translate/generation/generation.h"

namespace dlog::duck {

/// The system columns that follow the table's own: key, rest, error, moment (the record's
/// timestamp), pos (its offset), part (its partition) and gone (whether it is a tombstone).
enum class RowPart : std::uint8_t { kKey, kRest, kError, kTimestamp, kOffset, kPartition, kGone };

/// Everything that determines how a record is decoded into a row. Unlike a table, it outlives
/// transactions.
struct RowShape {
    explicit RowShape(const KeyedTable& table, std::optional<std::int32_t> of_partition = {});

    /// The definitions of the table's own columns.
    std::vector<contract::Field> fields;
    /// The result of `KeyedRows::types`.
    duckdb::vector<duckdb::LogicalType> types;
    /// Determines each key's partition.
    contract::TopicPtr topic;
    /// The partition that the records are in. If unset, each is assumed to be in its key's
    /// partition.
    std::optional<std::int32_t> partition;
    bool is_document = false;
    bool is_facts = false;
    bool is_graph = false;
    /// DuckDB parses times inside lists and structs in the session's time zone.
    bool depends_on_zone = false;
};

/// Returns a canonical key in the table's `key.format`. Returns nothing if the table has none, or
/// if that cannot express the key. Throws 55000 if the key's schema is not registered.
[[nodiscard]] std::optional<std::string> formatted_key(const contract::Topic& topic,
                                                       std::string_view key);
/// Returns the partition that a record with this key belongs in.
[[nodiscard]] std::int32_t home_of(const contract::Topic& topic, std::string_view key);
/// Returns an id for a row that SQL inserts into a table with row ids (base/row_id.h). The ids of a
/// partition sort roughly in insertion order.
[[nodiscard]] std::string new_row_id(const contract::Topic& topic,
                                     std::optional<std::int32_t> partition = {});
/// Returns `partition` if a record with this key belongs in another partition, and otherwise
/// nothing. See `RowChange::misplaced`.
[[nodiscard]] std::optional<std::int32_t> misplaced_in(const contract::Topic& topic,
                                                       std::int32_t partition,
                                                       std::string_view key);

/// Returns the substitute text in the `key` column for a key that is not UTF-8 or is too long.
[[nodiscard]] std::optional<std::string> escaped_key(std::string_view key);

/// Decodes records into a chunk of rows: the table's own columns, then those of `RowPart`. Key
/// columns come from the record's key, and the others from its value. The key columns are NULL if
/// the key is not in the canonical form that `RowKeys` writes, or belongs in another partition, so
/// no two rows share a primary key. Not thread-safe.
class KeyedRows {
  public:
    /// `capacity` is the maximum number of rows in the chunk.
    KeyedRows(duckdb::ClientContext& context, const RowShape& shape,
              std::size_t capacity = STANDARD_VECTOR_SIZE);
    KeyedRows(duckdb::ClientContext& context, const KeyedTable& table,
              std::size_t capacity = STANDARD_VECTOR_SIZE)
        : KeyedRows(context, RowShape(table), capacity) {}

    static duckdb::vector<duckdb::LogicalType> types(const KeyedTable& table);
    /// The table's own columns are c0, c1 and so on.
    static duckdb::vector<std::string> names(const KeyedTable& table);

    /// For `misplaced`, see `RowChange`. It is needed only if the shape has no partition.
    void add(const contract::Record& record, std::optional<std::int32_t> misplaced = {});
    bool is_full() const { return chunk_.size() == chunk_.GetCapacity(); }
    /// The reason why the last added row has NULL in a column for which its record has data. Empty
    /// if there was no error.
    const std::string& error() const { return error_; }
    /// Computes the generated columns of the rows added since the last call. `error` ignores them.
    duckdb::DataChunk& chunk();
    void clear();

  private:
    /// In a document table, the one non-key column holds the whole value.
    void read_document(std::string_view value, std::size_t row);
    /// Returns the record's partition.
    std::int32_t read_key(std::string_view key, std::optional<std::int32_t> found_in,
                          std::size_t row);
    /// Fills the key columns. Returns the reason if the key does not match them, or else an empty
    /// string.
    std::string fill_key(std::string_view key, std::size_t row);
    std::string fill_list(std::string_view key, std::size_t row);
    /// Returns false if the text is not a valid value for the column.
    bool store_part(const JsonFields::Target& part, std::string_view text, std::size_t row);

    std::size_t own_count_;
    bool is_document_;
    contract::TopicPtr topic_;
    std::optional<std::int32_t> partition_;
    std::vector<JsonFields::Target> fields_;
    std::vector<JsonFields::Target> key_;
    /// By position in `Topic::fields`. Both are empty if the table has no generated column.
    std::vector<GenerationPtr> generations_;
    std::vector<duckdb::Vector*> vectors_;
    std::vector<duckdb::sel_t> ungenerated_;  ///< the rows whose generated columns are still NULL
    JsonFields json_;
    JsonReader reader_;
    JsonReader list_reader_;  ///< for composite keys, whose parts may themselves be JSON
    duckdb::DataChunk chunk_;
    std::string error_;
    std::string rest_;
    std::string event_;  ///< the row and the error of a change event
    std::string list_;   ///< the key as `RowKeys` writes it
};

/// Encodes record keys from rows of the table's own columns: plain text for one key column, or a
/// JSON array for several.
class RowKeys {
  public:
    explicit RowKeys(const KeyedTable& table);

    /// A row's entry is unset if any of its key columns is NULL.
    std::vector<std::optional<std::string>> read(duckdb::DataChunk& rows) const;
    /// Throws SQLSTATE 23502 for a row with a NULL key column.
    [[noreturn]] void reject_null(const duckdb::DataChunk& rows, duckdb::idx_t row) const;
    /// Applies `expect_canonical_key` to a row that gets a new key.
    void check_new(const duckdb::DataChunk& rows, duckdb::idx_t row) const;

  private:
    const KeyedTable& table_;
    std::vector<std::size_t> columns_;
    std::vector<std::size_t> checked_columns_;
};

}  // namespace dlog::duck
