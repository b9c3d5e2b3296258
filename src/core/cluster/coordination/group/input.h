/// Inputs and effects of the group coordinator for one partition of __consumer_offsets. Requests
/// are unmodified Kafka messages. Views in them are valid only during the call.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "base/buffer.h"
#include "base/hash_ranges.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "coordination/decision.h"
#include "coordination/deleted_topic.h"
#include "coordination/group/share_progress.h"
#include "protocol/messages/consumer_group_describe.h"
#include "protocol/messages/consumer_group_heartbeat.h"
#include "protocol/messages/delete_groups.h"
#include "protocol/messages/describe_groups.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/leave_group.h"
#include "protocol/messages/list_groups.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/offset_delete.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/share_group_describe.h"
#include "protocol/messages/share_group_heartbeat.h"
#include "protocol/messages/streams_group_describe.h"
#include "protocol/messages/streams_group_heartbeat.h"
#include "protocol/messages/sync_group.h"

namespace dlog::coordination {

/// Decides which topics a client may describe.
class TopicPrivileges {
  public:
    virtual ~TopicPrivileges() = default;
    [[nodiscard]] virtual bool may_describe(std::string_view topic) const = 0;
};

/// The client of a request.
struct Caller {
    std::string_view client_id;
    /// In Kafka's format: "/127.0.0.1".
    std::string_view host;
    /// If null, the caller may describe all topics.
    const TopicPrivileges* privileges = nullptr;

    [[nodiscard]] bool may_describe(std::string_view topic) const {
        return privileges == nullptr || privileges->may_describe(topic);
    }
};

/// The transaction coordinator's commit or abort decision for a producer.
struct TransactionEnd {
    Producer producer;
    std::int32_t coordinator_epoch = 0;
    bool is_commit = false;
    HybridTime commit_time = {};
};

// Each input event has its own struct. A request for several groups is split into one input per
// group.

struct Join {
    Ticket ticket = 0;
    Caller caller;
    std::int16_t version = 0;
    const protocol::JoinGroupRequest& request;
};
struct Sync {
    Ticket ticket = 0;
    const protocol::SyncGroupRequest& request;
    Caller caller = {};  ///< Only its privileges are set.
};
struct Heartbeat {
    Ticket ticket = 0;
    const protocol::HeartbeatRequest& request;
    Caller caller = {};  ///< Only its privileges are set.
};
struct Leave {
    Ticket ticket = 0;
    /// The driver converts versions below 3 to version 3, with a single entry in `members`.
    const protocol::LeaveGroupRequest& request;
};
/// The driver has already rejected and removed unknown topics. Topic names are filled in even if
/// the request used topic ids.
struct Commit {
    Ticket ticket = 0;
    const protocol::OffsetCommitRequest& request;
    /// The request version, which determines the error for an unknown group.
    std::int16_t version = 0;
    /// Set for TxnOffsetCommit (KIP-447). The offsets take effect when the transaction commits.
    std::optional<Producer> producer = {};
};
/// Applies or discards the offsets that were committed in the transaction.
struct EndTransaction {
    Ticket ticket = 0;
    TransactionEnd end;
};
/// Fetches the offsets of one group. Topic names are filled in even if the request used topic ids.
struct FetchOffsets {
    Ticket ticket = 0;
    const protocol::OffsetFetchRequest::OffsetFetchRequestGroup& request;
    /// If set, partitions with an offset in an open transaction return an error (KIP-447).
    bool requires_stable = false;
};
struct DeleteOffsets {
    Ticket ticket = 0;
    const protocol::OffsetDeleteRequest& request;
};
struct Describe {
    Ticket ticket = 0;
    std::string_view group_id;
};
struct List {
    Ticket ticket = 0;
    const protocol::ListGroupsRequest& request;
};
struct Delete {
    Ticket ticket = 0;
    std::string_view group_id;
};
struct ConsumerHeartbeat {
    Ticket ticket = 0;
    Caller caller;
    const protocol::ConsumerGroupHeartbeatRequest& request;
};
struct ConsumerDescribe {
    Ticket ticket = 0;
    std::string_view group_id;
};
struct ShareHeartbeat {
    Ticket ticket = 0;
    Caller caller;
    const protocol::ShareGroupHeartbeatRequest& request;
};
struct ShareDescribe {
    Ticket ticket = 0;
    std::string_view group_id;
};
struct StreamsHeartbeat {
    Ticket ticket = 0;
    Caller caller;
    const protocol::StreamsGroupHeartbeatRequest& request;
};
struct StreamsDescribe {
    Ticket ticket = 0;
    std::string_view group_id;
};
/// Deletes all committed offsets of these deleted topics.
struct TopicsDeleted {
    const std::vector<DeletedTopic>& topics;
};
/// Sent when `Effects::wake_at` is reached.
struct Tick {};

using Input =
    std::variant<Join, Sync, Heartbeat, Leave, Commit, EndTransaction, FetchOffsets, DeleteOffsets,
                 Describe, List, Delete, ConsumerHeartbeat, ConsumerDescribe, ShareHeartbeat,
                 ShareDescribe, WriteShareProgress, ReadShareProgress, StreamsHeartbeat,
                 StreamsDescribe, TopicsDeleted, Tick>;

/// The reply to EndTransaction, sent once the marker is written.
struct TransactionEnded {};

struct StreamsHeartbeatReply {
    protocol::StreamsGroupHeartbeatResponse response;
    /// The internal topics that the driver should create with the member's privileges.
    std::vector<protocol::StreamsGroupHeartbeatRequest::TopicInfo> missing_topics = {};
};

/// The response to one request. Its type depends on the request.
using Message = std::variant<
    protocol::JoinGroupResponse, protocol::SyncGroupResponse, protocol::HeartbeatResponse,
    protocol::LeaveGroupResponse, protocol::OffsetCommitResponse,
    protocol::OffsetFetchResponse::OffsetFetchResponseGroup, protocol::OffsetDeleteResponse,
    protocol::DescribeGroupsResponse::DescribedGroup, protocol::ListGroupsResponse,
    protocol::DeleteGroupsResponse::DeletableGroupResult, protocol::ConsumerGroupHeartbeatResponse,
    protocol::ConsumerGroupDescribeResponse::DescribedGroup, protocol::ShareGroupHeartbeatResponse,
    protocol::ShareGroupDescribeResponse::DescribedGroup, ShareProgressReply, ShareGroupProgress,
    StreamsHeartbeatReply, protocol::StreamsGroupDescribeResponse::DescribedGroup,
    TransactionEnded>;

struct Reply {
    Ticket ticket = 0;
    Message message;
    /// The buffers that views in the message point into.
    std::vector<Buffer> backing;
};

/// One record of __consumer_offsets.
using GroupRecord = LogRecord;

/// The records to write and the replies to send after the coordinator has handled one input. Its
/// in-memory state has already changed.
struct Effects {
    /// Written atomically as one batch, unless they exceed the size of a batch.
    std::vector<GroupRecord> records;
    /// If set, `records` are a part of this producer's transaction: their batch is transactional.
    std::optional<Producer> producer = {};
    /// If set, this marker is written after `records`.
    std::optional<TransactionEnd> transaction_end = {};
    /// Sent only after `records` and all earlier records are durable, because the replies reveal
    /// the state that those records store.
    std::vector<Reply> replies;
    /// The latest time at which the driver must send a Tick.
    Instant wake_at = kNever;
};

/// Per-group settings (KIP-848), which override the node's settings.
struct OwnSettings {
    std::optional<Duration> consumer_session_timeout;     ///< consumer.session.timeout.ms
    std::optional<Duration> consumer_heartbeat_interval;  ///< consumer.heartbeat.interval.ms
    std::optional<Duration> share_session_timeout = {};
    std::optional<Duration> share_heartbeat_interval = {};
    std::optional<Duration> streams_session_timeout = {};
    std::optional<Duration> streams_heartbeat_interval = {};
    std::optional<Duration> streams_initial_rebalance_delay = {};
    std::optional<std::int32_t> streams_standby_count = {};
};

/// The current topic metadata and per-group settings.
class Topics {
  public:
    struct Topic {
        TopicId id;
        std::string_view name;
        std::int32_t partition_count = 0;
        /// The version of its definition.
        std::int64_t version = -1;
        /// The version since which it has had its name, as far as its history shows.
        std::int64_t named_version = -1;
        /// Null unless the topic has partitioning=range.
        const HashRanges* ranges = nullptr;
    };
    virtual ~Topics() = default;
    /// Returns false if no topic has this name or id.
    [[nodiscard]] virtual bool find(std::string_view name, Topic& found) const = 0;
    [[nodiscard]] virtual bool find(TopicId id, Topic& found) const = 0;
    /// Returns all topics, sorted by name.
    [[nodiscard]] virtual std::vector<Topic> all() const = 0;
    [[nodiscard]] std::vector<std::string_view> names() const {
        std::vector<std::string_view> names;
        for (const Topic& topic : all()) names.push_back(topic.name);
        return names;
    }
    /// False if no topic has ranges.
    [[nodiscard]] virtual bool has_hash_ranges() const = 0;
    /// Changes whenever the topics change.
    [[nodiscard]] virtual std::uint64_t version() const = 0;
    [[nodiscard]] virtual OwnSettings own_settings(std::string_view group_id) const = 0;
};

/// The time and topic metadata that a step uses.
struct Now {
    Instant instant;
    Timestamp wall;
    const Topics& topics;
};

}  // namespace dlog::coordination
