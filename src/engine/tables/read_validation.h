/// A transaction's read set and locks, which COMMIT validates. Locks never block: the transaction
/// that holds one fails with SQLSTATE 40001 if another transaction has written the data since.
#pragma once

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
    /// Whether COMMIT writes a record with this key, in which case the log validates its offset
    /// anyway.
    using IsWritten = std::function<bool(const contract::Topic&, const std::string& key)>;

    void note_read(const contract::TopicPtr& topic);
    void note_key_read(const contract::TopicPtr& topic, const std::string& key);
    void lock_table(const contract::TopicPtr& topic, contract::Step step);
    /// See `kOffsetBits` for the encoding of `places`.
    void lock_rows(const contract::TopicPtr& topic, std::span<const std::int64_t> places,
                   contract::Step step);
    /// Releases the locks taken since `step`. The read set is kept, because the client has seen the
    /// rows.
    void roll_back_to(contract::Step step);

    [[nodiscard]] bool has_reads() const { return !topics_.empty(); }
    [[nodiscard]] bool was_read(const contract::Topic& topic) const;
    /// Returns the topics that no other transaction may have written to since the snapshot.
    [[nodiscard]] std::vector<contract::TopicPtr> unchanged_topics(
        bool is_serializable, const IsWritten& is_written) const;
    /// For a read-write transaction: returns conditional records that rewrite the locked rows
    /// unchanged. The transaction then conflicts with any other that locked or changed one of those
    /// rows. Each list is for one topic.
    [[nodiscard]] std::vector<std::vector<contract::NewRecord>> rewrite_locked_rows(
        contract::Log& log, const IsWritten& is_written) const;
    /// Performs the whole COMMIT of a read-only transaction. `present` is the current log, outside
    /// the transaction.
    void check_reader(contract::StagedLog& log, contract::Log& present, bool is_serializable) const;

  private:
    struct Use {
        contract::TopicPtr topic;
        /// If true, the whole table counts as read. Otherwise only the rows with `keys` were read.
        bool is_read = false;
        std::set<std::string> keys = {};
        std::optional<contract::Step> table_lock = {};
        std::map<std::int64_t, contract::Step> row_locks = {};  ///< keyed by row position
    };

    /// Requires `mutex_`.
    Use& use_of(const contract::TopicPtr& topic);
    /// Skips records that are not in their key's partition (`RowChange::misplaced`), which
    /// statements can only delete.
    static void read_locked_rows(contract::Log& log, const Use& use, std::int32_t partition,
                                 const std::function<void(const contract::Record&)>& each);
    /// Throws SQLSTATE 40001 if another transaction has written a locked row since the snapshot.
    static void check_locked_rows(contract::StagedLog& log, contract::Log& present, const Use& use);

    std::mutex mutex_;
    std::map<std::string, Use> topics_;  ///< keyed by topic id
};

}  // namespace dlog::duck
