/// Rules for topic names.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace dlog::metadata {

/// Kafka's limit; it leaves room for "-<partition>" and a suffix in a file name of 255 bytes.
inline constexpr std::size_t kTopicNameLengthMax = 249;

/// The topic that holds the controller's own records.
inline constexpr std::string_view kMetadataTopicName = "__cluster_metadata";

/// The audit log: only super users read it, and no client writes to it or deletes from it.
inline constexpr std::string_view kAuditTopicName = "__audit";

/// The log of what the cluster has signed for its verified topics, which only nodes write.
inline constexpr std::string_view kCheckpointsTopicName = "__checkpoints";

/// Spans that wait for tail sampling. Only super users see them, and only nodes write them.
inline constexpr std::string_view kPendingSpansTopicName = "__pending_spans";

/// Returns the reason in words if `name` is not a legal topic name.
[[nodiscard]] std::expected<void, std::string> check_topic_name(std::string_view name);

/// True when `name` has a '.' or a '_', which metric names cannot tell apart.
[[nodiscard]] bool may_collide(std::string_view name);

/// The name with every '.' replaced by '_': two topics with equal collision keys may not exist
/// together.
[[nodiscard]] std::string collision_key(std::string_view name);

/// Topics that brokers keep for themselves; clients see them marked as internal.
[[nodiscard]] bool is_internal_topic(std::string_view name);

/// Topics that are for super users alone, whatever the access rules say.
[[nodiscard]] bool is_for_super_users(std::string_view name);

}  // namespace dlog::metadata
