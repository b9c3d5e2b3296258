/// Registers Cypher and SPARQL with the engine.
#pragma once

#include "contract/engine_feature.h"

namespace dlog::graphs {

[[nodiscard]] contract::EngineFeature engine_feature();

}  // namespace dlog::graphs
