#pragma once

namespace dlog::cli {

struct Invocation;

/// `dlog cypher`: returns the exit code.
int cypher(const Invocation& invocation);

}  // namespace dlog::cli
