/// Runs a command line and returns the exit code.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/command.h"

namespace dlog::cli {

/// `words` are argv without the program's name. `--version` shows `commit`.
[[nodiscard]] int run(std::span<const std::string> words, std::vector<CommandSet> features = {},
                      std::string_view commit = "unknown");

}  // namespace dlog::cli
