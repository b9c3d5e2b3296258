/// The controller's decisions: a state and a request give the records to append, and the reply to
/// send once they are committed. Time and randomness are arguments; nothing here keeps state.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "consensus/quorum/configuration.h"
#include "metadata/authors.h"
#include "metadata/config_definition.h"
#include "metadata/records.h"
#include "protocol/error_code.h"

namespace dlog::metadata {

class State;

/// Kafka's limit on the partitions that one request makes.
inline constexpr std::int32_t kPartitionsPerRequestMax = 10'000;

/// The most replicas of a partition: a Raft group has no more voters.
inline constexpr std::size_t kReplicationFactorMax = consensus::kVotersMost;

/// Default values for settings that a request leaves out.
struct Defaults {
    std::int32_t num_partitions = 1;
    std::int16_t replication_factor = 1;  ///< default.replication.factor
    /// The least number of other nodes that a node shares data with; 0: as few as copysets need.
    std::size_t scatter_width = 0;
    /// True if partitions are replicated. If false, requests that need replication are refused.
    bool is_clustered = false;
    /// The broker's settings, which topics fall back on.
    const ConfigMap& broker;
};

template <class Reply>
struct Decision {
    std::vector<Record> records;
    Reply reply;
};

/// A refusal: Kafka's error code and a message of ours.
struct Refusal {
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    std::string message;
};

[[nodiscard]] inline std::unexpected<Refusal> refuse(protocol::ErrorCode code,
                                                     std::string message) {
    return std::unexpected(Refusal{code, std::move(message)});
}

/// A decision that writes no records.
[[nodiscard]] inline Decision<Refusal> rejection(protocol::ErrorCode code, std::string message) {
    return {.records = {}, .reply = {code, std::move(message)}};
}

struct NewTopic {
    std::string name;
    std::int32_t partition_count = -1;     ///< -1: the default
    std::int16_t replication_factor = -1;  ///< -1: the default
    /// By partition number; when given, the two counts above must be -1.
    std::vector<std::pair<std::int32_t, std::vector<NodeId>>> assignments;
    std::vector<std::pair<std::string, std::optional<std::string>>> configs;
};

struct CreateTopics {
    std::vector<NewTopic> topics;
    bool validate_only = false;
    Author author = {};
};

struct CreatedTopic {
    std::string name;
    TopicId id;  ///< Zero when only validated.
    std::int32_t partition_count = 0;
    std::int16_t replication_factor = 0;
    ConfigMap configs;
};

/// One result for each topic in the request, in order.
using CreateTopicsReply = std::vector<std::pair<std::string, std::expected<CreatedTopic, Refusal>>>;

/// `ids` has one random id for each topic in the request.
[[nodiscard]] Decision<CreateTopicsReply> decide(const State& state, const CreateTopics& request,
                                                 const Defaults& defaults,
                                                 std::span<const TopicId> ids);

/// A topic by its name or by its id.
struct TopicReference {
    std::string name;  ///< Empty if the topic is named by its id.
    TopicId id;
};

struct DeleteTopics {
    std::vector<TopicReference> topics;
};

struct DeletedTopic {
    std::string name;
    TopicId id;
    Refusal refusal;  ///< kNone if the topic was deleted.
};

using DeleteTopicsReply = std::vector<DeletedTopic>;

[[nodiscard]] Decision<DeleteTopicsReply> decide(const State& state, const DeleteTopics& request);

struct MorePartitions {
    std::string name;
    std::int32_t count = 0;  ///< The new total.
    std::optional<std::vector<std::vector<NodeId>>> assignments;
};

struct CreatePartitions {
    std::vector<MorePartitions> topics;
    bool validate_only = false;
};

/// One result for each topic in the request, in order.
using CreatePartitionsReply = std::vector<std::pair<std::string, Refusal>>;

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
