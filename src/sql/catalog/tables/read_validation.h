/// A transaction's read set and locks, which COMMIT validates. Kafka producers ignore locks, and a
/// leader change loses them, so COMMIT fails with SQLSTATE 40001 if locked data has changed.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "contract/staged_log.h"

namespace dlog::duck {

/// A row's position is its record's offset, combined with the partition shifted left by this many
/// bits.
inline constexpr int kOffsetBits = 56;

/// Any thread of a running statement may call the `note_` and `lock_` functions. The other
/// functions run between statements, and may throw.
class ReadValidation {
  public:
    /// Returns the expected offset of the record with this key that COMMIT writes, if there is one.
    /// The log validates that offset anyway.
    using WrittenOver =
        std::function<std::optional<std::int64_t>(const contract::Topic&, const std::string& key)>;

    void note_read(const contract::TopicPtr& topic);
    void note_key_read(const contract::TopicPtr& topic, const std::string& key);
    /// Call it when a lock is granted. Later reads may rely on it.
    void note_lock() { has_lock_ = true; }
    /// `table` has the stable ends at the time of the lock.
    void lock_table(contract::TopicEnds table, contract::Step step);
    /// See `kOffsetBits` for the encoding of `places`. `cuts` is the statement's snapshot.
    void lock_rows(const contract::TopicPtr& topic, std::span<const std::int64_t> places,
                   const std::vector<contract::OffsetRange>& cuts, contract::Step step,
                   bool is_shared);
    /// Makes COMMIT treat shared locks as exclusive ones.
    void upgrade_shared_locks();
    /// Releases the locks taken since `step`. The read set is kept, because the client has seen the
    /// rows.
    void roll_back_to(contract::Step step);

    [[nodiscard]] bool has_reads() const { return !topics_.empty(); }
    [[nodiscard]] bool was_read(const contract::Topic& topic) const;
    /// Returns the topics with reads that no written record validates.
    [[nodiscard]] std::vector<contract::TopicPtr> read_topics(
        const WrittenOver& written_over) const;
    /// True if one of `read_topics` was read after `note_lock`.
    [[nodiscard]] bool has_locked_reads(const WrittenOver& written_over) const;
    [[nodiscard]] bool has_shared_locks() const;
    [[nodiscard]] std::vector<contract::TopicEnds> locked_tables() const;
    /// For a read-write transaction: returns conditional records that rewrite the exclusively
    /// locked rows unchanged. The transaction then conflicts with any other that locked or changed
    /// one of those rows. Each list is for one topic.
    [[nodiscard]] std::vector<std::vector<contract::NewRecord>> rewrite_locked_rows(
        contract::StagedLog& log, const WrittenOver& written_over) const;
    /// Throws if a row with a shared lock has changed. A rewrite would fail the lock's other
    /// holders.
    void check_shared_rows(contract::StagedLog& log, contract::Log& present) const;
    /// Performs the whole COMMIT of a read-only transaction. `present` is the current log, outside
    /// the transaction. Reads need no validation, because commit timestamps are a serial order.
    void check_reader(contract::StagedLog& log, contract::Log& present) const;

  private:
    struct RowLock {
        contract::Step step = 0;
        std::optional<contract::Step> exclusive_step = {};

        bool is_shared() const { return !exclusive_step; }
    };
    struct Use {
        contract::TopicPtr topic;
        /// If true, the whole table counts as read. Otherwise only the rows with `keys` were read.
        bool is_read = false;
        std::set<std::string> keys = {};
        bool is_read_under_lock = false;
        std::optional<contract::Step> table_lock = {};
        std::vector<std::int64_t> locked_ends = {};
        std::map<std::int64_t, RowLock> row_locks = {};  ///< keyed by row position
        /// The snapshot of the last row lock, which shows the records of all locked rows.
        std::vector<contract::OffsetRange> locked_cuts = {};
    };

    /// Requires `mutex_`.
    Use& use_of(const contract::TopicPtr& topic);
    /// Reads the rows with shared locks, or those with exclusive ones. Skips records that are not
    /// in their key's partition (`RowChange::misplaced`), which statements can only delete.
    static void read_locked_rows(contract::Log& log, const Use& use, std::int32_t partition,
                                 bool is_shared,
                                 const std::function<void(const contract::Record&)>& each);
    /// Throws SQLSTATE 40001 if another transaction has written such a row since it was read.
    void check_locked_rows(contract::StagedLog& log, contract::Log& present, bool is_shared) const;

    std::atomic<bool> has_lock_ = false;
    std::mutex mutex_;
    std::map<std::string, Use> topics_;  ///< keyed by topic id
};

}  // namespace dlog::duck
