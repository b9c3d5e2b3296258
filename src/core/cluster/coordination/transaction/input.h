/// Inputs and effects of the transaction coordinator for one partition of __transaction_state.
/// Objects that an input refers to must live until its reply is sent.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "coordination/decision.h"
#include "protocol/error_code.h"
#include "protocol/messages/describe_transactions.h"
#include "protocol/messages/list_transactions.h"

namespace dlog::coordination::transaction {

using coordination::kNoProducerEpoch;
using coordination::Producer;

/// A topic of a transaction. Markers go by the id, because the topic may be renamed or dropped, and
/// its name reused, before the transaction ends.
struct Topic {
    /// The name under which the topic was added.
    std::string name;
    TopicId id = {};

    auto operator<=>(const Topic&) const = default;
};
/// Partition numbers by topic.
using Partitions = std::map<Topic, std::set<std::int32_t>>;

/// Kafka's transaction.version feature. From version 2 on, every commit or abort bumps the producer
/// epoch (KIP-890).
inline constexpr std::int16_t kEpochBumpVersion = 2;

// Each input event has its own struct. If an input needs a new producer id, the reply is
// WantsProducerId and nothing changes. The driver then resends the input with an id in `fresh`.

/// InitProducerId.
struct Start {
    Ticket ticket = 0;
    std::string_view transactional_id;
    std::int32_t timeout_ms = 0;
    /// The producer's current id and epoch (KIP-360), if it has any.
    std::optional<Producer> expected;
    std::optional<ProducerId> fresh = {};
};
/// AddPartitionsToTxn, and AddOffsetsToTxn with the partition of the group's offsets.
struct Add {
    Ticket ticket = 0;
    std::string_view transactional_id;
    Producer producer;
    const Partitions& partitions;
    std::int16_t client_version = 0;
};
/// Checks whether partitions belong to the open transaction.
struct Verify {
    Ticket ticket = 0;
    std::string_view transactional_id;
    Producer producer;
    const Partitions& partitions;
};
/// EndTxn.
struct End {
    Ticket ticket = 0;
    std::string_view transactional_id;
    Producer producer;
    bool is_commit = false;
    std::int16_t client_version = 0;
    std::optional<ProducerId> fresh = {};
    /// No batch of the transaction has a later timestamp. It must come from a node's clock. If a
    /// commit needs it and has none, the reply is WantsBatchTimes and nothing changes.
    std::optional<HybridTime> batches_until = {};
    /// Only fixes the commit timestamp, and leaves the transaction open and *staged*. Its producer
    /// can then validate its reads up to that timestamp. Readers cannot push it, and wait instead.
    bool only_stages = false;
};
/// Requests the final outcome of the transaction that `producer` has begun, and aborts it if it is
/// still open. A commit is remembered only until the id is used again or deleted.
struct Resolve {
    Ticket ticket = 0;
    std::string_view transactional_id;
    Producer producer;
};
struct Describe {
    Ticket ticket = 0;
    std::string_view transactional_id;
};
struct List {
    Ticket ticket = 0;
    const protocol::ListTransactionsRequest& request;
};
/// Reports that all markers of an `Ended` transaction are written.
struct Marked {
    Ticket ticket = 0;
    std::string_view transactional_id;
    Producer producer;
};

/// The failure detector's view of a node. kUnknown means that this process has never had a
/// heartbeat from it, or that it is not a member of the cluster.
enum class Liveness : std::uint8_t { kUnknown, kUp, kDown };
struct NodeReport {
    Liveness liveness = Liveness::kUnknown;
    /// The latest known process of the node.
    std::uint64_t incarnation = 0;
};
/// Sent when `Effects::wake_at` is reached. It reports the nodes that may own SQL transactions.
struct Tick {
    std::map<NodeId, NodeReport> nodes = {};
    /// The time within which the first heartbeat of a healthy node arrives.
    Duration detection_timeout = {};
    /// The ids whose outcome decides a pending catalog change. They are not deleted.
    std::set<std::string, std::less<>> pinned_ids = {};
};

using Input = std::variant<Start, Add, Verify, End, Resolve, Describe, List, Marked, Tick>;

/// The reply to Start, Add, End, Resolve and Marked.
struct Outcome {
    protocol::ErrorCode error = protocol::ErrorCode::kNone;
    /// The id and epoch that the producer must use from now on.
    Producer producer = {};
    /// Set by an End that stages or commits, and by a Resolve of a committed transaction.
    HybridTime commit_time = {};
};
struct WantsProducerId {};
struct WantsBatchTimes {
    Partitions partitions;
};
/// The reply to Verify: either an error, or the partitions that are not in the transaction.
struct Verified {
    protocol::ErrorCode error = protocol::ErrorCode::kNone;
    Partitions missing = {};
};

struct Reply {
    Ticket ticket = 0;
    std::variant<Outcome, WantsProducerId, WantsBatchTimes, Verified,
                 protocol::DescribeTransactionsResponse::TransactionState,
                 protocol::ListTransactionsResponse>
        message;
};

/// A prepared transaction. Each of its partitions needs a marker.
struct Ended {
    std::string transactional_id;
    /// The producer id and epoch to write in the markers.
    Producer producer;
    bool is_commit = false;
    std::int16_t client_version = 0;
    Partitions partitions;
    /// True if the coordinator has just aborted it because its owner was lost.
    bool is_orphaned = false;
    HybridTime commit_time = {};
};

/// The records to write and the replies to send after the coordinator has handled one input. Its
/// in-memory state has already changed.
struct Effects {
    /// Written as one batch.
    std::vector<LogRecord> records;
    /// Sent only after `records` and all earlier records are durable.
    std::vector<Reply> replies;
    /// Markers are written only after `records` are durable, because a marker cannot be undone.
    std::vector<Ended> ended;
    /// The latest time at which the driver must send a Tick.
    Instant wake_at = kNever;
};

/// The current time, as passed to the coordinator with each input.
struct Now {
    Instant instant;
    Timestamp wall;
    /// The timestamp for a commit in this step: above the `batches_until` of every End so far. It
    /// is 0 until the cluster assigns timestamps.
    HybridTime hybrid = {};
};

}  // namespace dlog::coordination::transaction
