/// `dlog login` and `dlog logout`: the OAuth device flow (RFC 8628). A profile's tokens are stored
/// in a file beside it.
#pragma once

#include <expected>
#include <string>

namespace dlog::cli {

struct Invocation;

/// The ending of the file with the access token, which the profile has as `sasl.token.file`.
inline constexpr std::string_view kLoginTokenEnding = ".login-token";

/// Returns the access token in such a file, and renews it first if half of its lifetime has passed.
/// That blocks for up to 10 seconds.
[[nodiscard]] std::expected<std::string, std::string> current_login_token(const std::string& path);

/// Removes the tokens of the profile at this path.
void remove_login(const std::string& profile_path);

int login(const Invocation& invocation);
int logout(const Invocation& invocation);

}  // namespace dlog::cli
