/// Writes copies of other logs: batches that keep their offsets. `Fetcher` reads them, with
/// `keeps_all_batches`.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

/// While a topic has this setting, it refuses producers and takes `append_copies`.
inline constexpr std::string_view kMirrorSourceSetting = "mirror.source";

struct CopyAppend {
    std::string topic;
    std::int32_t partition = 0;
    /// The topic's `mirror.source`.
    std::string source;
    /// The append is made only if the copy ends here. kNoOffset only asks for the copy's end.
    Offset from = kNoOffset;
    /// The copy ends here afterwards. Offsets that `batches` leaves out stay without records.
    Offset to = kNoOffset;
    /// The records before this offset are deleted afterwards, which takes the right to delete. It
    /// is at most `to`.
    Offset start = kNoOffset;
    /// Whole batches of [from, to), one after the other.
    Buffer batches = {};
};

struct CopyRange {
    Offset start;
    /// Everything before it is committed. If it is not the `to` of the append, the copy did not end
    /// at `from`, and the caller goes on from here.
    Offset end;
};

/// Returns one result for each append, in order; no two may name the same partition. It sends one
/// request to each leader, all at once, so the batches should total a few MiB. After failures that
/// may pass it retries until the deadline, which never writes anything twice. POLICY_VIOLATION: the
/// topic is no copy of `source`. A node may say so for a moment after the setting has changed.
[[nodiscard]] port::Task<std::vector<Result<CopyRange>>> append_copies(
    Cluster& cluster, std::vector<CopyAppend> appends, Instant deadline);

/// Like `append_copies`, but sends each append once, so that one which fails delays no other.
[[nodiscard]] port::Task<std::vector<Result<CopyRange>>> try_copies(Cluster& cluster,
                                                                    std::vector<CopyAppend> appends,
                                                                    Instant deadline);

/// Like `append_copies`, for one partition.
[[nodiscard]] port::Task<Result<CopyRange>> append_copy(Cluster& cluster, CopyAppend append,
                                                        Instant deadline);

/// The part of `frame` that consecutive `batches` cover, as `Fetched` has them.
[[nodiscard]] Buffer join_batches(const Buffer& frame, std::span<const ByteView> batches);

}  // namespace dlog::client
