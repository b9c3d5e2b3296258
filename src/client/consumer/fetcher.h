/// Reads partitions from given offsets on: sends fetches to their leaders, checks the answers, and
/// returns them batch by batch.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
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
    /// How long the broker may hold a request while there is nothing new.
    Duration wait_max = milliseconds(500);
    std::int32_t bytes_min = 1;
    std::int32_t bytes_max = 50 << 20;
    std::int32_t partition_bytes_max = 1 << 20;
    Isolation isolation = Isolation::kReadUncommitted;
    /// For copies of a log: under kReadCommitted it still reads up to the last stable offset only,
    /// but returns markers and aborted batches too.
    bool keeps_all_batches = false;
};

/// The fetched batches of one partition. The first batches may begin before the requested offset:
/// skip records below `from`.
struct Fetched {
    std::string topic;
    std::int32_t partition = 0;
    Offset from;         ///< the requested offset
    Offset next_offset;  ///< the offset of the next fetch
    /// The end of the readable records: under kReadCommitted the last stable offset.
    Offset high_watermark = kNoOffset;
    /// Like `high_watermark`, but includes the records that an open transaction holds back.
    Offset replicated_end = kNoOffset;
    Offset log_start_offset = kNoOffset;
    Buffer frame;
    /// Whole batches whose CRC has been checked; they view the frame. Under kReadCommitted only
    /// those with committed records.
    std::vector<ByteView> batches;
    /// For example OFFSET_OUT_OF_RANGE or an unreadable batch. The partition rests until `seek`.
    std::optional<Error> error;
};

/// Belongs to one core. Only one `poll` may run at a time. Each broker has at most one request
/// under way, so brokers without new records delay nobody else. Requests may be under way between
/// two polls: `co_await close()` before it is destroyed.
class Fetcher {
  public:
    Fetcher(Cluster& cluster, FetcherConfig config) : cluster_(cluster), config_(config) {}
    Fetcher(const Fetcher&) = delete;
    Fetcher& operator=(const Fetcher&) = delete;

    /// Reads this partition too, from `from` on.
    void assign(std::string topic, std::int32_t partition, Offset from);
    void unassign(const std::string& topic, std::int32_t partition);
    /// Continues at `from`; also wakes a partition that rests after an error.
    void seek(const std::string& topic, std::int32_t partition, Offset from);
    /// A paused partition keeps its position and is not fetched.
    void set_paused(const std::string& topic, std::int32_t partition, bool is_paused);
    /// True if there is a partition that neither rests nor is paused.
    [[nodiscard]] bool has_work() const;
    /// The offset that the next fetch of the partition asks for.
    [[nodiscard]] Offset position(const std::string& topic, std::int32_t partition) const;

    /// Sends a fetch to every leader that has none under way, and returns the first answer, which
    /// may be empty. If there is nothing to fetch, returns nothing at once. After a failure that
    /// may pass (a leader that moved, a lost connection) it waits and retries until the deadline;
    /// the error is the last failure.
    [[nodiscard]] port::Task<Result<std::vector<Fetched>>> poll(Instant deadline);
    /// Makes a waiting `poll` return what has arrived so far.
    void interrupt();
    /// Waits until no request is under way. Brokers answer within their `wait_max`, unless the
    /// cluster was closed already.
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
        /// Grows with each answer that has records of the partition.
        std::uint64_t served = 0;
    };
    /// One partition in a request.
    struct Wanted {
        Key key;
        Offset from;
        std::uint64_t served = 0;
    };

    port::Task<Result<void>> ask_idle_leaders(Instant deadline);
    static port::Task<void> ask(Fetcher* self, port::Gate::Hold hold, NodeId leader,
                                std::vector<Wanted> wanted);
    port::Task<Result<void>> ask_leader(NodeId leader, std::vector<Wanted> wanted);
    template <class Data>
    [[nodiscard]] Result<Fetched> take_answer(const Key& key, const Buffer& frame,
                                              const Data& data);
    [[nodiscard]] Fetched take(const Key& key, const Buffer& frame, ByteView records,
                               AbortedTransactions aborted);

    [[nodiscard]] record::Result<bool> must_skip(const record::BatchSplitter::Item& batch,
                                                 AbortedTransactions& aborted) const;

    Cluster& cluster_;
    const FetcherConfig config_;
    std::map<Key, Place> places_;
    std::uint64_t last_served_ = 0;
    port::Gate gate_;
    std::set<NodeId> asked_;  ///< leaders whose answer is under way
    std::vector<Fetched> fetched_;
    std::optional<Error> failure_;
    bool has_answer_ = false;
    bool is_interrupted_ = false;
    port::Notifier answered_;
};

}  // namespace dlog::client
