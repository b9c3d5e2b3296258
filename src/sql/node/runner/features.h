/// The features that this build of the engine has.
#pragma once

#include <vector>

#include "contract/engine_feature.h"

namespace dlog::runner {

[[nodiscard]] const std::vector<contract::EngineFeature>& engine_features();

}  // namespace dlog::runner
