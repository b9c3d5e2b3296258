#include "runner/features.h"

#include "graphs/engine_feature.h"
#include "telemetrysql/engine_feature.h"

namespace dlog::runner {

std::vector<contract::EngineFeature> engine_features() {
    return {graphs::engine_feature(), telemetry::engine_feature()};
}

}  // namespace dlog::runner
