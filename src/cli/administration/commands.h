/// The definitions of the administration commands.
#pragma once

#include <vector>

#include "cli/command.h"

namespace dlog::cli {

/// `topic`, `config`, `group` and `quota`.
[[nodiscard]] std::vector<Command> topic_commands();
/// `whoami`, `user`, `acl`, `role`, `token`, `capability` and `compliance`.
[[nodiscard]] std::vector<Command> access_commands();
[[nodiscard]] std::vector<Command> tenant_commands();
[[nodiscard]] std::vector<Command> transaction_commands();
[[nodiscard]] std::vector<Command> view_commands();
[[nodiscard]] std::vector<Command> cluster_commands();
[[nodiscard]] std::vector<Command> autopilot_commands();

}  // namespace dlog::cli
