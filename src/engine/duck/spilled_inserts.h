/// The new rows of bulk loads into keyed tables, which need not fit in memory until COMMIT.
///
/// 1. A load into a table that the transaction has not otherwise written adds its rows here instead
///    of to the write set. It ends with a search for duplicate keys.
/// 2. Any other use of the table's write set first moves the rows into it (`restore`).
/// 3. COMMIT writes the remaining rows in the same way as those of a write set (`take`).
///
/// No row reaches the log before COMMIT, so a load is as atomic as any other write.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/held_records.h"
#include "contract/log.h"
#include "duck/duckdb.h"
#include "duck/spill_stream.h"

namespace dlog::duck {

/// A list of records, each with a key and a value. Its functions may throw.
class SpilledRows {
  public:
    explicit SpilledRows(duckdb::ClientContext& context) : stream_(context) {}

    [[nodiscard]] std::size_t bytes() const { return stream_.size(); }
    void add(std::string_view key, std::string_view value);
    /// Reads the record at a byte position, and returns the next one's. The first is at 0, and the
    /// end at `bytes()`. `value` may be null.
    [[nodiscard]] std::size_t read(std::size_t position, std::string& key, std::string* value);
    void unpin() { stream_.unpin(); }

  private:
    SpillStream stream_;
};

/// Belongs to a transaction. Not thread-safe; its functions may throw.
class SpilledInserts {
  public:
    using Restore = std::function<void(contract::Step step, std::string key, std::string value)>;

    /// The memory of a row in a write set, without its key and value.
    static constexpr std::size_t kRowBytes = 200;
    /// A load is a statement whose rows take at least this much memory.
    [[nodiscard]] static std::size_t load_bytes_min(duckdb::ClientContext& context);

    /// Whether the table has rows here, and none of them has been restored.
    [[nodiscard]] bool has(const contract::Topic& topic) const;
    [[nodiscard]] bool is_empty() const { return tables_.empty(); }

    /// While this is set, several INSERTs make up one load, as for COPY.
    bool is_partial = false;

    void add(duckdb::ClientContext& context, const contract::TopicPtr& topic, contract::Step step,
             SpilledRows rows);
    /// Returns the tables that have rows of an unfinished load.
    [[nodiscard]] std::vector<contract::TopicPtr> unchecked_tables() const;
    /// Returns the approximate memory that those rows would take in a write set.
    [[nodiscard]] std::size_t unchecked_bytes(const contract::Topic& topic) const;
    /// Returns a key that two rows of the table have. If there is none, the load is finished.
    [[nodiscard]] std::optional<std::string> check(duckdb::ClientContext& context,
                                                   const contract::Topic& topic);

    /// Removes the table's rows, in order. They may include duplicates of an unfinished load.
    void restore(const contract::Topic& topic, const Restore& use);
    /// Removes and returns some rows of one table, or none at the end. All loads must be finished.
    [[nodiscard]] std::vector<contract::NewRecord> take();

    /// Like the functions of `StagedLog`.
    void roll_back_to(contract::Step step);
    void release_savepoints();

  private:
    /// The rows of one INSERT.
    struct Segment {
        SpilledRows rows;
        contract::Step step = 0;
        std::size_t row_count = 0;
        bool is_checked = false;
        /// The position of the first row that has not been removed.
        std::size_t next = 0;
    };
    struct Table {
        contract::TopicPtr topic;
        /// The hash of each row's key, so that `check` need not read the rows several times.
        SpillStream hashes;
        /// Never empty.
        std::deque<Segment> segments = {};
        bool is_whole = true;
    };
    using Tables = std::map<std::string, Table>;

    /// Removes rows while `wants_more` returns true. Erases the table after its last row.
    void remove(Tables::iterator table, const Restore& use,
                const std::function<bool()>& wants_more);
    /// Returns a duplicate among the keys with this hash.
    [[nodiscard]] static std::optional<std::string> find_duplicate(Table& table, std::size_t hash);

    Tables tables_;  ///< by topic id
};

}  // namespace dlog::duck
