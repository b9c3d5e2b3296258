/// Switches every core from one metadata snapshot to the next.
#pragma once

#include <functional>

#include "node/metadata_snapshot.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Opens the partitions that `next` adds on their owning cores, switches every core to `next`, and
/// then removes the partitions that are gone. `old` is null at startup. Must be called on the
/// controller core. In a cluster, a slow removal continues in the background and holds
/// `background`.
[[nodiscard]] port::Task<void> install_metadata(node::Core& controller_core, node::MetadataPtr old,
                                                node::MetadataPtr next,
                                                std::function<void()> on_switched,
                                                port::Gate* background);

}  // namespace dlog::control
