/// Finds the offset ranges that a statement reads: a consistent snapshot across several topics.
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

/// The partition count of each topic, by name.
using TopicSizes = std::map<std::string, std::int32_t>;
/// The response of each partition's leader, by topic and partition.
using RangeResponse = protocol::ListRangesResponse::RangesPartitionResponse;
using TopicRanges = std::map<std::string, std::vector<RangeResponse>>;

/// Returns the committed offset range [`first`, `end`) of each partition. A transaction is inside
/// the ranges of all its partitions or of none: this waits while its markers have reached only some
/// of them. (Producers before Kafka 4.0 keep their epoch across transactions, so their transactions
/// cannot be distinguished.)
[[nodiscard]] port::Task<Result<TopicRanges>> list_ranges(Cluster& cluster, TopicSizes topics,
                                                          Instant deadline);

/// Like `list_ranges`, but queries only the partitions with this number, and leaves the other
/// entries empty. It does not wait for transactions.
[[nodiscard]] port::Task<Result<TopicRanges>> list_ranges_of(Cluster& cluster, TopicSizes topics,
                                                             std::int32_t partition,
                                                             Instant deadline);

/// Like `list_ranges`, but each `end` is the high watermark. An open transaction therefore hides no
/// other records, and a transaction's markers are inside all ranges or none.
[[nodiscard]] port::Task<Result<TopicRanges>> list_written_ranges(Cluster& cluster,
                                                                  TopicSizes topics,
                                                                  Instant deadline);

/// Returns in `epoch_end` the end offset of each leader epoch. `epochs` is indexed by partition.
[[nodiscard]] port::Task<Result<std::vector<RangeResponse>>> list_epoch_ends(
    Cluster& cluster, std::string topic, std::vector<LeaderEpoch> epochs, Instant deadline);

/// Returns, for the partitions of one topic, the column files that their leaders have:
/// `column_files`, `column_bytes` and `column_offsets`.
[[nodiscard]] port::Task<Result<std::vector<RangeResponse>>> list_column_files(
    Cluster& cluster, std::string topic, std::int32_t partition_count, Instant deadline);

/// Describes a transaction that is visible in one partition's range but not yet in another's, if
/// there is one. `unseen` and `seen` are responses for the same range ends, requested in that
/// order.
[[nodiscard]] std::optional<std::string> find_torn(const TopicRanges& unseen,
                                                   const TopicRanges& seen);

}  // namespace dlog::client
