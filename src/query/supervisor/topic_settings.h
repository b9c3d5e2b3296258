/// The settings of a topic that SQL reads as text.
#pragma once

#include <string_view>

#include "node/metadata_snapshot.h"

namespace dlog::supervisor {

/// The setting with the SELECT of a topic that is a view.
inline constexpr std::string_view kViewSetting = "view";

/// Returns the setting as it was written, or an empty text if the topic has none.
[[nodiscard]] inline std::string_view setting_of(const node::TopicView& view,
                                                 std::string_view name) {
    const auto found = view.topic->configs.find(name);
    return found == view.topic->configs.end() ? std::string_view() : found->second;
}

}  // namespace dlog::supervisor
