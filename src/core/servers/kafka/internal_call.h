/// Sends one Kafka request to a node of this cluster on a user's behalf, over `InternalNet`. The
/// user's ACLs and quotas apply. Never pass the caller of a capability's holder (capabilities.h).
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <utility>

#include "access/principal.h"
#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "port/task.h"
#include "protocol/error_code.h"
#include "protocol/frame.h"

namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

inline constexpr Duration kInternalCallTimeout = seconds(5);

/// Returns the response frame without its length, or nullopt after an error or the timeout.
[[nodiscard]] port::Task<std::optional<Buffer>> exchange_frames(node::Core* core,
                                                                access::Caller caller, NodeId node,
                                                                Buffer request);

/// The response must have no field of type bytes or records. Fails with kNetworkException, after
/// which the request may still take effect.
template <class Message>
[[nodiscard]] port::Task<std::expected<typename Message::Response, protocol::ErrorCode>>
call_internally(node::Core* core, access::Caller caller, NodeId node, std::int16_t version,
                Message message) {
    const auto failure = std::unexpected(protocol::ErrorCode::kNetworkException);
    protocol::Writer writer;
    if (!protocol::encode_request_frame(writer, version, 0, "dlog-groups", message)) {
        co_return std::unexpected(protocol::ErrorCode::kInvalidRequest);
    }
    const auto frame = co_await exchange_frames(core, std::move(caller), node, writer.take());
    if (!frame) co_return failure;
    protocol::Reader reader(frame->view());
    if (!protocol::decode_response_header(reader, Message::kKey, version)) co_return failure;
    auto response = Message::Response::decode(reader, version);
    if (!response) co_return failure;
    co_return *std::move(response);
}

}  // namespace dlog::kafka
