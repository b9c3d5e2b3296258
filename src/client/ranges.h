/// Finds what one statement reads of several topics: one moment for all of them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"
#include "protocol/messages/list_ranges.h"

namespace dlog::client {

/// How many partitions the topics have, by name.
using TopicSizes = std::map<std::string, std::int32_t>;
/// The answer of each partition's leader, by topic and partition.
using RangeAnswer = protocol::ListRangesResponse::RangesPartitionResponse;
using TopicRanges = std::map<std::string, std::vector<RangeAnswer>>;

/// Returns the committed records of each partition: `first` and the `end` behind them. A
/// transaction is within the ranges of all partitions that it has written to, or of none: as long
/// as its end has reached some of them only, this waits. (Producers before Kafka 4.0 keep their
/// epoch from one transaction to the next; theirs are not told apart.)
[[nodiscard]] port::Task<Result<TopicRanges>> list_ranges(Cluster& cluster, TopicSizes topics,
                                                          Instant deadline);

/// Like `list_ranges`, but asks only the leaders of the partitions with this number. The answers
/// for the others are empty. It does not wait for transactions.
[[nodiscard]] port::Task<Result<TopicRanges>> list_ranges_of(Cluster& cluster, TopicSizes topics,
                                                             std::int32_t partition,
                                                             Instant deadline);

/// Like `list_ranges`, but each `end` is the high watermark. So an open transaction keeps out no
/// records of others, and a transaction's markers are within all ranges or none.
[[nodiscard]] port::Task<Result<TopicRanges>> list_written_ranges(Cluster& cluster,
                                                                  TopicSizes topics,
                                                                  Instant deadline);

/// Returns, for the partitions of one topic from 0 up to the greatest of `partitions`, how far
/// transactions have come before the high watermark: `unseen` has those that are open, `seen` the
/// last one of `producer` that ended.
[[nodiscard]] port::Task<Result<std::vector<RangeAnswer>>> list_transactions_in(
    Cluster& cluster, std::string topic, std::vector<std::int32_t> partitions, ProducerId producer,
    Instant deadline);

/// Returns, for the partitions of one topic from 0 on, where the records of these leader epochs end
/// in the log: `epoch_end`.
[[nodiscard]] port::Task<Result<std::vector<RangeAnswer>>> list_epoch_ends(
    Cluster& cluster, std::string topic, std::vector<LeaderEpoch> epochs, Instant deadline);

/// Returns, for the partitions of one topic, the column files that their leaders have:
/// `column_files`, `column_bytes` and `column_offsets`.
[[nodiscard]] port::Task<Result<std::vector<RangeAnswer>>> list_column_files(
    Cluster& cluster, std::string topic, std::int32_t partition_count, Instant deadline);

/// Whether a transaction is within one of the ranges and not yet within another. `unseen` and
/// `seen` are answers for their ends, the one before the other.
[[nodiscard]] std::optional<std::string> find_torn(const TopicRanges& unseen,
                                                   const TopicRanges& seen);

}  // namespace dlog::client
