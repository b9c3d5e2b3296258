/// The commands `id`, `counter`, `lease` and `lock`.
#pragma once

#include <vector>

namespace dlog::cli {

struct Command;
struct Invocation;

[[nodiscard]] int id_next(const Invocation& invocation);
[[nodiscard]] int id_timestamp(const Invocation& invocation);
[[nodiscard]] int id_decode(const Invocation& invocation);
[[nodiscard]] int counter_next(const Invocation& invocation);
[[nodiscard]] int lease_acquire(const Invocation& invocation);
[[nodiscard]] int lease_renew(const Invocation& invocation);
[[nodiscard]] int lease_release(const Invocation& invocation);
[[nodiscard]] int lease_describe(const Invocation& invocation);
[[nodiscard]] int lease_create_table(const Invocation& invocation);
[[nodiscard]] int hold_lock(const Invocation& invocation);

[[nodiscard]] std::vector<Command> coordination_commands();

}  // namespace dlog::cli
