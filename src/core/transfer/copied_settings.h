/// The topic settings that a copy treats specially.
#pragma once

#include <algorithm>
#include <string_view>

#include "client/copies.h"
#include "schema/descriptor_settings.h"
#include "schema/live.h"
#include "schema/pipeline.h"
#include "schema/pipeline_copy.h"

namespace dlog::transfer {

/// With the target's defaults for these settings, a copy could delete records early or reject
/// producers.
inline constexpr std::string_view kInheritedSettings[] = {
    "cleanup.policy",        "delete.retention.ms", "max.message.bytes", "message.timestamp.type",
    "min.compaction.lag.ms", "retention.bytes",     "retention.ms"};

/// Settings that are specific to one cluster's state or nodes. See `is_local_setting`. A copy
/// must not inherit the consent to delete its remote-only records, which its source may still have.
inline constexpr std::string_view kLocalSettings[] = {client::kMirrorSourceSetting,
                                                      schema::kLiveErrorSetting,
                                                      schema::kPipelineEnabledSetting,
                                                      "leader.replication.throttled.replicas",
                                                      "follower.replication.throttled.replicas",
                                                      "remote.log.delete.on.disable",
                                                      "remote.source"};

/// A copy of an unaligned pipeline is unaligned too, so that value is copied.
[[nodiscard]] inline bool is_local_setting(std::string_view name, std::string_view value) {
    return std::ranges::count(kLocalSettings, name) > 0 &&
           (name != schema::kPipelineEnabledSetting || value != schema::kUnalignedPipeline);
}

/// Settings that an update skips, because they are fixed at creation or specific to the target.
inline constexpr std::string_view kNotUpdatedSettings[] = {
    "compaction.strategy",
    "compaction.strategy.field",
    "compaction.strategy.header",
    "compaction.strategy.rule",
    "encryption",
    "follower.replication.throttled.replicas",
    "leader.replication.throttled.replicas",
    "live.error",
    "live.owner",
    "mirror.origin",
    "mirror.source",
    "remote.log.delete.on.disable",
    "remote.source",
    "replication.mode",
    "verification"};

/// The cleanup policy must match a table's model at all times, so they change together.
[[nodiscard]] inline bool changes_with_definition(std::string_view setting) {
    return schema::is_descriptor_setting(setting) || setting == "cleanup.policy";
}

/// True for the `mirror.source` of a federation's topics. Their writer is a process of this
/// cluster, so they are originals, and another `mirror.source` fences that writer.
[[nodiscard]] inline bool is_federated(std::string_view mirror_source) {
    return mirror_source.starts_with(client::kFederatedSourcePrefix);
}

}  // namespace dlog::transfer
