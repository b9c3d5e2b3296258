/// The handlers of this module's commands. Each returns the exit code.
#pragma once

namespace dlog::cli {

struct Invocation;

/// `dlog alerts check`: validates rule files offline, with the node's parser.
int alerts_check(const Invocation& invocation);

/// `dlog demo` fills a node with a generated shop, and keeps it moving.
int demo(const Invocation& invocation);

}  // namespace dlog::cli
