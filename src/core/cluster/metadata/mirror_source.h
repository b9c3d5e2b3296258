/// The settings that make a topic a mirror of another log, and a cluster a fenced source.
#pragma once

#include <string_view>

#include "metadata/config_definition.h"

namespace dlog::metadata {

inline constexpr std::string_view kMirrorSourceSetting = "mirror.source";
/// A dynamic setting of the whole cluster, which arms automatic site failover.
inline constexpr std::string_view kSiteLeaseSetting = "mirror.site.lease";

/// Returns an empty string if the topic is not a mirror.
[[nodiscard]] inline std::string_view mirror_source_of(const ConfigMap& topic) {
    const auto found = topic.find(kMirrorSourceSetting);
    return found == topic.end() ? std::string_view() : std::string_view(found->second);
}

}  // namespace dlog::metadata
