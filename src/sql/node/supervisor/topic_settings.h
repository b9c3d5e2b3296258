/// Access to the topic settings that are not part of the descriptor.
#pragma once

#include <string_view>

#include "node/metadata_snapshot.h"

namespace dlog::supervisor {

/// Returns the setting's raw value, or an empty string if it is not set.
[[nodiscard]] inline std::string_view setting_of(const node::TopicView& view,
                                                 std::string_view name) {
    const auto found = view.topic->configs.find(name);
    return found == view.topic->configs.end() ? std::string_view() : found->second;
}

}  // namespace dlog::supervisor
