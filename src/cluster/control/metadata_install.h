/// Bringing every core from one view of the topics to the next.
#pragma once

#include "node/metadata_snapshot.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Opens the partitions that `next` adds, on their owners; then makes every core work with `next`;
/// then removes the partitions that are gone. `old` is null at the start. Called on the
/// controller's core.
[[nodiscard]] port::Task<void> install_view(node::Core& controller_core, node::ViewPtr old,
                                            node::ViewPtr next);

}  // namespace dlog::control
