/// All ACL checks of Kafka requests. api_table.cc lists the operation that each API needs.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "access/rule.h"
#include "base/ids.h"
#include "kafka/request.h"
#include "metadata/alter_configs.h"
#include "node/metadata_snapshot.h"
#include "protocol/error_code.h"

namespace dlog::kafka {

[[nodiscard]] bool may(const Request& request, access::Operation operation,
                       access::ResourceType type, std::string_view name);
/// Whether the caller is a super user or the owner of the node's data directory.
[[nodiscard]] bool is_super(const Request& request);
[[nodiscard]] metadata::Author author_of(const Request& request);

// Whether the ACLs allow the API's operation on the topic, group or cluster. A denial is audited.
[[nodiscard]] bool may_use_topic(const Request& request, std::string_view name);
[[nodiscard]] bool may_use_group(const Request& request, std::string_view group_id);
[[nodiscard]] bool may_use_cluster(const Request& request);

/// Returns the tenant that the caller administers, or an empty string.
[[nodiscard]] std::string_view administered_tenant(const Request& request);
/// Like `may_use_cluster`, but a tenant's administrator also passes if `tenant` is its own.
[[nodiscard]] bool may_administer(const Request& request, std::string_view tenant);

// Like the `may_use_` functions, but a denial is not audited. For responses that list resources.
// Hidden topics are never listed.
[[nodiscard]] bool is_topic_listed(const Request& request, std::string_view name);
[[nodiscard]] bool is_group_listed(const Request& request, std::string_view group_id);
[[nodiscard]] bool is_cluster_described(const Request& request);

/// Whether the ACLs allow the operation on at least one possible topic (KIP-679).
[[nodiscard]] bool may_any_topic(const Request& request, access::Operation operation);

/// Returns kNone if the client may perform the request's operation on the resource's configuration.
[[nodiscard]] protocol::ErrorCode check_config_access(const Request& request,
                                                      metadata::ConfigResource type,
                                                      std::string_view name);

/// The value of an authorized operations field that the client did not request.
inline constexpr std::int32_t kNoOperations = INT32_MIN;
/// Returns the client's authorized operations on the resource as a bit field (KIP-430).
[[nodiscard]] std::int32_t allowed_operations(const Request& request, access::ResourceType type,
                                              std::string_view name);

/// A topic named in a request, or the error to return for it.
struct NamedTopic {
    const node::TopicView* topic = nullptr;
    protocol::ErrorCode error = protocol::ErrorCode::kNone;

    /// Returns kNone if the partition exists.
    [[nodiscard]] protocol::ErrorCode error_of(std::int32_t partition) const {
        if (topic == nullptr) return error;
        return topic->has(partition) ? protocol::ErrorCode::kNone
                                     : protocol::ErrorCode::kUnknownTopicOrPartition;
    }
};

/// Returns the topics that were found without an error.
[[nodiscard]] std::vector<const node::TopicView*> found_among(std::span<const NamedTopic> topics);

/// True for backups and mirrors. They go by id, so they reach hidden topics, and may address any
/// topic by its reserved name (metadata/catalog/hidden_names.h).
[[nodiscard]] bool is_copy_client(const Request& request);
/// Returns the current name of the topic that the client addresses as `name`. SQL and table files
/// also read by reserved names.
[[nodiscard]] std::string_view addressed_name(const Request& request,
                                              const node::MetadataSnapshot& view,
                                              std::string_view name);

/// True if a node without a metadata lease (node/health.h) must reject the whole request.
[[nodiscard]] bool needs_metadata_lease(const Request& request);

/// An unauthorized client gets the same error whether or not the topic exists.
[[nodiscard]] NamedTopic find_topic(const Request& request, const node::MetadataSnapshot& view,
                                    std::string_view name);
/// A topic id reveals nothing, so unknown and unauthorized topics get different errors.
[[nodiscard]] NamedTopic find_topic(const Request& request, const node::MetadataSnapshot& view,
                                    TopicId id);

}  // namespace dlog::kafka
