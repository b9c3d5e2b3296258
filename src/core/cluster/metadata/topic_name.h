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

/// The audit log. Only super users can read it, and no client can write to it or delete from it.
inline constexpr std::string_view kAuditTopicName = "__audit";

/// The log of signed checkpoints of verified topics. Only nodes write to it.
inline constexpr std::string_view kCheckpointsTopicName = "__checkpoints";

/// The autopilot's decisions. Only super users can read them, and only nodes write them.
inline constexpr std::string_view kAutopilotTopicName = "__autopilot";

/// Trace spans awaiting tail sampling. Only super users can read them, and only nodes write them.
inline constexpr std::string_view kPendingSpansTopicName = "__pending_spans";

/// Returns an error message if `name` is not a legal topic name.
[[nodiscard]] std::expected<void, std::string> check_topic_name(std::string_view name);

/// Also rejects the names that are reserved for hidden topics.
[[nodiscard]] std::expected<void, std::string> check_name_for_new_topic(std::string_view name);

/// True when `name` has a '.' or a '_', which metric names cannot tell apart.
[[nodiscard]] bool may_collide(std::string_view name);

/// Returns the name with every '.' replaced by '_', except in a tenant's prefix. Two topics with
/// the same collision key cannot coexist.
[[nodiscard]] std::string collision_key(std::string_view name);

/// Returns true for topics that are marked as internal in responses to clients.
[[nodiscard]] bool is_internal_topic(std::string_view name);

/// Returns true for topics restricted to super users, regardless of ACLs.
[[nodiscard]] bool is_for_super_users(std::string_view name);

}  // namespace dlog::metadata
