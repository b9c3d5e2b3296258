/// The handlers of this module's commands. Each returns the exit code.
#pragma once

namespace dlog::cli {

struct Invocation;

/// `dlog consume`.
[[nodiscard]] int consume(const Invocation& invocation);

/// `dlog topic erase`.
[[nodiscard]] int topic_erase(const Invocation& invocation);

/// `dlog forget` makes the values of record keys permanently unreadable (crypto-shredding).
int forget(const Invocation& invocation);

/// `dlog produce`.
[[nodiscard]] int produce(const Invocation& invocation);

/// `dlog topic rewind`.
[[nodiscard]] int topic_rewind(const Invocation& invocation);

}  // namespace dlog::cli
