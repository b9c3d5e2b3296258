/// The node's verdict on its own health, and what a node with stale metadata may still serve
/// (docs/decisions/0086-health-and-metadata-leases.md). Callable on any core.
#pragma once

#include <cstdint>
#include <string_view>

#include "access/principal.h"
#include "access/rule.h"
#include "base/time.h"
#include "port/task.h"

namespace dlog::node {

struct Core;
struct TopicView;

enum class Health : std::uint8_t {
    kHealthy,
    kDiskFailed,  ///< Writes hang or fail.
    kCutOff,      ///< The metadata lease has expired.
    kStalled,     ///< A replica does not store its records.
    kLinkBroken,  ///< A node that others reach is unreachable. This node still serves.
};

[[nodiscard]] Health health_of(const Core& core);
/// Says what is wrong and what to do, in sentences. It is empty for a healthy node.
[[nodiscard]] std::string_view health_text(Health health);

/// Until this time, the node knows every DROP and DENY that has been acknowledged
/// (control/metadata_leases.h). It is kNever on a standalone node.
[[nodiscard]] Instant metadata_lease_end(const Core& core);
[[nodiscard]] bool has_metadata_lease(const Core& core);
/// Waits up to two seconds for a renewal, which covers a process that has just been resumed.
[[nodiscard]] port::Task<bool> await_metadata_lease(Core* core);

/// False if the node has no lease, unless the caller is the data directory's owner, the operation
/// only describes the topic, or the topic has chosen availability. `topic` may be null.
[[nodiscard]] bool is_current_enough(const Core& core, const access::Caller& caller,
                                     access::Operation operation, const TopicView* topic);

/// Updates the verdict on the disk from the writes of all cores. If `probes` is set, an idle core
/// also starts a small write, whose outcome a later call sees. Call it on the first core.
[[nodiscard]] port::Task<void> check_disk(Core* home, bool probes);
/// Runs on the first core until the node stops, and makes it leave the cluster while its disk has
/// failed.
[[nodiscard]] port::Task<void> watch_disk(Core* home);

}  // namespace dlog::node
