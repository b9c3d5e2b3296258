/// Scrubs a partition's files for corruption and repairs it with data from another replica.
#pragma once

#include <optional>

#include "base/buffer.h"
#include "base/ids.h"
#include "partition/partition_types.h"
#include "port/task.h"
#include "storage/fwd.h"
#include "storage/segment_scanner.h"

namespace dlog::partition {

class LogReader;
struct PartitionState;

/// Owned by one core. Methods are documented in `Partition`.
class LogRepairer {
  public:
    LogRepairer(PartitionState& state, LogReader& reader);

    [[nodiscard]] port::Task<std::optional<Scrubbed>> scrub(Offset from);
    [[nodiscard]] port::Task<bool> repair(storage::Corruption corruption, Buffer bytes);

  private:
    [[nodiscard]] port::Task<bool> write_piece(storage::Corruption corruption, Buffer bytes);

    PartitionState& state_;
    storage::Log& log_;
    LogReader& reader_;
};

}  // namespace dlog::partition
