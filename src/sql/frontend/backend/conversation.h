/// A byte-oriented interface to an engine session, independent of the client's protocol.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "contract/engine.h"
#include "wire/frames.h"

namespace dlog::backend {

/// Except for `interrupted`, used by one thread at a time, on which the engine may block.
class Conversation {
  public:
    Conversation() = default;
    Conversation(const Conversation&) = delete;
    Conversation& operator=(const Conversation&) = delete;
    virtual ~Conversation() = default;

    /// Returns the next response chunk. `input` holds the client data that the previous response
    /// requested. On the first call it is empty, or a result of `save`.
    [[nodiscard]] virtual wire::Response advance(contract::Session& session, Buffer input) = 0;
    /// Returns the state with which a new conversation of the same client can continue this one.
    /// The result is empty unless the session is idle, and all its state can move.
    [[nodiscard]] virtual Buffer save(contract::Session& /*session*/) { return {}; }
    /// Called from any thread, just before the running statement is interrupted.
    virtual void interrupted(wire::Interrupt reason) = 0;
    /// Releases all engine resources. Must be the last call.
    virtual void close(contract::Session& session) = 0;
    /// Returns the privilege errors since the last call that were not a `Response::error`.
    [[nodiscard]] virtual std::vector<std::string> take_denials() { return {}; }
};

struct HttpHandlers;

/// `http` and the session's `log` outlive the conversation. Only the requests of features need
/// them.
[[nodiscard]] std::unique_ptr<Conversation> make_conversation(wire::SessionKind kind,
                                                              const HttpHandlers* http = nullptr,
                                                              contract::Log* log = nullptr);

}  // namespace dlog::backend
