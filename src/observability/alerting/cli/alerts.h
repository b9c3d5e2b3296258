/// `dlog alerts check`: validates rule files offline, with the node's parser.
#pragma once

namespace dlog::cli {

struct Invocation;

int alerts_check(const Invocation& invocation);

}  // namespace dlog::cli
