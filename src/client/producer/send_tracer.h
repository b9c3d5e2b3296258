/// Lets a producer's requests be spans of traces, which the broker continues.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.h"
#include "client/error.h"
#include "protocol/trace_context.h"

namespace dlog::client {

/// One produce request that has ended. A batch that is sent again is in another request.
struct SentRequest {
    protocol::TraceContext context;
    std::string_view broker;
    /// Of its first batch, or of the first one that has failed.
    std::string_view topic = {};
    std::int32_t partition = 0;
    std::uint32_t tries = 0;
    const Error* error = nullptr;

    std::size_t batch_count = 0;
    std::int64_t record_count = 0;
    std::size_t size_bytes = 0;
    /// When its oldest batch began to wait.
    Instant gathered = {};
    Instant sent;
    Instant ended = {};
};

/// Called on the producer's core.
class SendTracer {
  public:
    virtual ~SendTracer() = default;
    /// Returns the ids of the next request's span, or nothing if it is not traced.
    [[nodiscard]] virtual std::optional<protocol::TraceContext> begin() = 0;
    virtual void end(const SentRequest& request) = 0;
};

}  // namespace dlog::client
