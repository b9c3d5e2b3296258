/// Finds the cluster and the credentials of a command, from its options, a profile and the
/// environment.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "cli/profile.h"
#include "client/security.h"
#include "port/net.h"

namespace dlog::cli {

struct Target {
    std::vector<port::Endpoint> bootstrap;
    client::Security security;
};

/// Resolves the cluster and credentials, and may prompt for a password. The error is a user-facing
/// message.
[[nodiscard]] std::expected<Target, std::string> find_target(const Invocation& invocation);

/// Returns the bootstrap servers from --bootstrap, the profile or DLOG_BOOTSTRAP, in that order.
[[nodiscard]] std::string bootstrap_text(const Invocation& invocation);
[[nodiscard]] std::string bootstrap_without_profile(const Invocation& invocation);

/// Adds the settings of `-X NAME=VALUE`. Rejects a password, because all local users can see
/// command lines.
[[nodiscard]] std::expected<void, std::string> add_given_settings(const Invocation& invocation,
                                                                  Settings& settings);

/// If a user is set without a password, takes it from DLOG_PASSWORD or prompts on the terminal.
[[nodiscard]] std::expected<void, std::string> add_password(Settings& settings);

/// Returns an empty string if no profile is selected.
[[nodiscard]] std::string profile_name(const Invocation& invocation);

/// Like `client::parse_security`, but renews the tokens of `dlog login`.
[[nodiscard]] std::expected<client::Security, std::string> security_of(const Settings& settings);

}  // namespace dlog::cli
