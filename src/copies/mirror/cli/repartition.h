/// `dlog topic repartition`: copies a topic to a new topic with a different partition count.
#pragma once

namespace dlog::cli {

struct Invocation;

/// Returns the exit code.
int topic_repartition(const Invocation& invocation);

}  // namespace dlog::cli
