/// Key files and genesis files. Errors are messages for the user.
#pragma once

#include <string>

#include "federation/chain/charter.h"

namespace dlog::cli {

struct Invocation;

/// Rejects a file that other users can read.
[[nodiscard]] chain::Result<chain::PrivateKey> read_federation_key(const std::string& path);
/// Generates the key if the file does not exist.
[[nodiscard]] chain::Result<chain::PrivateKey> ensure_federation_key(const std::string& path);

[[nodiscard]] chain::Result<chain::CharterPtr> read_genesis(const std::string& path);
/// Fails if the file exists.
[[nodiscard]] chain::Result<void> write_genesis(const std::string& path,
                                                const chain::Charter& genesis);

/// Completes `settings`, which have the members, with a nonce, --consensus and --set.
[[nodiscard]] chain::Result<chain::CharterPtr> make_genesis(const Invocation& invocation,
                                                            chain::Settings settings);

}  // namespace dlog::cli
