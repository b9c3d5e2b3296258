/// The topics that a table or a live query writes besides its own.
#pragma once

#include <string>
#include <vector>

#include "schema/constraints.h"
#include "schema/live.h"

namespace dlog::schema {

/// Returns the topics that are named after `topic` and belong to it: its conflict table, and the
/// topics for its late records, errors and state. They need not exist.
[[nodiscard]] inline std::vector<std::string> attached_topics(const std::string& topic) {
    return {topic + std::string(kConflictTableEnding), late_topic_of(topic), errors_topic_of(topic),
            state_topic_of(topic)};
}

}  // namespace dlog::schema
