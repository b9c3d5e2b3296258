/// Shell completion, generated from the command table.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cli/command.h"

namespace dlog::cli {

/// Returns the completion script for "bash", "zsh" or "fish", and nullopt for other shells.
[[nodiscard]] std::optional<std::string> completion_script(std::span<const Command> commands,
                                                           std::string_view shell);

}  // namespace dlog::cli
