/// A session of the engine that takes bytes and answers in bytes, whoever its client is.
#pragma once

#include <memory>

#include "base/buffer.h"
#include "contract/engine.h"
#include "wire/frames.h"

namespace dlog::backend {

/// For one thread at a time, one where the engine may wait, except for `interrupted`.
class Conversation {
  public:
    Conversation() = default;
    Conversation(const Conversation&) = delete;
    Conversation& operator=(const Conversation&) = delete;
    virtual ~Conversation() = default;

    /// Returns the next piece of the answer. `input` has what the last answer asked for, and is
    /// empty at first.
    [[nodiscard]] virtual wire::Answer advance(contract::Session& session, Buffer input) = 0;
    /// Any thread, before it interrupts the statement that runs.
    virtual void interrupted(wire::Interrupt reason) = 0;
    /// Lets go of all that is the engine's; last.
    virtual void close(contract::Session& session) = 0;
};

class Apis;

/// `apis` and the session's `log` outlive the conversation. Only a `wire::ApiRequest` needs them.
[[nodiscard]] std::unique_ptr<Conversation> make_conversation(wire::SessionKind kind,
                                                              Apis* apis = nullptr,
                                                              contract::Log* log = nullptr);

}  // namespace dlog::backend
