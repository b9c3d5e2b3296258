/// Topics that nodes write for themselves, such as `__audit`.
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

/// Such a topic, before it is made: one partition, whose records can be proven. `retention` says
/// how long they stay.
[[nodiscard]] metadata::NewTopic own_topic(const node::NodeConfig& config, std::string_view name,
                                           TopicSettings retention);

/// Appends the records to partition 0 of the topic, whichever node leads it, and makes the topic
/// first if it is not there. Returns the reason in words if they are not known to be written by the
/// deadline.
[[nodiscard]] port::Task<std::expected<void, std::string>> write_own_topic(
    node::Core* core, metadata::NewTopic topic, record::BatchBuilder records, Instant deadline);

}  // namespace dlog::control
