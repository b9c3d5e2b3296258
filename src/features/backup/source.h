/// Reads partitions from a cluster: their offset ranges, their batches, and whether a log still
/// matches its backup.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backup/error.h"
#include "backup/manifest.h"
#include "base/ids.h"
#include "client/cluster.h"
#include "client/consumer/fetcher.h"
#include "client/snapshot.h"
#include "port/task.h"

namespace dlog::backup {

struct Range {
    Offset start;
    Offset end;
    /// Set if the range ends at a snapshot.
    std::optional<Cut> cut = {};
};

struct Ranges {
    /// Keyed by topic, then by partition number.
    std::map<std::string, std::map<std::int32_t, Range>> of;
    client::Snapshot snapshot = {};
    bool has_whole_transactions = true;
    /// The mirror topics, whose ends may divide a transaction.
    std::set<TopicId> mirrors = {};
};

/// Returns the cut of each partition at `snapshot`, or at a new one. If the cluster has no
/// snapshots, the ranges end at the high watermarks. `topics` must be in dependency order.
[[nodiscard]] port::Task<Result<Ranges>> read_ranges(client::Cluster& cluster,
                                                     const std::vector<SavedTopic>* topics,
                                                     std::optional<client::Snapshot> snapshot = {});

/// Returns the furthest value that a sequence has had from offset `from` on (sequences.h). Returns
/// nullopt if there is none, or if the topic is not a sequence.
[[nodiscard]] port::Task<Result<std::optional<std::int64_t>>> read_later_value(
    client::Cluster& cluster, const transfer::TopicDefinition* topic, std::int32_t partition,
    Offset from);

struct IndexPage {
    storage::CommitPage page;
    Offset high_watermark;
    Offset compacted_end;
    /// The first record that the log still stores, even if TRUNCATE has removed it.
    Offset stored_start;
};

/// Reads a page of the partition's commit index. It starts after `from` if entries are lost.
[[nodiscard]] port::Task<Result<IndexPage>> read_index_page(client::Cluster& cluster,
                                                            const transfer::TopicDefinition* topic,
                                                            std::int32_t partition, Offset from);

/// Configures a fetcher to read every batch as stored, up to the high watermark. If `topic` is an
/// address (transfer/catalog.h), that includes the records that TRUNCATE has removed.
[[nodiscard]] client::FetcherConfig fetcher_config(std::int32_t bytes_max,
                                                   std::string_view topic = {});

/// Returns a deadline that survives a leader failure: a request to a node that lost power uses up
/// one whole timeout, so it allows a second one for the next leader.
[[nodiscard]] Instant failover_deadline(const client::Cluster& cluster);

/// Waits for the next batches of the fetcher's only partition, or for its error. Fails early
/// if `topic` is deleted, or no longer has the id `id`. An empty id matches any.
[[nodiscard]] port::Task<Result<client::Fetched>> fetch_next(client::Cluster& cluster,
                                                             client::Fetcher& fetcher,
                                                             std::string topic, TopicId id = {});

/// Returns true if `found` is the saved batch, or what compaction may have left of it. `found` must
/// be the log's first batch that ends after the last offset of `saved`.
[[nodiscard]] bool is_same_batch(const BatchMark& saved, const record::BatchHeader& found,
                                 bool is_compacted);

/// Returns true if the partition still contains `saved`. Returns false if its offsets are out of
/// range.
[[nodiscard]] port::Task<Result<bool>> has_batch(client::Cluster& cluster, std::string topic,
                                                 std::int32_t partition, BatchMark saved,
                                                 bool is_compacted, TopicId id = {});

[[nodiscard]] bool is_compacted(const transfer::TopicDefinition& topic);

}  // namespace dlog::backup
