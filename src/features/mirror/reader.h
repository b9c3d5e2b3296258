/// Reads individual partitions for many coroutines, and batches their reads into few Fetch
/// requests. Unlike `client::Fetcher`, it identifies topics by id, and each read fails
/// independently.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "mirror/leaders.h"
#include "port/sync.h"
#include "port/task.h"
#include "record/batch.h"

namespace dlog::mirror {

/// The offsets [start, end) of a log.
struct Range {
    Offset start = kNoOffset;
    Offset end = kNoOffset;
};

/// The batches and offsets that one fetch returned for one partition.
struct Page {
    /// Complete batches with verified CRCs. The first may start before the requested offset.
    Buffer bytes = {};
    std::vector<record::BatchSplitter::Item> batches = {};  ///< Views into `bytes`.
    Offset next;                                            ///< The offset to read next.
    Range log;          ///< The log's offset range, which ends at the high watermark.
    Offset stable_end;  ///< The last stable offset.
    /// The aborted transactions that the batches may belong to, with their first offsets.
    std::vector<std::pair<ProducerId, Offset>> aborted = {};
    /// A number that changes with the leader, and with each new connection to it.
    std::uint64_t connection = 0;
};

enum class ReadKind : std::uint8_t {
    kProbe,  ///< Reads a few batches up to the high watermark, without waiting.
    kBulk,   ///< Reads many batches up to the last stable offset, without waiting.
    kDirty,  ///< Like kBulk, but up to the high watermark, and also before a TRUNCATE.
    kWait,   ///< Like kBulk, but the broker waits briefly for new records.
};

/// Belongs to one core. Call `co_await close()` before destroying it.
class Reader {
  public:
    struct Read {
        Place place;
        Offset from;
        ReadKind kind = ReadKind::kProbe;
        std::int32_t bytes_max = 0;
        Promised<Page> page = {};
        Instant empty_since = kNever;  ///< When the broker first withheld records that it has.
    };
    using ReadPtr = std::shared_ptr<Read>;

    explicit Reader(client::Cluster& cluster) : cluster_(cluster), leaders_(cluster) {}

    [[nodiscard]] client::Cluster& cluster() { return cluster_; }
    /// Starts a read without retries. Dropping the pointer cancels it. Unless it is a probe, it
    /// waits while the results of earlier reads hold too much memory. Except for kWait, the page is
    /// empty only if the log has nothing to read at `from`.
    [[nodiscard]] ReadPtr begin(Place place, Offset from, ReadKind kind);
    /// Retries transient errors for up to one request timeout.
    [[nodiscard]] port::Task<Result<Page>> read(Place place, Offset from, ReadKind kind);
    [[nodiscard]] port::Task<Result<Range>> range_of(Place place);
    /// Waits until no request is in flight.
    [[nodiscard]] port::Task<void> close();

  private:
    /// The queued reads of one kind for one leader. At most one request is in flight.
    struct Line {
        NodeId leader;
        ReadKind kind = ReadKind::kProbe;
        std::deque<ReadPtr> queue = {};
        bool is_served = false;
        Instant busy_until = {};  ///< Until then, fetches use the short wait.
        Instant next_request = {};
        std::weak_ptr<client::Connection> connection = {};
    };

    port::Task<void> enqueue(port::Gate::Hold hold, ReadPtr read);
    port::Task<void> serve(port::Gate::Hold hold, Line* line);
    port::Task<Result<void>> fetch(Line* line, const std::vector<ReadPtr>* reads);
    void fail(Read& read, Error error);
    [[nodiscard]] bool keep_waiting(Read& read);
    [[nodiscard]] bool holds_too_much();

    client::Cluster& cluster_;
    Leaders leaders_;
    std::map<std::pair<NodeId, ReadKind>, Line> lines_;
    std::map<NodeId, std::uint64_t> connections_;  ///< Page::connection, by leader.
    std::uint64_t last_connection_ = 0;
    std::vector<Buffer> frames_;  ///< Response buffers that pages may still reference.
    port::Gate gate_;
};

}  // namespace dlog::mirror
