/// Ranges that divide no transaction, for backups that cannot use a snapshot (snapshot.h).
#pragma once

#include <optional>
#include <string>

#include "client/ranges.h"

namespace dlog::client {

/// Returns the offset range [`first`, `end`) of each partition, up to its high watermark. A
/// transaction's markers are inside all ranges or none: this waits while they have reached only
/// some partitions. (Producers before Kafka 4.0 keep their epoch across transactions, so their
/// transactions cannot be distinguished.)
[[nodiscard]] port::Task<Result<TopicRanges>> list_written_ranges(Cluster& cluster,
                                                                  TopicSizes topics,
                                                                  Instant deadline);

/// Describes a transaction that is visible in one partition's range but not yet in another's, if
/// there is one. `unseen` and `seen` are responses for the same range ends, requested in that
/// order.
[[nodiscard]] std::optional<std::string> find_torn(const TopicRanges& unseen,
                                                   const TopicRanges& seen);

}  // namespace dlog::client
