/// What a transaction has read or locked, and what its COMMIT has to check of that. No lock makes
/// anybody wait: the transaction that holds one fails (40001) if others have come in between.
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

/// A row's place is the offset of its record, with the partition above so many bits.
inline constexpr int kOffsetBits = 56;

/// Any thread of a running statement may note and lock. The other functions run between statements,
/// and throw.
class ReadChecks {
  public:
    /// Whether COMMIT writes a record with this key, and so compares its offset anyway.
    using IsWritten = std::function<bool(const contract::Topic&, const std::string& key)>;

    void note_read(const contract::TopicPtr& topic);
    void note_key_read(const contract::TopicPtr& topic, const std::string& key);
    void lock_table(const contract::TopicPtr& topic, contract::Step step);
    /// See `kOffsetBits` for the places.
    void lock_rows(const contract::TopicPtr& topic, std::span<const std::int64_t> places,
                   contract::Step step);
    /// Releases locks. What was read stays read, since the client knows it.
    void roll_back_to(contract::Step step);

    [[nodiscard]] bool has_reads() const { return !topics_.empty(); }
    [[nodiscard]] bool was_read(const contract::Topic& topic) const;
    /// The topics that others must not have written to.
    [[nodiscard]] std::vector<contract::TopicPtr> unchanged_topics(bool is_serializable,
                                                                 const IsWritten& is_written) const;
    /// For a transaction that writes: records that write the locked rows again as they are, if
    /// they still are so. Then it conflicts with all that have locked or changed one of them. The
    /// records of each list are of one topic.
    [[nodiscard]] std::vector<std::vector<contract::NewRecord>> rewrite_locked_rows(
        contract::Log& log, const IsWritten& is_written) const;
    /// The whole COMMIT of a transaction that writes nothing. `present` is the log without it.
    void check_reader(contract::StagedLog& log, contract::Log& present, bool is_serializable) const;

  private:
    struct Use {
        contract::TopicPtr topic;
        /// Any row may have been read, or only those with `keys`.
        bool is_read = false;
        std::set<std::string> keys = {};
        std::optional<contract::Step> table_lock = {};
        std::map<std::int64_t, contract::Step> row_locks = {};  ///< by place
    };

    /// Needs the mutex.
    Use& use_of(const contract::TopicPtr& topic);
    /// It leaves out strays (`RowChange::stray`), which no statement can change but to delete them.
    static void read_locked_rows(contract::Log& log, const Use& use, std::int32_t partition,
                                 const std::function<void(const contract::Record&)>& each);
    /// Throws 40001 if others have written a locked row since the snapshot.
    static void check_locked_rows(contract::StagedLog& log, contract::Log& present, const Use& use);

    std::mutex mutex_;
    std::map<std::string, Use> topics_;  ///< by id
};

}  // namespace dlog::duck
