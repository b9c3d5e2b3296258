/// One run of a handler: its arguments, its effects and its outcome.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "dlog/actor/definition.h"
#include "sdk/hosting/message.h"

namespace dlog::hosting {

inline constexpr std::size_t kStateBytesMax = 1 << 20;

struct Timer {
    std::int64_t due = 0;
    std::string message;
};

struct Outcome {
    /// "ok", "rejected", or a dead letter's code.
    std::string code;
    /// The reply as JSON, or the error.
    std::string text;
    /// The JSON text of the row without its runtime.
    std::string state = {};
};

/// Times are milliseconds since the Unix epoch. The arguments never change. The other members
/// belong to the handler's thread until `run_attempt` returns, which may be after the deadline.
struct Attempt {
    const std::string type;
    const std::string key;
    const std::string message_id;
    const std::string sender;
    const std::string message;
    const std::string state;
    const std::string restart;  ///< the argument of the restart hook, or empty
    const std::int64_t number = 1;
    const std::int64_t started_at = 0;
    const std::int64_t deadline = 0;

    std::vector<Output> outputs = {};
    /// A timer without a value is cancelled.
    std::map<std::string, std::optional<Timer>> timers = {};
    std::vector<std::string> children = {};
    bool is_deleted = false;
    std::string failure = {};
    Outcome outcome = {};
};

/// Checks an actor type, and returns the state of an actor without a row.
[[nodiscard]] Result<std::string> initial_state(const sdk::Behavior& behavior);
/// Runs the handler on a copy of the state, and sets `attempt.outcome`. It catches all exceptions.
void run_attempt(const sdk::Behavior& behavior, Attempt& attempt);

}  // namespace dlog::hosting
