/// The commands `dlog autopilot` and `dlog autopilot mode`.
#pragma once

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int autopilot_status(const Invocation& invocation);
[[nodiscard]] int autopilot_mode(const Invocation& invocation);

}  // namespace dlog::cli
