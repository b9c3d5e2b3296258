/// Waits, on behalf of a streaming statement, for new records in the topics that it reads.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "contract/error.h"
#include "contract/pause.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/requests/node_log.h"

namespace dlog::supervisor {

/// Returns when the pause is over or `is_cut` returns true. `is_cut` is checked whenever `changed`
/// is notified. If this node leads all watched partitions, an append ends the wait immediately.
/// Otherwise their leaders are polled. Runs on the core of `log`.
[[nodiscard]] port::Task<void> wait_for_input(contract::Pause pause, NodeLog* log,
                                              port::Notifier* changed,
                                              std::function<bool()> is_cut);

/// See `contract::Node::offsets_of`.
[[nodiscard]] port::Task<contract::Result<std::vector<contract::Pause::Watched>>> find_watched(
    NodeLog* log, std::vector<std::string> topics);

}  // namespace dlog::supervisor
