/// Internal topics that nodes write themselves, such as `__audit`.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "metadata/controller.h"
#include "port/task.h"
#include "record/builder.h"

namespace dlog::node {
struct Core;
struct NodeConfig;
}  // namespace dlog::node

namespace dlog::control {

using TopicSettings = std::vector<std::pair<std::string, std::optional<std::string>>>;

/// Returns the definition of an internal topic: one partition, with verification enabled.
/// `retention` holds its retention settings.
[[nodiscard]] metadata::NewTopic internal_topic_spec(const node::NodeConfig& config,
                                                     std::string_view name,
                                                     TopicSettings retention);

/// Appends the records to partition 0 of the topic on whichever node leads it, creating the topic
/// if needed. Returns an error message if the write is not acknowledged by the deadline.
[[nodiscard]] port::Task<std::expected<void, std::string>> append_internal_topic(
    node::Core* core, metadata::NewTopic topic, record::BatchBuilder records, Instant deadline);

}  // namespace dlog::control
