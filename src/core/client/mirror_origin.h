/// The value of a mirror topic's `mirror.source` setting, which identifies its source.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace dlog::client {

/// Identifies a topic in another cluster. A recreated topic has a new id, so its records are never
/// appended to the mirror of the old one.
struct MirrorOrigin {
    enum class Stage : std::uint8_t {
        kFollows,  ///< Mirrors append to this topic.
        /// This topic is read-only during a failover, while the topic in the other cluster receives
        /// its last records.
        kFailover,
        /// This topic is read-only during a failback. It is compared with the other cluster's
        /// topic, and then mirrors it.
        kReturn,
    };

    std::string cluster;
    std::string topic;  ///< The topic's id, as Kafka's tools print it.
    Stage stage = Stage::kFollows;
    bool is_being_promoted = false;

    [[nodiscard]] static MirrorOrigin of(std::string cluster, TopicId topic,
                                         Stage stage = Stage::kFollows);
    /// Returns nothing for a value that no mirror wrote, such as that of a restore.
    [[nodiscard]] static std::optional<MirrorOrigin> parse(std::string_view text);
    /// Returns "mirror:CLUSTER/TOPIC". The other stages use the prefixes "takeover:" and "return:".
    [[nodiscard]] std::string text() const;
    bool operator==(const MirrorOrigin&) const = default;
};

/// The `mirror.source` prefix of a topic that holds records saved by a failback. Such a topic stays
/// read-only and is never mirrored.
inline constexpr std::string_view kSavedPrefix = "saved:";

}  // namespace dlog::client
