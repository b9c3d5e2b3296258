/// `dlog top`: shows cluster activity periodically, as an interactive screen on a terminal.
#pragma once

namespace dlog::cli {

struct Invocation;

int top(const Invocation& invocation);

}  // namespace dlog::cli
