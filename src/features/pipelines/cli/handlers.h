/// The commands `function` and `trigger`. Those that both have take the kind from their name.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int function_deploy(const Invocation& invocation);
[[nodiscard]] int trigger_create(const Invocation& invocation);
[[nodiscard]] int pipeline_list(const Invocation& invocation);
[[nodiscard]] int pipeline_logs(const Invocation& invocation);
[[nodiscard]] int pipeline_pause(const Invocation& invocation);
[[nodiscard]] int pipeline_resume(const Invocation& invocation);
[[nodiscard]] int pipeline_delete(const Invocation& invocation);

}  // namespace dlog::cli
