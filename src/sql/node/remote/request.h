/// Sends one request to the node and waits for its response.
#pragma once

#include <cstdint>
#include <utility>
#include <variant>

#include "base/buffer.h"
#include "base/result.h"
#include "contract/error.h"
#include "remote/node_link.h"

namespace dlog::remote {

/// A response message, the buffer that it points into, and the frame payload.
template <class Message>
struct Notice {
    Message message;
    Buffer bytes;
    Buffer payload;
};

[[nodiscard]] inline contract::Error unexpected_response() {
    return {.message = "unexpected response from the node"};
}

/// Waits for the response. Fails if the node returns an error or a different message type.
template <class Message>
[[nodiscard]] contract::Result<Notice<Message>> take(NodeLink::PendingResponse& answer) {
    DLOG_TRY_ASSIGN(FromNode frame, answer.take());
    auto* const message = std::get_if<Message>(&frame.message);
    if (message == nullptr) return std::unexpected(unexpected_response());
    return Notice<Message>{.message = std::move(*message),
                           .bytes = std::move(frame.bytes),
                           .payload = std::move(frame.payload)};
}

template <class Message>
[[nodiscard]] contract::Result<Notice<Message>> ask(NodeLink& link, std::int64_t session,
                                                    const ipc::ToNode& question) {
    DLOG_TRY_ASSIGN(NodeLink::PendingResponse answer, link.ask(session, question));
    return take<Message>(answer);
}

}  // namespace dlog::remote
