/// The settings `compaction.strategy*` of a topic, and the other settings that they exclude.
#pragma once

#include <expected>
#include <string>

#include "base/compaction_strategy.h"
#include "metadata/config_definition.h"

namespace dlog::metadata {

[[nodiscard]] CompactionStrategy strategy_of(const ConfigMap& topic);

/// Returns the reason in words if the strategy does not go with the topic's other settings.
[[nodiscard]] std::expected<void, std::string> check_strategy(const ConfigMap& topic);

}  // namespace dlog::metadata
