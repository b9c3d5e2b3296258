/// `dlog demo` fills a node with a generated shop, and keeps it moving.
#pragma once

namespace dlog::cli {

struct Invocation;

int demo(const Invocation& invocation);

}  // namespace dlog::cli
