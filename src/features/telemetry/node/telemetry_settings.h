/// Reads the settings for OTLP ingestion.
#pragma once

#include <span>
#include <vector>

#include "node/listener.h"
#include "server/config.h"
#include "telemetry/node/otlp/receiver.h"
#include "telemetry/node/otlp/service.h"

namespace dlog::telemetry {

/// Reads the `telemetry.*` settings.
[[nodiscard]] otlp::Config make_otlp_config(const server::Config& config);

/// Returns true if at least one OTLP listener is enabled.
[[nodiscard]] bool opens_otlp(const server::Config& config);

/// Returns the gRPC and HTTP listeners, in that order. `listeners` are the Kafka listeners.
[[nodiscard]] server::ConfigResult<std::vector<otlp::Port>> make_otlp_ports(
    const server::Config& config, std::span<const node::Listener> listeners);

}  // namespace dlog::telemetry
