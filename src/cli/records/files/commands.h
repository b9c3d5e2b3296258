/// The commands `log dump` and `log check`.
#pragma once

#include <span>
#include <vector>

#include "cli/command.h"
#include "cli/records/files/other_files.h"

namespace dlog::cli {

[[nodiscard]] std::vector<Command> file_commands();

/// Runs `log check`. `files` take precedence over the built-in checks.
[[nodiscard]] int check_data_directory(const Invocation& invocation,
                                       std::span<const KnownFile> files);

}  // namespace dlog::cli
