/// Reads logs from a cluster: where they end, their batches, and whether one is still the saved
/// one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "backup/error.h"
#include "backup/manifest.h"
#include "base/ids.h"
#include "client/cluster.h"
#include "client/consumer/fetcher.h"
#include "port/task.h"

namespace dlog::backup {

struct Range {
    Offset start;
    Offset end;
};

struct Ranges {
    /// By topic, then by the partition's number.
    std::map<std::string, std::map<std::int32_t, Range>> of;
    bool has_whole_transactions = true;
};

/// Returns the range of each partition, up to its high watermark. The last stable offset would
/// leave out committed records after an open transaction. `topics` must be sorted by dependence.
[[nodiscard]] port::Task<Result<Ranges>> read_ranges(client::Cluster& cluster,
                                                     const std::vector<SavedTopic>* topics);

/// Returns the range of one partition, regardless of transactions and of the topic's other
/// partitions.
[[nodiscard]] port::Task<Result<Range>> read_range(client::Cluster& cluster, std::string topic,
                                                   std::int32_t partition);

/// Reads every batch, as it is stored, up to the high watermark.
[[nodiscard]] client::FetcherConfig fetcher_config(std::int32_t bytes_max);

/// A node that loses power does not answer, so its request takes the whole timeout. This deadline
/// leaves as much time again for the next leader.
[[nodiscard]] Instant failover_deadline(const client::Cluster& cluster);

/// Waits for the next batches of the fetcher's only partition, or for its error. Fails early
/// if `topic` is deleted, or no longer has the id `id`. An empty id matches any.
[[nodiscard]] port::Task<Result<client::Fetched>> fetch_next(client::Cluster& cluster,
                                                             client::Fetcher& fetcher,
                                                             std::string topic, TopicId id = {});

/// `found` is the first batch of a log that ends behind the last offset of `saved`. Returns true if
/// it is the saved batch, or what compaction may have left of it.
[[nodiscard]] bool is_same_batch(const BatchMark& saved, const record::BatchHeader& found,
                                 bool is_compacted);

/// Looks for `saved` in the partition. Returns false if the log does not have its offsets.
[[nodiscard]] port::Task<Result<bool>> has_batch(client::Cluster& cluster, std::string topic,
                                                 std::int32_t partition, BatchMark saved,
                                                 bool is_compacted, TopicId id = {});

[[nodiscard]] bool is_compacted(const transfer::TopicDefinition& topic);

}  // namespace dlog::backup
