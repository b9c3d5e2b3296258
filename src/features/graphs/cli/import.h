#pragma once

namespace dlog::cli {

struct Invocation;

/// `dlog graph import`: returns the exit code.
int graph_import(const Invocation& invocation);

}  // namespace dlog::cli
