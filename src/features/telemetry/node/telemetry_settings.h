/// Reads the settings for OTLP ingestion.
#pragma once

#include <span>
#include <vector>

#include "node/listener.h"
#include "otlp/receiver.h"
#include "otlp/service.h"
#include "server/config.h"

namespace dlog::server {

/// Reads the `telemetry.*` settings.
[[nodiscard]] otlp::Config make_otlp_config(const Config& config);

/// Returns true if at least one OTLP listener is enabled.
[[nodiscard]] bool opens_otlp(const Config& config);

/// Returns the gRPC and HTTP listeners, in that order. `listeners` are the Kafka listeners.
[[nodiscard]] ConfigResult<std::vector<otlp::Port>> make_otlp_ports(
    const Config& config, std::span<const node::Listener> listeners);

}  // namespace dlog::server
