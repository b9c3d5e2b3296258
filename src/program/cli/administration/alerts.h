/// `dlog alerts check`: reads files of rules as a node would, without a node.
#pragma once

namespace dlog::cli {

struct Invocation;

int alerts_check(const Invocation& invocation);

}  // namespace dlog::cli
