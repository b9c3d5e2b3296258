/// Runs scheduled backups while this node is the controller.
#pragma once

#include <functional>
#include <string>

#include "port/process.h"

namespace dlog::node {
struct Core;
}

namespace dlog::backuprunner {

/// Starts a backup process with one stream, to which it writes these lines:
///   progress      it is still working
///   note TEXT     a message for the node's log
///   backup ID     the backup exists
///   complete      the backup lacks nothing
///   error TEXT    a step has failed
/// `previous_id` is the last complete backup in the destination, or empty.
using Launcher = std::function<port::StartResult(const std::string& previous_id)>;

/// Call this on the controller core of a node that has backup settings, once it serves clients. The
/// work ends when the core stops.
void start(node::Core& home, Launcher launcher);

/// Returns the `dlog_backup_*` metrics in Prometheus' text format, or nothing without `backup.url`.
[[nodiscard]] std::string metrics_text(const node::Core& core);

}  // namespace dlog::backuprunner
