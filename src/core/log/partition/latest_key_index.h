/// Tracks the latest record of each key in a partition, for conditional writes (compare-and-set on
/// a key's offset).
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "partition/partition_state.h"
#include "partition/partition_types.h"
#include "port/sync.h"
#include "port/task.h"
#include "storage/fwd.h"
#include "storage/offset_map.h"

namespace dlog::partition {

class LogReader;
struct ShardServices;

/// Owned by one core. The key index is built by one log scan when the first conditional record
/// arrives, then updated on every append. A truncation or a new leader epoch discards it.
class LogKeys {
  public:
    LogKeys(PartitionState& state, LogReader& reader);
    LogKeys(const LogKeys&) = delete;
    LogKeys& operator=(const LogKeys&) = delete;
    ~LogKeys();

    /// True if the key index covers the whole log.
    [[nodiscard]] bool is_ready() const;
    /// Starts the log scan if necessary and waits for it. The scan continues after kTimedOut.
    [[nodiscard]] port::Task<Result<void>> learn(Instant deadline);
    void forget();

    /// Returns the secret for hashing record keys. It never changes.
    [[nodiscard]] storage::HashKey secret();
    /// Extracts the keys of a batch before its append, if the caller has not. Returns null if the
    /// key index is not in use.
    [[nodiscard]] std::unique_ptr<const storage::BatchKeys> read(ByteView batch);
    /// Records that a batch was appended at `base`. `keys` is null if they are unknown.
    void appended(const storage::BatchKeys* keys, Offset base, Timestamp append_time);
    /// Returns the conditions in `keys` that are not met. Requires `is_ready()`.
    [[nodiscard]] std::vector<storage::Unmet> judge(const storage::BatchKeys& keys) const;
    /// Requires `is_ready()`.
    [[nodiscard]] storage::KeyStatus status_of(ByteView key);

  private:
    /// Identifies a version of the log. While it is unchanged, each offset refers to the same
    /// record.
    struct History {
        LeaderEpoch epoch;
        std::uint64_t generation = 0;
        bool uses_row_ids = false;         ///< ADD PRIMARY KEY changes it.
        std::size_t key_prefix_count = 0;  ///< It grows when a connector widens the key.
        bool operator==(const History&) const = default;
    };
    struct Walk;

    [[nodiscard]] History history() const;
    [[nodiscard]] port::Task<void> run(PartitionState::Work work);
    [[nodiscard]] port::Task<Result<void>> walk_log();
    [[nodiscard]] port::Task<Result<void>> walk_piece(Walk* walk);

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    LogReader& reader_;
    std::optional<storage::HashKey> secret_;
    std::unique_ptr<storage::LatestRecords> records_;  ///< Valid for `history_`.
    History history_;
    bool is_learning_ = false;
    Result<void> learned_;  ///< The result of the last scan.
    port::Notifier walk_ended_;
};

}  // namespace dlog::partition
