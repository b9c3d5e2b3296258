/// The `backup.*` settings, and the start of scheduled backups.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "node/node_config.h"
#include "port/task.h"
#include "server/config.h"

namespace dlog::node {
struct Core;
}

namespace dlog::server {

/// The first argument of `dlog` as a node's backup process. The others are the relay's address, the
/// data directory, `backup.url`, `backup.keep`, `backup.retention.ms` and the previous backup's id.
inline constexpr std::string_view kScheduledBackupArgument = "--scheduled-backup";

[[nodiscard]] ConfigResult<void> set_backups(const Config& config, node::NodeConfig& node);

/// Does nothing without `backup.url`. The error is a message for the operator.
[[nodiscard]] port::Task<std::expected<void, std::string>> start_backups(node::Core* home,
                                                                         std::string master_keys);

}  // namespace dlog::server
