/// `dlog user`: manages users that authenticate with a password.
#pragma once

#include <expected>
#include <string>

namespace dlog::cli {

struct Invocation;

/// Returns a valid password from the option `--password-file`, or else from the terminal.
[[nodiscard]] std::expected<std::string, std::string> new_password(const Invocation& invocation,
                                                                   const std::string& user);

int user_add(const Invocation& invocation);
int user_delete(const Invocation& invocation);
int user_list(const Invocation& invocation);

}  // namespace dlog::cli
