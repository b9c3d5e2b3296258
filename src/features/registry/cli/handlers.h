/// The `dlog registry` commands. Each returns the exit code.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int registry_list(const Invocation& invocation);
[[nodiscard]] int registry_describe(const Invocation& invocation);
[[nodiscard]] int registry_get(const Invocation& invocation);
[[nodiscard]] int registry_register(const Invocation& invocation);
[[nodiscard]] int registry_alter(const Invocation& invocation);
[[nodiscard]] int registry_delete(const Invocation& invocation);

}  // namespace dlog::cli
