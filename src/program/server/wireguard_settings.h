/// The `wireguard` settings, and the command line of the gateway.
#pragma once

#include <optional>

#include "server/config.h"
#include "wireguard/service.h"

namespace dlog::server {

/// Returns nothing if the node has no gateway. The launcher must be called on core 0.
[[nodiscard]] ConfigResult<std::optional<wireguard::Settings>> make_wireguard_settings(
    const Config& config);

}  // namespace dlog::server
