/// What the graphs feature adds to the engine: Cypher and SPARQL.
#pragma once

#include "contract/engine_feature.h"

namespace dlog::graphs {

[[nodiscard]] contract::EngineFeature engine_feature();

}  // namespace dlog::graphs
