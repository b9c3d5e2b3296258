/// The controller's decision functions: each maps a state and a request to the records to append
/// and the reply to send once they are committed. Time and randomness are arguments; the functions
/// are pure.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "consensus/quorum/configuration.h"
#include "metadata/authors.h"
#include "metadata/config_definition.h"
#include "metadata/records.h"
#include "protocol/error_code.h"
#include "schema/descriptor.h"

namespace dlog::metadata {

class State;

/// Kafka's limit on the number of partitions that one request may create.
inline constexpr std::int32_t kPartitionsPerRequestMax = 10'000;

/// The maximum replication factor, which is the maximum number of voters in a Raft group.
inline constexpr std::size_t kReplicationFactorMax = consensus::kVotersMax;

/// Default values for settings that a request leaves out.
struct Defaults {
    std::int32_t num_partitions = 1;
    std::int16_t replication_factor = 1;  ///< default.replication.factor
    /// The minimum number of other nodes that a node shares partitions with; 0 selects the default,
    /// 2 * (replication factor - 1).
    std::size_t scatter_width = 0;
    /// True if partitions are replicated. If false, requests that need replication are rejected.
    bool is_clustered = false;
    bool has_proofs = true;  ///< False in a build that cannot verify or encrypt topics.
    /// The broker settings, from which topics inherit defaults.
    const ConfigMap& broker;
    /// The nodes that the controller cannot reach.
    std::vector<NodeId> down = {};
};

template <class Reply>
struct Decision {
    std::vector<Record> records;
    Reply reply;
};

/// The result of a request: a Kafka error code and a DLog error message.
struct Rejection {
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    std::string message;
};

[[nodiscard]] inline std::unexpected<Rejection> reject(protocol::ErrorCode code,
                                                       std::string message) {
    return std::unexpected(Rejection{code, std::move(message)});
}

/// A decision that writes no records.
[[nodiscard]] inline Decision<Rejection> rejection(protocol::ErrorCode code, std::string message) {
    return {.records = {}, .reply = {code, std::move(message)}};
}

struct NewTopic {
    std::string name;
    std::int32_t partition_count = -1;     ///< -1 selects the default.
    std::int16_t replication_factor = -1;  ///< -1 selects the default.
    /// Manual assignments by partition number. If given, the two counts above must be -1.
    std::vector<std::pair<std::int32_t, std::vector<NodeId>>> assignments;
    std::vector<std::pair<std::string, std::optional<std::string>>> configs;
};

struct CreateTopics {
    std::vector<NewTopic> topics;
    bool validate_only = false;
    Author author = {};   ///< Becomes the owner.
    HybridTime now = {};  ///< Set by the controller.
};

struct CreatedTopic {
    std::string name;
    TopicId id;  ///< Zero for a validate-only request.
    std::int32_t partition_count = 0;
    std::int16_t replication_factor = 0;
    ConfigMap configs;
    schema::SharedDescriptor descriptor = {};
};

/// One result for each topic in the request, in order.
using CreateTopicsReply =
    std::vector<std::pair<std::string, std::expected<CreatedTopic, Rejection>>>;

/// `ids` has one random id for each topic in the request.
[[nodiscard]] Decision<CreateTopicsReply> decide(const State& state, const CreateTopics& request,
                                                 const Defaults& defaults,
                                                 std::span<const TopicId> ids);

/// Identifies a topic by name or by id.
struct TopicReference {
    std::string name;  ///< Empty if the topic is identified by id.
    TopicId id;
};

struct DeleteTopics {
    std::vector<TopicReference> topics;
};

struct DeletedTopic {
    std::string name;
    TopicId id;
    Rejection rejection;  ///< kNone if the topic was deleted.
};

using DeleteTopicsReply = std::vector<DeletedTopic>;

[[nodiscard]] Decision<DeleteTopicsReply> decide(const State& state, const DeleteTopics& request);

struct MorePartitions {
    std::string name;
    std::int32_t count = 0;  ///< The new total.
    std::optional<std::vector<std::vector<NodeId>>> assignments;
    /// For partitioning=range: the partition to split, or the two to merge.
    std::vector<std::int32_t> parents = {};
};

struct CreatePartitions {
    std::vector<MorePartitions> topics;
    bool validate_only = false;
};

/// One result for each topic in the request, in order.
using CreatePartitionsReply = std::vector<std::pair<std::string, Rejection>>;

[[nodiscard]] Decision<CreatePartitionsReply> decide(const State& state,
                                                     const CreatePartitions& request,
                                                     const Defaults& defaults);

struct AllocateProducerIds {
    NodeId node;
    std::int32_t count = 1000;
};

struct ProducerIdBlock {
    std::int64_t first = 0;
    std::int32_t count = 0;
};

[[nodiscard]] Decision<ProducerIdBlock> decide(const State& state,
                                               const AllocateProducerIds& request);

}  // namespace dlog::metadata
