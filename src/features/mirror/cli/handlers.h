/// The handlers of this module's commands. Each returns the exit code.
#pragma once

namespace dlog::cli {

struct Invocation;

/// `dlog mirror` and its subcommands.
int mirror_follow(const Invocation& invocation);
int mirror_status(const Invocation& invocation);
int mirror_failover(const Invocation& invocation);
int mirror_failback(const Invocation& invocation);

// `dlog topic repartition`: copies a topic to a new topic with a different partition count.
/// Returns the exit code.
int topic_repartition(const Invocation& invocation);

}  // namespace dlog::cli
