/// A produce request with a trace context in its header.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "protocol/frame.h"
#include "protocol/messages/produce.h"
#include "protocol/trace_context.h"

namespace dlog::client {

/// `Connection` sends it like any other request.
struct TracedProduceRequest : protocol::ProduceRequest {
    protocol::TraceContext context;
};

}  // namespace dlog::client

template <>
inline dlog::protocol::Result<void> dlog::protocol::encode_request_frame(
    Writer& writer, std::int16_t version, std::int32_t correlation_id,
    const std::optional<std::string>& client_id, const client::TracedProduceRequest& request) {
    const std::size_t begin = writer.begin_frame();
    encode_traced_header(writer, request.kKey, version, correlation_id, client_id, request.context);
    static_cast<void>(request.encode(writer, version));
    writer.end_frame(begin);
    return writer.finish();
}
