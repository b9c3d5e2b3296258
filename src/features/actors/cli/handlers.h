/// The command `actor`.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int actor_list(const Invocation& invocation);
[[nodiscard]] int actor_describe(const Invocation& invocation);
[[nodiscard]] int actor_ask(const Invocation& invocation);
[[nodiscard]] int actor_tell(const Invocation& invocation);
[[nodiscard]] int actor_restart(const Invocation& invocation);
[[nodiscard]] int actor_stop(const Invocation& invocation);
[[nodiscard]] int actor_replay(const Invocation& invocation);

}  // namespace dlog::cli
