/// The topics that DLog itself uses, and how they differ from users' topics.
#pragma once

#include <cstdint>
#include <string_view>

namespace dlog {

inline constexpr std::string_view kMetadataTopicName = "__cluster_metadata";
inline constexpr std::string_view kOffsetsTopicName = "__consumer_offsets";
inline constexpr std::string_view kTransactionsTopicName = "__transaction_state";
inline constexpr std::string_view kAuditTopicName = "__audit";
inline constexpr std::string_view kAutopilotTopicName = "__autopilot";
/// The signed checkpoints of verified topics.
inline constexpr std::string_view kCheckpointsTopicName = "__checkpoints";
/// The lists of remote segments. A lost entry would hide records that are only in the object store.
inline constexpr std::string_view kTiersTopicName = "__tiers";
/// Trace spans that await tail sampling.
inline constexpr std::string_view kPendingSpansTopicName = "__pending_spans";
/// SQL's NOTIFY: the key is the channel, and the value is the payload.
inline constexpr std::string_view kNotificationsTopicName = "__notifications";
inline constexpr std::string_view kSchemasTopicName = "_schemas";
/// A record lets a WireGuard key authenticate as any user (docs/formats/tunnel.md).
inline constexpr std::string_view kTunnelTopicName = "_dlog_tunnel";
/// A failover relies on every topic with such a name, so only mirrors may create them.
inline constexpr std::string_view kMirrorJournalPrefix = "__mirror.";
/// A record makes a mirror delete or keep users and ACLs (docs/formats/mirror-journal.md).
inline constexpr std::string_view kMirrorInventoryPrefix = "__mirror.users.";

struct SystemTopic {
    enum Access : std::uint8_t {
        kAcls,          ///< Topic ACLs apply. They do not with the other values.
        kReadOnly,      ///< Only super users have access, and they cannot write or delete.
        kNodesWrite,    ///< Only super users have access, and only nodes write.
        kClusterAlter,  ///< Each operation needs Alter on the cluster, as setting a password does.
    };
    enum Cleanup : std::uint8_t { kAnyPolicy, kCompact, kCompactWithoutDelete };

    std::string_view name;  ///< A prefix if it ends with a dot.
    /// Kafka's flag. Listings hide the topic, and a client must opt in to change it.
    bool is_internal = false;
    Access access = kAcls;
    Cleanup cleanup = kAnyPolicy;  ///< The cleanup.policy that the topic must have.
    bool is_copied = false;        ///< Whether backups and mirrors may include it.
};

/// The first match applies.
inline constexpr SystemTopic kSystemTopics[] = {
    {.name = kMetadataTopicName, .is_internal = true, .access = SystemTopic::kReadOnly},
    {.name = kOffsetsTopicName, .is_internal = true, .cleanup = SystemTopic::kCompact},
    {.name = kTransactionsTopicName, .is_internal = true, .cleanup = SystemTopic::kCompact},
    {.name = kAuditTopicName, .is_internal = true, .access = SystemTopic::kReadOnly},
    {.name = kAutopilotTopicName, .is_internal = true, .access = SystemTopic::kReadOnly},
    {.name = kCheckpointsTopicName, .is_internal = true},
    {.name = kTiersTopicName, .is_internal = true, .cleanup = SystemTopic::kCompactWithoutDelete},
    {.name = kPendingSpansTopicName, .access = SystemTopic::kNodesWrite},
    // Notifications are short-lived, and meant only for one cluster's sessions.
    {.name = kNotificationsTopicName},
    {.name = kSchemasTopicName, .cleanup = SystemTopic::kCompactWithoutDelete, .is_copied = true},
    {.name = kTunnelTopicName, .access = SystemTopic::kClusterAlter, .is_copied = true},
    {.name = kMirrorInventoryPrefix, .access = SystemTopic::kClusterAlter},
    {.name = kMirrorJournalPrefix},
    // Only Apache Kafka creates these, and it can be the source of a copy.
    {.name = "__share_group_state", .is_internal = true},
    {.name = "__remote_log_metadata"},
};

/// Returns the topic's row, or the properties of a user's topic, with an empty name.
[[nodiscard]] constexpr SystemTopic topic_properties(std::string_view name) {
    if (name.starts_with('_')) {
        for (const SystemTopic& row : kSystemTopics) {
            if (row.name.ends_with('.') ? name.starts_with(row.name) : name == row.name) return row;
        }
    }
    return {.name = {}, .is_copied = true};
}

[[nodiscard]] constexpr bool is_system_topic(std::string_view name) {
    return !topic_properties(name).name.empty();
}

/// As in Kafka, a user can create a topic with this prefix, but several features exclude it.
[[nodiscard]] constexpr bool has_system_prefix(std::string_view name) {
    return name.starts_with("__");
}

[[nodiscard]] constexpr bool is_for_super_users(std::string_view name) {
    const SystemTopic::Access access = topic_properties(name).access;
    return access == SystemTopic::kReadOnly || access == SystemTopic::kNodesWrite;
}

/// True if nodes, rather than clients, write the topic's records.
[[nodiscard]] constexpr bool is_written_by_nodes(std::string_view name) {
    return topic_properties(name).is_internal || is_for_super_users(name);
}

}  // namespace dlog
