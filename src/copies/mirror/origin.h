/// The value that a mirror gives to a topic's `mirror.source`. It is all the state that a mirror
/// keeps.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace dlog::mirror {

/// Names a topic of another cluster. A topic that is deleted and made again has another id, so its
/// records never go into the copy of the old one.
struct Origin {
    enum class Stage : std::uint8_t {
        kFollows,  ///< Mirrors append to this topic.
        /// This topic is fenced, and the other one gets its last records.
        kTakeover,
        /// This topic is fenced, and is compared with the other one before it follows.
        kReturn,
    };

    std::string cluster;
    std::string topic;  ///< The topic's id, as Kafka's tools print it.
    Stage stage = Stage::kFollows;
    bool is_being_promoted = false;

    [[nodiscard]] static Origin of(std::string cluster, TopicId topic,
                                   Stage stage = Stage::kFollows);
    /// Returns nothing for a text that no mirror has written, such as that of a restore.
    [[nodiscard]] static std::optional<Origin> parse(std::string_view text);
    /// "mirror:CLUSTER/TOPIC", or with "takeover:" or "return:".
    [[nodiscard]] std::string text() const;
    bool operator==(const Origin&) const = default;
};

/// Begins the `mirror.source` of a topic with saved records. It stays read-only, and at its site.
inline constexpr std::string_view kSavedPrefix = "saved:";

}  // namespace dlog::mirror
