/// The secret that the nodes of a cluster share.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "tls/identity.h"

namespace dlog::tls {

/// Generates a secret: 32 random bytes in hexadecimal, without a trailing newline.
[[nodiscard]] std::string make_cluster_secret();

/// Parses one secret per line, skipping empty lines and lines that begin with '#'. Fails if a
/// secret is shorter than those of `make_cluster_secret`. The error never contains the secret.
[[nodiscard]] std::expected<std::vector<std::string>, std::string> parse_cluster_secrets(
    std::string_view text);

/// Loads a node identity from the secrets file `path`.
[[nodiscard]] IdentityResult load_cluster_secrets(const std::string& path);

}  // namespace dlog::tls
