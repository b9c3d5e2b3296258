/// The settings of telemetry that comes in.
#pragma once

#include <span>
#include <vector>

#include "node/listener.h"
#include "otlp/receiver.h"
#include "otlp/service.h"
#include "server/config.h"

namespace dlog::server {

/// From the keys that begin with `telemetry.`.
[[nodiscard]] otlp::Config make_otlp_config(const Config& config);

/// Whether one of OTLP's ports is open.
[[nodiscard]] bool opens_otlp(const Config& config);

/// The ports for gRPC and for HTTP, in this order. `listeners` are those for Kafka's clients.
[[nodiscard]] ConfigResult<std::vector<otlp::Port>> make_otlp_ports(
    const Config& config, std::span<const node::Listener> listeners);

}  // namespace dlog::server
