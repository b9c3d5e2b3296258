/// Builds the LDAP user directory from the `ldap.*` settings.
#pragma once

#include <memory>

#include "node/user_directory.h"
#include "server/config.h"

namespace dlog::server {

/// Returns null if `ldap.url` is not set.
[[nodiscard]] ConfigResult<std::shared_ptr<node::UserDirectory>> make_directory(
    const Config& config);

}  // namespace dlog::server
