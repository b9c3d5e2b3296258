/// Replays a partition's log into a state. Used for the metadata log and the logs of consumer
/// groups.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "base/ids.h"
#include "partition/partition.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::node {

struct Core;

/// Returns the bytes of a read as one buffer, or an error message if they cannot be read.
[[nodiscard]] port::Task<std::expected<Buffer, std::string>> gather(Core& core,
                                                                    partition::ReadResult read);

/// A callback that applies one record, given its batch header. On failure it returns an error
/// message and leaves the state unchanged.
using ReplayCallback = std::function<std::expected<void, std::string>(const record::BatchHeader&,
                                                                      const record::Record&)>;

/// The unreadable records that a replay skipped.
struct SkippedRecords {
    /// The number of skipped records and corrupt log ranges.
    std::uint64_t count = 0;
    /// The first few offsets, for the operator to inspect.
    std::string offsets;
    /// The reason why the first one could not be read.
    std::string reason;

    void add(Offset at, std::string_view why);
};

/// Calls `fold` for every committed record of `log` in order, from `next` (or the log start) to the
/// high watermark, and advances `next`. Yields to other tasks in between, even within a batch.
///
/// Unreadable records that no other replica may have are skipped and noted in `passed_over`. If it
/// is null, the replay fails there. Consumer groups skip, so that one bad record does not take down
/// state that many groups share. The metadata log stops: all nodes must replay it identically, only
/// controllers write it, and other nodes have already acted on a record that this version does not
/// know.
[[nodiscard]] port::Task<std::expected<void, std::string>> replay_log(
    Core& core, partition::PartitionPtr log, Offset* next, ReplayCallback fold,
    SkippedRecords* passed_over = nullptr);

}  // namespace dlog::node
