/// One question to the node and its answer.
#pragma once

#include <cstdint>
#include <utility>
#include <variant>

#include "base/buffer.h"
#include "base/result.h"
#include "contract/error.h"
#include "remote/node_link.h"

namespace dlog::remote {

/// A message with the bytes that it views, and those that came with it.
template <class Message>
struct Told {
    Message message;
    Buffer bytes;
    Buffer payload;
};

[[nodiscard]] inline contract::Error other_answer() {
    return {.message = "the node has answered another question"};
}

/// Waits for the answer. The error: what the node says.
template <class Message>
[[nodiscard]] contract::Result<Told<Message>> take(NodeLink::Answer& answer) {
    DLOG_TRY_ASSIGN(FromNode frame, answer.take());
    auto* const message = std::get_if<Message>(&frame.message);
    if (message == nullptr) return std::unexpected(other_answer());
    return Told<Message>{.message = std::move(*message),
                         .bytes = std::move(frame.bytes),
                         .payload = std::move(frame.payload)};
}

template <class Message>
[[nodiscard]] contract::Result<Told<Message>> ask(NodeLink& link, std::int64_t session,
                                                const ipc::ToNode& question) {
    DLOG_TRY_ASSIGN(NodeLink::Answer answer, link.ask(session, question));
    return take<Message>(answer);
}

}  // namespace dlog::remote
