/// Describes how a request's connection is authenticated and encrypted, for `dlog whoami`.
#pragma once

#include <optional>
#include <string>

namespace dlog::kafka {

struct Request;

/// Returns an empty string for an anonymous client.
[[nodiscard]] std::string authentication_of(const Request& request);
/// Returns the value of `access::kCallerEncryption`, or nothing for an unencrypted connection.
[[nodiscard]] std::optional<std::string> encryption_of(const Request& request);

}  // namespace dlog::kafka
