/// Assembles the commands of all modules.
#pragma once

#include <string_view>
#include <vector>

#include "cli/command.h"

namespace dlog::cli {

/// Returns the command line's own commands and those of `features`, in help order.
[[nodiscard]] CommandSet command_table(std::vector<CommandSet> features);

/// Returns the first words of all commands, and some whole names, also of absent features.
[[nodiscard]] std::vector<std::string_view> help_order();

}  // namespace dlog::cli
