/// The reserved names of hidden topics. A hidden topic still has a name, so that everything that
/// addresses topics by name works on it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace dlog::metadata {

/// Returns `dlog-hidden-ID`, with the id as 32 hexadecimal digits.
[[nodiscard]] std::string hidden_name(TopicId id);
/// The inverse of `hidden_name`. It ignores case, as SQL does. Returns nullopt for any other name.
[[nodiscard]] std::optional<TopicId> hidden_topic_id(std::string_view name);
/// No request can give a topic such a name.
[[nodiscard]] inline bool is_hidden_name(std::string_view name) {
    return hidden_topic_id(name).has_value();
}

}  // namespace dlog::metadata
