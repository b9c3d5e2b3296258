/// Serves the offsets of a core's partitions that are only in the object store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/lru.h"
#include "node/part.h"
#include "objects/store.h"
#include "partition/remote_log.h"
#include "port/sync.h"
#include "tiers/node/coordinator/segment_lists.h"
#include "tiers/node/reader/cached_segments.h"

namespace dlog::tierreader {

/// One per core. Add it after `tiercoordinator::SegmentLists`. With a store, it installs itself as
/// the core's RemoteLog; without one it does nothing.
class TierReader final : public node::Part,
                         public partition::RemoteLog,
                         private port::Notifier::Listener {
  public:
    /// `store` must stay valid until `stop` returns.
    TierReader(node::Core& core, objects::Store* store);

    template <class T>
    using Outcome = port::Task<partition::Result<T>>;
    using Key = partition::PartitionKey;

    Outcome<partition::RemoteBatches> read(Key key, Offset from, Offset limit,
                                           std::size_t max_bytes) override;
    Outcome<std::optional<partition::RemoteScan>> find_time(Key key, Timestamp time, Offset from,
                                                            Offset to) override;
    Outcome<Timestamp> max_timestamp(Key key, Offset from, Offset to) override;
    Outcome<Offset> find_commit_time(Key key, HybridTime time, Offset from, Offset to) override;
    Outcome<storage::CommitPage> read_index(Key key, Offset from) override;
    /// An unknown count is computed in the background, for later calls.
    std::optional<std::int64_t> count_committed(const Key& key, Offset from, Offset to) override;

    /// Returns why a read of the partition has failed within the last minute, unless that read has
    /// succeeded since, or its records were deleted. Returns an empty string otherwise.
    [[nodiscard]] std::string last_error(const Key& key, Offset log_start) const;

    [[nodiscard]] port::Task<void> stop() override;
    void measure(node::MetricSums& sums) const override;

  private:
    template <class T>
    using Step = port::Task<objects::Result<T>>;
    using Matcher = tiercoordinator::Matcher;

    /// The entries that overlap a range of offsets.
    struct Overlap {
        std::vector<tiers::Extent> inside;  ///< Pages and segments, all with a record count.
        std::vector<tiers::RemoteSegment> others;
    };
    struct Count {
        std::optional<std::int64_t> records;
        Instant retry_at = kNever;
    };

    struct FailedRead {
        Offset from;
        Instant time;
        std::string text;
    };

    void notified() override { segments_.interrupt(); }

    /// Runs `step`, and again with the current list if an object is missing. Logs a failure.
    template <class T>
    Outcome<T> attempt(Key key, Offset from, std::function<Step<T>()> step);
    void report(const Key& key, Offset from, const objects::Error& error);

    Step<tiercoordinator::ListPtr> list_covering(Key key, Offset from, Offset to);
    Step<std::optional<tiers::RemoteSegment>> first_match(Key key, Offset from, Offset to,
                                                          Matcher matches);
    Step<tiers::RemoteSegment> segment_at(Key key, Offset offset);
    Step<Overlap> overlap(Key key, Offset from, Offset to);

    Step<partition::RemoteBatches> read_once(Key key, Offset from, Offset limit,
                                             std::size_t max_bytes);
    port::Task<void> read_ahead(Key key, Offset from, Offset limit, std::size_t window);
    Step<std::optional<partition::RemoteScan>> find_time_once(Key key, Timestamp time, Offset from,
                                                              Offset to);
    Step<Timestamp> max_timestamp_once(Key key, Offset from, Offset to);
    Step<storage::CommitPage> read_index_once(Key key, Offset from);
    Step<std::optional<std::int64_t>> count_once(Key key, Offset from, Offset to);
    port::Task<void> count_in_background(Key key, Offset from, Offset to, std::string name);

    node::Core& core_;
    tiercoordinator::SegmentLists& lists_;
    CachedSegments segments_;
    /// The local log start offset of each partition when its list was last read. An unclean
    /// recovery may since have replaced later entries of the cached list by different records.
    Lru<Offset> trusted_to_;
    /// By partition and range. Records that are only in the tier never change.
    Lru<Count> counts_;
    std::size_t counting_ = 0;
    std::uint64_t failed_reads_ = 0;
    std::map<tiers::PartitionKey, FailedRead> last_failures_;
    /// The errors that were logged since `reported_since_`.
    std::set<std::string> reported_;
    Instant reported_since_;
    port::Gate work_;
};

}  // namespace dlog::tierreader
