/// Waits in the place of a statement without an end, until the topics that it reads have grown.
#pragma once

#include <functional>

#include "contract/pause.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/requests/node_log.h"

namespace dlog::supervisor {

/// Returns when the pause is over, or when `is_cut` returns true, which is asked whenever `changed`
/// is notified. An append ends the wait at once if this node leads all watched partitions.
/// Otherwise their leaders are asked now and then. Runs on the core of `log`.
[[nodiscard]] port::Task<void> wait_out(contract::Pause pause, NodeLog* log, port::Notifier* changed,
                                        std::function<bool()> is_cut);

}  // namespace dlog::supervisor
