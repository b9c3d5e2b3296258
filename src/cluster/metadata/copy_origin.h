/// The setting that names the first topic in a line of copies. Unlike `mirror.source` it stays when
/// a copy is promoted. Live views find their progress by it, and checkpoints their log's name.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "metadata/config_definition.h"

namespace dlog::metadata {

inline constexpr std::string_view kMirrorOriginSetting = "mirror.origin";
/// The only transactional id that may write to a copy that is being filled.
inline constexpr std::string_view kMirrorWriterSetting = "mirror.writer";

struct CopyOrigin {
    std::string cluster_id;
    std::string topic;
    TopicId topic_id;

    /// `CLUSTER/TOPIC/ID`, with the id as 32 hexadecimal digits.
    [[nodiscard]] std::string text() const;
    [[nodiscard]] static std::optional<CopyOrigin> parse(std::string_view text);
    bool operator==(const CopyOrigin&) const = default;
};

/// Returns nothing unless the setting names a topic called `name`. A copy under another name may
/// live beside its original, and must not be taken for it.
[[nodiscard]] std::optional<CopyOrigin> copy_origin_of(std::string_view name,
                                                       const ConfigMap& configs);

/// 32 hexadecimal digits.
[[nodiscard]] std::string topic_id_hex(TopicId id);
[[nodiscard]] std::optional<TopicId> parse_topic_id_hex(std::string_view text);

}  // namespace dlog::metadata
