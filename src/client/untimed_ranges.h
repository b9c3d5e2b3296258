/// Ranges that divide no transaction, found without timestamps. This serves clusters below feature
/// level 14, where `list_cuts` (snapshot.h) falls back to it.
#pragma once

#include <optional>
#include <string>

#include "client/ranges.h"

namespace dlog::client {

/// Returns the committed offset range [`first`, `end`) of each partition. A transaction is inside
/// the ranges of all its partitions or of none: this waits while its markers have reached only some
/// of them. (Producers before Kafka 4.0 keep their epoch across transactions, so their transactions
/// cannot be distinguished.)
[[nodiscard]] port::Task<Result<TopicRanges>> list_ranges(Cluster& cluster, TopicSizes topics,
                                                          Instant deadline);

/// Like `list_ranges`, but each `end` is the high watermark. An open transaction therefore hides no
/// other records, and a transaction's markers are inside all ranges or none.
[[nodiscard]] port::Task<Result<TopicRanges>> list_written_ranges(Cluster& cluster,
                                                                  TopicSizes topics,
                                                                  Instant deadline);

/// Describes a transaction that is visible in one partition's range but not yet in another's, if
/// there is one. `unseen` and `seen` are responses for the same range ends, requested in that
/// order.
[[nodiscard]] std::optional<std::string> find_torn(const TopicRanges& unseen,
                                                   const TopicRanges& seen);

}  // namespace dlog::client
