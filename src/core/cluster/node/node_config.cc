#include "node/node_config.h"

#include "metadata/features.h"

namespace dlog::node {

std::int16_t latest_feature_level() {
    return metadata::kLatestFeatureLevel;
}

}  // namespace dlog::node
