/// The setting that makes a topic a mirror of another log.
#pragma once

#include <string_view>

#include "metadata/config_definition.h"

namespace dlog::metadata {

inline constexpr std::string_view kMirrorSourceSetting = "mirror.source";

/// Returns an empty string if the topic is not a mirror.
[[nodiscard]] inline std::string_view mirror_source_of(const ConfigMap& topic) {
    const auto found = topic.find(kMirrorSourceSetting);
    return found == topic.end() ? std::string_view() : std::string_view(found->second);
}

}  // namespace dlog::metadata
