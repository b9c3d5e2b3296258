/// Traces produce requests as spans, to which the broker adds child spans.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.h"
#include "client/error.h"
#include "protocol/trace_context.h"

namespace dlog::client {

/// One completed produce request. Each retry of a batch is a separate request.
struct SentRequest {
    protocol::TraceContext context;
    std::string_view broker;
    /// These describe the first failed batch, or the first batch if none failed.
    std::string_view topic = {};
    std::int32_t partition = 0;
    std::uint32_t tries = 0;
    const Error* error = nullptr;

    std::size_t batch_count = 0;
    std::int64_t record_count = 0;
    std::size_t size_bytes = 0;
    /// When the request's oldest batch was created.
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
