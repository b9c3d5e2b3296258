/// Registers packed samples and the Prometheus, Jaeger and Loki APIs with the engine.
#pragma once

#include "contract/engine_feature.h"

namespace dlog::telemetry {

[[nodiscard]] contract::EngineFeature engine_feature();

}  // namespace dlog::telemetry
