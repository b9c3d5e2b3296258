/// Deletes the oldest records of a partition's log, for retention and for DeleteRecords.
#pragma once

#include <optional>
#include <vector>

#include "base/ids.h"
#include "partition/partition_types.h"
#include "port/task.h"
#include "storage/fwd.h"

namespace dlog::partition {

class LogWriter;
struct PartitionState;
struct ShardServices;

/// Owned by one core. Methods are documented in `Partition`.
class LogRetention {
  public:
    LogRetention(PartitionState& state, LogWriter& writer);

    [[nodiscard]] port::Task<void> apply();
    [[nodiscard]] port::Task<Result<Offset>> delete_records(std::optional<Offset> before);

  private:
    [[nodiscard]] port::Task<void> remove_segments(const storage::Retired* retired);

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    LogWriter& writer_;
    std::vector<Offset> retired_;  ///< Dropped segments whose files are not deleted yet.
};

}  // namespace dlog::partition
