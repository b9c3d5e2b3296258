/// The source of a recovered topic: a topic of another cluster in the same object store.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "metadata/copy_origin.h"
#include "tiers/remote_segment.h"

namespace dlog::tierrecovery {

struct Source {
    std::string cluster_id;
    TopicId topic_id;

    /// Returns the value of `remote.source`, "CLUSTER/TOPIC-ID", which the topic keeps for good.
    [[nodiscard]] std::string text() const {
        return cluster_id + '/' + metadata::topic_id_hex(topic_id);
    }
    /// Returns the value of `mirror.source`, which the topic has until it is promoted.
    [[nodiscard]] std::string mirror_source() const { return "tier:" + text(); }

    /// Parses `text()`, or the beginning of an object's name.
    [[nodiscard]] static std::optional<Source> parse(std::string_view text) {
        const std::size_t slash = text.find('/');
        if (slash == std::string_view::npos || !tiers::is_valid_cluster_id(text.substr(0, slash))) {
            return std::nullopt;
        }
        const std::string_view rest = text.substr(slash + 1);
        const auto id = metadata::parse_topic_id_hex(rest.substr(0, rest.find('/')));
        if (!id) return std::nullopt;
        return Source{.cluster_id = std::string(text.substr(0, slash)), .topic_id = *id};
    }
    auto operator<=>(const Source&) const = default;
};

/// A leader's error has this text if its store lacks the source. The command line looks for it.
inline constexpr std::string_view kNoSourceText = " has no valid manifest in ";

/// The limit guards against a forged manifest, because every 2^31 offsets cost each replica a log
/// segment.
inline constexpr Offset kSourceEndMax{std::int64_t{1} << 46};

}  // namespace dlog::tierrecovery
