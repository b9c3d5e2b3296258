/// The topic settings of tiered storage (KIP-405, KIP-950, KIP-1241), and their validation.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "metadata/authors.h"
#include "metadata/config_definition.h"
#include "metadata/topic_spec.h"

namespace dlog::metadata {

struct TopicState;

inline constexpr std::string_view kRemoteStorageSetting = "remote.storage.enable";
/// Names the objects of another cluster that hold the topic's history.
inline constexpr std::string_view kRemoteSourceSetting = "remote.source";
/// Kafka's broker setting. A node sets it to true by itself if it has an object store.
inline constexpr std::string_view kRemoteSystemSetting = "remote.log.storage.system.enable";

/// The effective settings of a topic. See `storage::TierConfig` for their meaning.
struct TopicTiering {
    bool is_enabled = false;
    bool is_copy_disabled = false;
    bool deletes_on_disable = false;
    std::string source = {};
    std::int64_t local_retention_ms = -2;
    std::int64_t local_retention_bytes = -2;
    std::int64_t copy_lag_ms = 0;
    std::int64_t copy_lag_bytes = -1;
};

/// Each setting must be valid by itself.
[[nodiscard]] TopicTiering tiering_of(const ConfigMap& topic, const ConfigMap& broker);

/// Validates the constraints between a topic's settings.
[[nodiscard]] std::expected<void, std::string> check_tiering(TopicSpec topic,
                                                             const ConfigMap& broker);

/// Validates a change of a topic's settings; `present` is null for a new topic. Gives a tiered
/// topic its own cleanup.policy, so that a later broker default cannot compact it.
[[nodiscard]] std::expected<void, std::string> change_tiering(const Author& author,
                                                              const TopicState* present,
                                                              TopicDraft& next,
                                                              const ConfigMap& broker);

}  // namespace dlog::metadata
