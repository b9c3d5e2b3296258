/// `dlog topic repartition`: copies a topic to one with another number of partitions.
#pragma once

namespace dlog::cli {

struct Invocation;

/// Returns the exit code.
int topic_repartition(const Invocation& invocation);

}  // namespace dlog::cli
