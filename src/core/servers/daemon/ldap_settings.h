/// Builds the LDAP user directory from the `ldap.*` settings.
#pragma once

#include <memory>

#include "daemon/config.h"
#include "node/user_directory.h"

namespace dlog::daemon {

/// Returns null if `ldap.url` is not set.
[[nodiscard]] ConfigResult<std::shared_ptr<node::UserDirectory>> make_directory(
    const Config& config);

}  // namespace dlog::daemon
