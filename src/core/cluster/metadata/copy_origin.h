/// The setting `mirror.origin`, which identifies the original topic of a chain of mirror or
/// restored topics. Unlike `mirror.source`, it is kept when the mirror becomes a regular topic.
/// Live views use it to find their progress, and signed checkpoints to find the name of their log.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "metadata/config_definition.h"

namespace dlog::metadata {

inline constexpr std::string_view kMirrorOriginSetting = "mirror.origin";
/// The only transactional id that may write to a mirror or restored topic while it is being filled.
inline constexpr std::string_view kMirrorWriterSetting = "mirror.writer";

struct CopyOrigin {
    std::string cluster_id;
    std::string topic;
    TopicId topic_id;

    /// Returns `CLUSTER/TOPIC/ID`, with the id as 32 hexadecimal digits.
    [[nodiscard]] std::string text() const;
    [[nodiscard]] static std::optional<CopyOrigin> parse(std::string_view text);
    bool operator==(const CopyOrigin&) const = default;
};

/// Returns nullopt unless the origin topic is also called `name`. A copy with a different name may
/// coexist with its original, and must not be mistaken for it.
[[nodiscard]] std::optional<CopyOrigin> copy_origin_of(std::string_view name,
                                                       const ConfigMap& configs);

/// Formats a topic id as 32 hexadecimal digits.
[[nodiscard]] std::string topic_id_hex(TopicId id);
[[nodiscard]] std::optional<TopicId> parse_topic_id_hex(std::string_view text);

}  // namespace dlog::metadata
