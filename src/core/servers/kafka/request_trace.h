/// The measured times of one request (docs/guides/cluster/self-monitoring.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "protocol/error_code.h"
#include "protocol/trace_context.h"

namespace dlog::kafka {

/// One batch of a Produce request. The core that owns its partition fills it in.
struct AppendTrace {
    std::string topic;
    std::int32_t partition = 0;
    std::size_t size_bytes = 0;
    /// 0 if the batch was rejected or is a duplicate.
    std::int64_t records = 0;
    Offset offset = kNoOffset;
    /// The topic has write.caching, so `stored` does not imply an fsync.
    bool is_cached = false;
    /// The number of replicas if the response waits for replication; otherwise 0.
    std::size_t replicas = 0;
    protocol::ErrorCode error = protocol::ErrorCode::kNone;

    Instant began = {};
    /// When the batch was validated and either appended in memory or rejected.
    Instant appended = {};
    std::optional<Instant> stored = {};
    std::optional<Instant> committed = {};
    /// When the request stopped waiting for the batch. Not set if it was rejected before the
    /// append.
    std::optional<Instant> ended = {};
};

/// Why a trace is kept.
enum class Sampling : std::uint8_t { kRandom, kSlowest, kFailed, kFollowed };

struct RequestTrace {
    /// The client's span.
    std::optional<protocol::TraceContext> parent = {};
    Sampling sampling = Sampling::kRandom;
    std::int16_t api_key = 0;
    std::string_view api;  ///< lives as long as the program
    std::int16_t version = 0;
    std::string client_id;
    std::string user;
    std::string peer;
    std::size_t request_bytes = 0;
    std::size_t response_bytes = 0;
    std::string error = {};  ///< empty on success

    // A Produce request's first rejected partition, or else its first partition.
    std::string topic = {};
    std::int32_t partition = 0;
    std::size_t partition_count = 0;
    /// Empty if the request was not measured from its start.
    std::vector<AppendTrace> appends = {};

    /// When the event loop woke up to read the request's first byte.
    Instant arrived;
    Instant received;
    Instant answered = {};
    /// When the kernel accepted the response's last byte. Not set if no response was sent.
    std::optional<Instant> sent = {};

    [[nodiscard]] Duration duration() const { return sent.value_or(answered) - arrived; }
};
using RequestTracePtr = std::unique_ptr<RequestTrace>;

}  // namespace dlog::kafka
