/// Writes to mirror topics and restored topics: appends batches with their original offsets.
/// `Fetcher` reads such batches with `keeps_all_batches`.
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

/// While a topic has this setting, it rejects producers and accepts `append_copies`.
inline constexpr std::string_view kMirrorSourceSetting = "mirror.source";
/// Starts that setting's value on a federation's topics.
inline constexpr std::string_view kFederatedSourcePrefix = "federation:";
/// A promotion first appends this suffix to `mirror.source`, which fences any running mirror.
inline constexpr std::string_view kPromotingEnding = " (being promoted)";

struct CopyAppend {
    std::string topic;
    std::int32_t partition = 0;
    /// The topic's `mirror.source`.
    std::string source;
    /// The expected log end offset; otherwise nothing is appended. kNoOffset only queries the end.
    Offset from = kNoOffset;
    /// The log end offset after the append. Offsets that `batches` omits remain gaps.
    Offset to = kNoOffset;
    /// Records before this offset are deleted after the append, which requires the delete
    /// privilege. It is at most `to`.
    Offset start = kNoOffset;
    /// The whole batches in [from, to), concatenated.
    Buffer batches = {};
    /// The source's GC threshold, as of after `batches` were read, or 0 if it is unknown.
    Offset compacted_end = {};
};

struct CopyRange {
    Offset start;
    /// All earlier offsets are committed. If it differs from the append's `to`, the log did not end
    /// at `from`, and the caller must continue from here.
    Offset end;
    /// False if the log did not end at `from`, even if an earlier attempt has appended the batches.
    bool is_appended = false;
};

/// Returns one result per append, in order; each partition may appear only once. Sends one request
/// per leader, concurrently, so the batches should total a few MiB. Retries retriable failures
/// until the deadline, without writing duplicates. POLICY_VIOLATION means that the topic's
/// `mirror.source` is not `source`, which a node may also report briefly after the setting changes.
[[nodiscard]] port::Task<std::vector<Result<CopyRange>>> append_copies(
    Cluster& cluster, std::vector<CopyAppend> appends, Instant deadline);

/// Like `append_copies`, but without retries, so that a failing append does not delay the others.
[[nodiscard]] port::Task<std::vector<Result<CopyRange>>> try_copies(Cluster& cluster,
                                                                    std::vector<CopyAppend> appends,
                                                                    Instant deadline);

/// Like `append_copies`, for one partition.
[[nodiscard]] port::Task<Result<CopyRange>> append_copy(Cluster& cluster, CopyAppend append,
                                                        Instant deadline);

/// Returns the slice of `frame` that holds these consecutive batches of a `Fetched`.
[[nodiscard]] Buffer join_batches(const Buffer& frame, std::span<const ByteView> batches);

}  // namespace dlog::client
