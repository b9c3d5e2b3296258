/// Runs a program as a filter.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "port/task.h"

namespace dlog::kms {

/// Writes `input` to the program's standard input, and returns its output without surrounding
/// whitespace. Fails with its error output if it fails, prints nothing or takes over 30 seconds.
/// The program inherits the environment, which may hold its credentials. Call it on an event loop.
[[nodiscard]] port::Task<std::expected<std::string, std::string>> run_command(
    std::string program, std::vector<std::string> arguments, std::string input);

}  // namespace dlog::kms
