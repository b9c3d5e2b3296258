/// Knows the latest record of each key of a partition, for those who write conditionally.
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

/// Belongs to one core. It knows nothing until the first conditional record comes; then it walks
/// the log once, and takes every append from there on. It forgets all when the log is cut, or led
/// by another epoch.
class LogKeys {
  public:
    LogKeys(PartitionState& state, LogReader& reader);
    LogKeys(const LogKeys&) = delete;
    LogKeys& operator=(const LogKeys&) = delete;
    ~LogKeys();

    /// It knows the log up to its end.
    [[nodiscard]] bool is_ready() const;
    /// Walks the log unless that is under way; kTimedOut leaves it under way.
    [[nodiscard]] port::Task<Result<void>> learn(Instant deadline);
    void forget();

    /// The key for the hashes of records' keys; it does not change.
    [[nodiscard]] storage::HashKey secret();
    /// The keys of a batch about to be appended, where its writer has not read them; nothing while
    /// nobody needs them.
    [[nodiscard]] std::unique_ptr<const storage::BatchKeys> read(ByteView batch);
    /// A batch is in the log at `base`. Null: its keys are not known.
    void appended(const storage::BatchKeys* keys, Offset base, Timestamp append_time);
    /// The expectations that do not hold. `is_ready()` is true.
    [[nodiscard]] std::vector<storage::Unmet> judge(const storage::BatchKeys& keys) const;

  private:
    /// Offsets mean the same records as long as it is the same.
    struct History {
        LeaderEpoch epoch;
        std::uint64_t generation = 0;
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
    std::unique_ptr<storage::LatestRecords> records_;  ///< As of `history_`.
    History history_;
    bool is_learning_ = false;
    Result<void> learned_;  ///< How the last walk ended.
    port::Notifier walk_ended_;
};

}  // namespace dlog::partition
