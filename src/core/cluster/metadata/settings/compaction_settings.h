/// The `compaction.strategy*` topic settings, and their conflicts with other settings.
#pragma once

#include <expected>
#include <string>

#include "base/compaction_strategy.h"
#include "metadata/config_definition.h"
#include "metadata/topic_spec.h"

namespace dlog::metadata {

[[nodiscard]] CompactionStrategy strategy_of(const ConfigMap& topic);

/// Returns an error message if the strategy conflicts with the topic's other settings.
[[nodiscard]] std::expected<void, std::string> check_strategy(TopicSpec topic);

}  // namespace dlog::metadata
