/// A produce request with DLog's additions to its header.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "protocol/frame.h"
#include "protocol/messages/produce.h"
#include "protocol/range_client.h"
#include "protocol/trace_context.h"

namespace dlog::client {

/// `Connection` sends it like any other request.
struct ProduceCall : protocol::ProduceRequest {
    std::optional<protocol::TraceContext> context = {};
    /// Set only for topics with partitioning=range, so Apache Kafka never sees the prefix.
    bool routes_by_range = false;
};

}  // namespace dlog::client

template <>
inline dlog::protocol::Result<void> dlog::protocol::encode_request_frame(
    Writer& writer, std::int16_t version, std::int32_t correlation_id,
    const std::optional<std::string>& client_id, const client::ProduceCall& request) {
    std::optional<std::string> prefixed;
    if (request.routes_by_range)
        prefixed = std::string(kRangeClientPrefix) + client_id.value_or("");
    const std::optional<std::string>& id = prefixed ? prefixed : client_id;
    const std::size_t begin = writer.begin_frame();
    if (request.context) {
        encode_traced_header(writer, request.kKey, version, correlation_id, id, *request.context);
    } else {
        encode_request_header(writer, request.kKey, version, correlation_id, id);
    }
    static_cast<void>(request.encode(writer, version));
    writer.end_frame(begin);
    return writer.finish();
}
