/// Admin operations that describe and abort transactions (KIP-664), like Kafka's
/// kafka-transactions.sh.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/consumer/assignors.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

struct TransactionSummary {
    std::string id;
    std::int64_t producer_id = -1;
    std::string state;  ///< "Ongoing", "PrepareCommit", "CompleteAbort", …
    NodeId coordinator;
};

/// An empty field matches every transaction.
struct TransactionFilter {
    std::vector<std::string> states = {};
    std::vector<std::int64_t> producer_ids = {};
    std::optional<Duration> open_for = {};  ///< Only transactions open for longer than this.
};

/// The transactional ids that the brokers know, sorted.
[[nodiscard]] port::Task<Result<std::vector<TransactionSummary>>> list_transactions(
    Cluster& cluster, TransactionFilter filter, Instant deadline);

struct TransactionDescription {
    std::string id;
    std::string state;
    std::int64_t producer_id = -1;
    std::int16_t producer_epoch = -1;
    Duration timeout;
    Timestamp started_at = kNoTimestamp;  ///< kNoTimestamp: no transaction is open
    /// The partitions that have not received the transaction marker yet.
    TopicPartitions partitions;
};

/// Fails with kTransactionalIdNotFound if the id does not exist.
[[nodiscard]] port::Task<Result<TransactionDescription>> describe_transaction(Cluster& cluster,
                                                                              std::string id,
                                                                              Instant deadline);

/// An open transaction, as seen by one partition that it has written to.
struct OpenTransaction {
    std::string topic;
    std::int32_t partition = 0;
    std::int64_t producer_id = -1;
    std::int16_t producer_epoch = -1;
    /// -1 if no coordinator has written a marker for this producer yet.
    std::int32_t coordinator_epoch = -1;
    Offset start = kNoOffset;
    Timestamp last_written_at = kNoTimestamp;
};

/// The open transactions in the topic's partitions; without a topic, those in all topics.
[[nodiscard]] port::Task<Result<std::vector<OpenTransaction>>> open_transactions(
    Cluster& cluster, std::optional<std::string> topic, Instant deadline);

/// Returns the open transactions that have been idle for `quiet_for` and that no coordinator will
/// end. They block read_committed consumers until `abort_transaction` is called.
[[nodiscard]] port::Task<Result<std::vector<OpenTransaction>>> hanging_transactions(
    Cluster& cluster, std::optional<std::string> topic, Duration quiet_for, Instant deadline);

/// Writes an abort marker to the transaction's partition, bypassing the coordinator.
[[nodiscard]] port::Task<Result<void>> abort_transaction(Cluster& cluster, OpenTransaction open,
                                                         Instant deadline);

/// Aborts the open transaction of the transactional id, and fences its producer.
[[nodiscard]] port::Task<Result<void>> terminate_transaction(Cluster& cluster, std::string id,
                                                             Instant deadline);

}  // namespace dlog::client
