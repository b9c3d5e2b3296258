/// The measured times of one request (docs/observe.md).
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

/// One batch of a produce request. The core that owns its partition fills it in.
struct AppendTrace {
    std::string topic;
    std::int32_t partition = 0;
    std::size_t size_bytes = 0;
    /// 0 if the batch was refused, or had been appended before.
    std::int64_t records = 0;
    Offset offset = kNoOffset;
    /// The topic has write.caching, so `stored` does not mean synced.
    bool is_cached = false;
    /// The number of replicas, if the answer waits for others than this one. Otherwise 0.
    std::size_t replicas = 0;
    protocol::ErrorCode error = protocol::ErrorCode::kNone;

    Instant began = {};
    /// It is checked, and in the log's memory or refused.
    Instant appended = {};
    std::optional<Instant> stored = {};
    std::optional<Instant> committed = {};
    /// The request waits for it no longer. Not set if the batch was refused before it was appended.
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
    std::string error = {};  ///< empty if all went well

    // These name a produce request's first refused partition, or else its first one.
    std::string topic = {};
    std::int32_t partition = 0;
    std::size_t partition_count = 0;
    /// Empty if the request was not measured from its start.
    std::vector<AppendTrace> appends = {};

    /// The loop woke up to read its first byte.
    Instant arrived;
    Instant received;
    Instant answered = {};
    /// The system has taken the answer's last byte. Not set if none was sent.
    std::optional<Instant> sent = {};

    [[nodiscard]] Duration duration() const { return sent.value_or(answered) - arrived; }
};
using RequestTracePtr = std::unique_ptr<RequestTrace>;

}  // namespace dlog::kafka
