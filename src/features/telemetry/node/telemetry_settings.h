/// Reads the settings for OTLP ingestion.
#pragma once

#include <span>
#include <vector>

#include "daemon/config.h"
#include "node/listener.h"
#include "telemetry/node/otlp/receiver.h"
#include "telemetry/node/otlp/service.h"

namespace dlog::telemetry {

/// Reads the `telemetry.*` settings.
[[nodiscard]] otlp::Config make_otlp_config(const daemon::Config& config);

/// Returns true if at least one OTLP listener is enabled.
[[nodiscard]] bool opens_otlp(const daemon::Config& config);

/// Returns the gRPC and HTTP listeners, in that order. `listeners` are the Kafka listeners.
[[nodiscard]] daemon::ConfigResult<std::vector<otlp::Port>> make_otlp_ports(
    const daemon::Config& config, std::span<const node::Listener> listeners);

}  // namespace dlog::telemetry
