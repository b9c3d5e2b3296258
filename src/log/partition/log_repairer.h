/// Looks for damage in a partition's files, and writes over it what another replica has.
#pragma once

#include <optional>

#include "base/buffer.h"
#include "base/ids.h"
#include "partition/partition_types.h"
#include "port/task.h"
#include "storage/fwd.h"
#include "storage/scanner.h"

namespace dlog::partition {

class LogReader;
struct PartitionState;

/// Belongs to one core. `Partition` describes the calls.
class LogMender {
  public:
    LogMender(PartitionState& state, LogReader& reader);

    [[nodiscard]] port::Task<std::optional<Scrubbed>> scrub(Offset from);
    [[nodiscard]] port::Task<bool> mend(storage::Damage damage, Buffer bytes);

  private:
    [[nodiscard]] port::Task<bool> write_piece(storage::Damage damage, Buffer bytes);

    PartitionState& state_;
    storage::Log& log_;
    LogReader& reader_;
};

}  // namespace dlog::partition
