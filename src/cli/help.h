/// Help text, generated from the command table.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "cli/command.h"

namespace dlog::cli {

/// Whether a command has this name, or this first word.
[[nodiscard]] bool has_command(std::span<const Command> commands, std::string_view name);

/// Lists the commands whose first word is `family`, or all for `kAllCommands`. If `family` is
/// empty, returns an overview by subject that fits on one screen.
[[nodiscard]] std::string program_help(std::span<const Command> commands, std::string_view family);
[[nodiscard]] std::string command_help(const Command& command, bool shows_all = false);
[[nodiscard]] std::string version_text(std::string_view commit);

}  // namespace dlog::cli
