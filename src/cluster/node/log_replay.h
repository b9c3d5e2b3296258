/// Folding a partition's log into a state: the metadata log, and the logs of groups.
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

/// The bytes of a read in one piece; the reason in words when they cannot be read.
[[nodiscard]] port::Task<std::expected<Buffer, std::string>> gather(Core& core,
                                                                    partition::ReadResult read);

/// Takes one record and the header of its batch; the reason in words when it cannot be folded, and
/// nothing has changed then.
using RecordFolder = std::function<std::expected<void, std::string>(const record::BatchHeader&,
                                                                    const record::Record&)>;

/// Where a replay went on behind what it could not read.
struct PassedOver {
    /// Records, and stretches of the log that are damaged on disk.
    std::uint64_t count = 0;
    /// The first offsets, for the operator to look at.
    std::string offsets;
    /// Why the first of them could not be read.
    std::string reason;

    void add(Offset at, std::string_view why);
};

/// Calls `fold` for every committed record of `log` in order, from `next` or the log's start to the
/// high watermark, letting others run in between, even within a batch. `next` moves along.
///
/// Unreadable records are noted in `passed_over`. Without that the replay ends there with
/// the reason in words. One bad record may not cost a state that many others depend on, so groups
/// go on. The metadata log stops: all nodes must fold it alike, only controllers write it, and a
/// record that this version of dlog does not know is one that others have already acted on.
[[nodiscard]] port::Task<std::expected<void, std::string>> replay_log(
    Core& core, partition::PartitionPtr log, Offset* next, RecordFolder fold,
    PassedOver* passed_over = nullptr);

}  // namespace dlog::node
