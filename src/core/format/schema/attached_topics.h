/// The topics that a table or a live query writes besides its own.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"
#include "schema/constraints.h"
#include "schema/live.h"
#include "schema/sql_parts.h"

namespace dlog::schema {

/// Returns the topics that are named after `topic` and belong to it: its conflict table, and the
/// topics for its late records, errors and state. They need not exist.
[[nodiscard]] inline std::vector<std::string> attached_topics(const std::string& topic) {
    return {topic + std::string(kConflictTableEnding), late_topic_of(topic), errors_topic_of(topic),
            state_topic_of(topic)};
}

/// Returns the topic that a continuous query appends to, or an empty string for any other query.
/// `setting` is the value of `kLiveQuerySetting`.
[[nodiscard]] inline std::string live_target_of(std::string_view setting) {
    const auto parts = split_live_query(setting);
    SqlReader reader(parts.query);
    return reader.take({"into"}) ? take_relation(reader).value_or("") : "";
}

}  // namespace dlog::schema
