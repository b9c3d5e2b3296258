/// The new rows of bulk loads into keyed tables, which need not fit in memory until COMMIT.
///
/// 1. A load into a table that the transaction has not otherwise written adds its rows here instead
///    of to the write set. It ends with a search for duplicate keys.
/// 2. A query reads the rows where they are if there are many (`scan`).
/// 3. Any other use of the table's write set first moves the rows into it (`restore`). They then
///    count against DuckDB's memory limit, and the statement fails if they do not fit.
/// 4. COMMIT writes the remaining rows in the same way as those of a write set (`take`).
///
/// No row reaches the log before COMMIT, so a load is as atomic as any other write.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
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
    /// The memory of a row in a write set, without its key and value.
    static constexpr std::size_t kRowBytes = 200;

    explicit SpilledRows(duckdb::ClientContext& context) : stream_(context) {}

    [[nodiscard]] std::size_t count() const { return count_; }
    [[nodiscard]] std::size_t bytes() const { return stream_.size(); }
    /// Returns the approximate memory that the rows would take in a write set.
    [[nodiscard]] std::size_t restored_bytes() const { return bytes() + count_ * kRowBytes; }
    void add(std::string_view key, std::string_view value);
    /// Reads the record at a byte position, and returns the next one's. The first is at 0, and the
    /// end at `bytes()`. `value` may be null.
    [[nodiscard]] std::size_t read(std::size_t position, std::string& key, std::string* value);
    void unpin() { stream_.unpin(); }

  private:
    SpillStream stream_;
    std::size_t count_ = 0;
};

/// The memory that the rows of loads take in a transaction's write sets. It is reserved from
/// DuckDB, whose database must outlive this object. Not thread-safe.
class LoadMemory {
  public:
    using BytesByStep = std::map<contract::Step, std::size_t>;

    LoadMemory() = default;
    LoadMemory(const LoadMemory&) = delete;
    LoadMemory& operator=(const LoadMemory&) = delete;
    ~LoadMemory() { roll_back_to(0); }

    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    /// Throws 53200 if the loads of all transactions would leave too little for other statements.
    void add(duckdb::ClientContext& context, const contract::Topic& topic,
             const BytesByStep& added);
    void roll_back_to(contract::Step step);
    void release_savepoints();

  private:
    duckdb::BufferManager* buffers_ = nullptr;
    BytesByStep bytes_by_step_;
    std::size_t bytes_ = 0;
    std::size_t reserved_bytes_ = 0;
};

/// Belongs to a transaction; its functions may throw. The threads of one statement may call `add`,
/// `reserve`, `restore`, `has`, `prefers_scan` and `scan` concurrently.
class SpilledInserts {
  public:
    using Restore = std::function<void(contract::Step step, std::string key, std::string value)>;

    /// Reads a table's rows in order, even if they are restored meanwhile.
    class Scan {
      public:
        /// Returns false at the end.
        [[nodiscard]] bool next(std::string& key, std::string& value);

      private:
        friend class SpilledInserts;
        std::mutex* mutex_ = nullptr;
        std::deque<std::shared_ptr<SpilledRows>> segments_;
        std::size_t position_ = 0;
    };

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

    /// Whether a query should use `scan`, because restoring the rows would take much memory.
    [[nodiscard]] bool prefers_scan(const contract::Topic& topic) const;
    /// Returns nothing unless these are all of the table's changes, and its loads are finished.
    [[nodiscard]] std::optional<Scan> scan(const contract::Topic& topic);

    /// Counts the memory of a load whose rows go directly to the write set.
    void reserve(duckdb::ClientContext& context, const contract::Topic& topic, contract::Step step,
                 const SpilledRows& rows);
    /// Removes the table's rows, in order. They may include duplicates of an unfinished load. If
    /// the statement is cancelled, the next call continues with the remaining rows.
    void restore(const contract::Topic& topic, const Restore& use);
    /// Removes and returns some rows of one table, or none at the end. All loads must be finished.
    [[nodiscard]] std::vector<contract::NewRecord> take();

    /// Like the functions of `StagedLog`.
    void roll_back_to(contract::Step step);
    void release_savepoints();

  private:
    /// The rows of one INSERT.
    struct Segment {
        std::shared_ptr<SpilledRows> rows;
        contract::Step step = 0;
        bool is_checked = false;
        /// Whether `memory_` includes the rows.
        bool is_counted = false;
        /// The position of the first row that has not been removed.
        std::size_t next = 0;
    };
    struct Table {
        contract::TopicPtr topic;
        /// The transaction's own.
        duckdb::ClientContext* context = nullptr;
        /// The hash of each row's key, so that `check` need not read the rows several times.
        SpillStream hashes;
        /// Never empty.
        std::deque<Segment> segments = {};
        bool is_whole = true;

        [[nodiscard]] bool can_scan() const { return is_whole && segments.back().is_checked; }
    };
    using Tables = std::map<std::string, Table>;

    /// Removes rows while `wants_more` returns true. Erases the table after its last row.
    void remove(Tables::iterator table, const Restore& use,
                const std::function<bool()>& wants_more);
    /// Returns a duplicate among the keys with this hash.
    [[nodiscard]] static std::optional<std::string> find_duplicate(Table& table, std::size_t hash);

    mutable std::mutex mutex_;
    Tables tables_;  ///< by topic id
    LoadMemory memory_;
};

}  // namespace dlog::duck
