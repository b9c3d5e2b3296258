/// Interactive prompts for passwords and confirmations.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace dlog::cli {

/// Reads a line without echo. Uses the terminal even if standard input and output are redirected.
/// Returns a user-facing error if, for example, there is no terminal.
[[nodiscard]] std::expected<std::string, std::string> prompt_secret(std::string_view question);

/// Prompts on standard error and expects "y" or "yes" on standard input. If standard input is not a
/// terminal, the error suggests --yes.
[[nodiscard]] std::expected<void, std::string> confirm(std::string_view question);

}  // namespace dlog::cli
