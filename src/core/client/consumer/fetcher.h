/// Fetches partitions from their leaders, starting at given offsets, and returns validated batches.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/consumer/read_committed.h"
#include "client/error.h"
#include "port/sync.h"
#include "port/task.h"
#include "record/batch.h"

namespace dlog::client {

struct FetcherConfig {
    /// How long the broker may delay a fetch response while it waits for records.
    Duration wait_max = milliseconds(500);
    std::int32_t bytes_min = 1;
    std::int32_t bytes_max = 50 << 20;
    std::int32_t partition_bytes_max = 1 << 20;
    Isolation isolation = Isolation::kReadUncommitted;
    /// For mirroring: with kReadCommitted, still reads only up to the last stable offset, but also
    /// returns transaction markers and aborted batches.
    bool keeps_all_batches = false;
    /// For topics with partitioning=range: does not fetch a partition before its assigned ancestors
    /// are fetched up to their barriers.
    bool keeps_key_order = false;
};

/// The fetched batches of one partition. The first batches may begin before the requested offset:
/// skip records below `from`.
struct Fetched {
    std::string topic;
    std::int32_t partition = 0;
    Offset from;         ///< the requested offset
    Offset next_offset;  ///< the offset of the next fetch
    /// The leader epoch of the last batch, even if `batches` omits it. kNoEpoch without a batch.
    LeaderEpoch last_epoch = kNoEpoch;
    /// The end of the readable records: under kReadCommitted the last stable offset.
    Offset high_watermark = kNoOffset;
    /// Like `high_watermark`, but includes the records that an open transaction holds back.
    Offset replicated_end = kNoOffset;
    Offset log_start_offset = kNoOffset;
    Buffer frame;
    /// Whole batches with verified CRCs, which point into `frame`. With kReadCommitted, only
    /// committed batches.
    std::vector<ByteView> batches;
    /// For example OFFSET_OUT_OF_RANGE or a corrupt batch. Fetching is suspended until `seek`.
    std::optional<Error> error;
};

/// Belongs to one core. Only one `poll` may run at a time. Each broker has its own in-flight
/// request, at most one, so an idle broker does not delay the others. Requests stay in flight
/// between polls: `co_await close()` before destroying the fetcher.
class Fetcher {
  public:
    Fetcher(Cluster& cluster, FetcherConfig config) : cluster_(cluster), config_(config) {}
    Fetcher(const Fetcher&) = delete;
    Fetcher& operator=(const Fetcher&) = delete;

    /// Adds the partition, starting at offset `from`. With kReadCut, only the batches that `cut`
    /// does not hide are returned. The last one may have records beyond `cut.end`.
    void assign(std::string topic, std::int32_t partition, Offset from, CutFilter cut = {});
    void unassign(const std::string& topic, std::int32_t partition);
    /// Continues at `from`, and resumes a partition that an error has suspended.
    void seek(const std::string& topic, std::int32_t partition, Offset from);
    /// A paused partition keeps its position and is not fetched.
    void set_paused(const std::string& topic, std::int32_t partition, bool is_paused);
    /// Makes `poll` look for partitions from number `first` on, if the topic has
    /// partitioning=range. A negative number ends that.
    void watch_partitions(std::string topic, std::int32_t first);
    /// Returns each partition that `watch_partitions` has found once. Read it from offset 0.
    [[nodiscard]] std::vector<std::pair<std::string, std::int32_t>> take_new_partitions() {
        return std::exchange(new_partitions_, {});
    }
    /// True if any partition is neither suspended nor paused.
    [[nodiscard]] bool has_work() const;
    /// Returns the partition's next fetch offset.
    [[nodiscard]] Offset position(const std::string& topic, std::int32_t partition) const;

    /// Sends a fetch to every leader that has none in flight, and returns the first response, which
    /// may be empty. Returns at once if there is nothing to fetch. Retries retriable failures, such
    /// as a leader change or a lost connection, until the deadline, then returns the last one.
    [[nodiscard]] port::Task<Result<std::vector<Fetched>>> poll(Instant deadline);
    /// Makes a waiting `poll` return what has arrived so far.
    void interrupt();
    /// Waits until no request is in flight. That takes up to `wait_max`, unless the cluster is
    /// already closed.
    [[nodiscard]] port::Task<void> close();

  private:
    struct Key {
        std::string topic;
        std::int32_t partition = 0;
        auto operator<=>(const Key&) const = default;
    };
    struct Place {
        Offset position;
        bool rests = false;
        bool is_paused = false;
        /// Orders the partitions by when a fetch response last had records for them.
        std::uint64_t served = 0;
        CutFilter cut = {};
    };
    /// One partition in a request.
    struct Wanted {
        Key key;
        Offset from;
        std::uint64_t served = 0;
    };

    port::Task<Result<void>> fetch_from_idle_leaders(Instant deadline);
    /// Returns `HashRanges::held` for this fetcher's positions, and notes new partitions.
    [[nodiscard]] std::vector<bool> follow_ranges(const std::string& name, const TopicInfo& topic);
    static port::Task<void> ask(Fetcher* self, port::Gate::Hold hold, NodeId leader,
                                std::vector<Wanted> wanted);
    port::Task<Result<void>> ask_leader(NodeId leader, std::vector<Wanted> wanted);
    template <class Data>
    [[nodiscard]] Result<Fetched> take_answer(const Key& key, const Buffer& frame,
                                              const Data& data);
    [[nodiscard]] Fetched take(const Key& key, const Buffer& frame, ByteView records,
                               AbortedTransactions aborted);

    [[nodiscard]] record::Result<bool> must_skip(const record::BatchSplitter::Item& batch,
                                                 AbortedTransactions& aborted,
                                                 const CutFilter& cut) const;

    Cluster& cluster_;
    const FetcherConfig config_;
    std::map<Key, Place> places_;
    /// The next partition number to look for, by topic.
    std::map<std::string, std::int32_t> watched_;
    std::vector<std::pair<std::string, std::int32_t>> new_partitions_;
    std::uint64_t last_served_ = 0;
    port::Gate gate_;
    std::set<NodeId> asked_;  ///< leaders with a fetch in flight
    std::vector<Fetched> fetched_;
    std::optional<Error> failure_;
    bool has_answer_ = false;
    bool is_interrupted_ = false;
    port::Notifier answered_;
};

}  // namespace dlog::client
