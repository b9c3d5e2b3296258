/// `dlog top`: shows cluster activity periodically, as an interactive screen on a terminal.
#pragma once

namespace dlog::cli {

struct Command;
struct Invocation;

int top(const Invocation& invocation);

[[nodiscard]] Command top_command();

}  // namespace dlog::cli
