/// The one place where requests ask the rules. Which operation an API needs stands in api_table.cc.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "access/rule.h"
#include "access/rules.h"
#include "base/ids.h"
#include "kafka/request.h"
#include "metadata/alter_configs.h"
#include "node/metadata_snapshot.h"
#include "protocol/error_code.h"

namespace dlog::kafka {

[[nodiscard]] bool may(const Request& request, access::Operation operation,
                       access::ResourceType type, std::string_view name);
/// A super user, or the owner of the node's data folder.
[[nodiscard]] bool is_super(const Request& request);
[[nodiscard]] metadata::Author author_of(const Request& request);

// Whether the client may do to a topic, a group or the cluster what the request's API does to it. A
// refusal is noted in the audit.
[[nodiscard]] bool may_use_topic(const Request& request, std::string_view name);
[[nodiscard]] bool may_use_group(const Request& request, std::string_view group_id);
[[nodiscard]] bool may_use_cluster(const Request& request);

// For answers that list what there is: like the functions above, but a refusal is not noted.
[[nodiscard]] bool is_topic_listed(const Request& request, std::string_view name);
[[nodiscard]] bool is_group_listed(const Request& request, std::string_view group_id);
[[nodiscard]] bool is_cluster_described(const Request& request);

/// Whether there may be a topic that the client may do this to (KIP-679).
[[nodiscard]] bool may_any_topic(const Request& request, access::Operation operation);

/// kNone when the client may do what the request does to the configuration of a resource.
[[nodiscard]] protocol::ErrorCode check_config_access(const Request& request,
                                                      metadata::ConfigResource type,
                                                      std::string_view name);

/// Not asked for.
inline constexpr std::int32_t kNoOperations = INT32_MIN;
/// The operations that the client may do to the resource, a bit for each (KIP-430).
[[nodiscard]] std::int32_t allowed_operations(const Request& request, access::ResourceType type,
                                              std::string_view name);

/// A topic that a request names, or the error that its client gets in its place.
struct NamedTopic {
    const node::TopicView* topic = nullptr;
    protocol::ErrorCode error = protocol::ErrorCode::kNone;

    /// kNone when the partition is there.
    [[nodiscard]] protocol::ErrorCode error_of(std::int32_t partition) const {
        if (topic == nullptr) return error;
        return topic->has(partition) ? protocol::ErrorCode::kNone
                                     : protocol::ErrorCode::kUnknownTopicOrPartition;
    }
};

/// Without those that have an error in their place.
[[nodiscard]] std::vector<const node::TopicView*> found_among(std::span<const NamedTopic> topics);

/// A client that may not use the topic is told the same whether it exists or not.
[[nodiscard]] NamedTopic find_topic(const Request& request, const node::View& view,
                                    std::string_view name);
/// An id tells nothing of a topic, so one that exists is refused as such.
[[nodiscard]] NamedTopic find_topic(const Request& request, const node::View& view, TopicId id);

}  // namespace dlog::kafka
