/// Asks the person at the terminal.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace dlog::cli {

/// Reads a line without showing it. Uses the terminal even if standard input and output are
/// redirected. The error is a sentence, for example if there is no terminal.
[[nodiscard]] std::expected<std::string, std::string> ask_secret(std::string_view question);

/// Asks on standard error and reads "y" or "yes" from standard input, which must be a terminal. The
/// error is a sentence that names --yes.
[[nodiscard]] std::expected<void, std::string> confirm(std::string_view question);

}  // namespace dlog::cli
