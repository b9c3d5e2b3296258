/// Reads single partitions for many coroutines, and gathers their reads into few requests. Unlike
/// `client::Fetcher` it names topics by their ids, and each read fails by itself.
#pragma once

#include <cstddef>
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

/// The answer to one read.
struct Page {
    /// Whole batches whose CRCs were checked. The first may begin before the offset that was read.
    Buffer bytes = {};
    std::vector<record::BatchSplitter::Item> batches = {};  ///< They view `bytes`.
    Offset next;                                            ///< The offset to read next.
    Range log;                                              ///< It ends at the high watermark.
    Offset stable_end;  ///< The first offset of an open transaction, or the end.
    /// The aborted transactions that the batches may belong to, with their first offsets.
    std::vector<std::pair<ProducerId, Offset>> aborted = {};
    /// It changes with the leader, and with each new connection to it.
    std::uint64_t connection = 0;
};

enum class ReadKind : std::uint8_t {
    kProbe,  ///< A few batches before the high watermark, at once.
    kBulk,   ///< Many batches before the stable end, at once.
    kWait,   ///< Like kBulk, but the broker waits a moment for new records.
};

/// Belongs to one core. `co_await close()` before it is destroyed.
class Reader {
  public:
    struct Read {
        Place place;
        Offset from;
        ReadKind kind = ReadKind::kProbe;
        std::int32_t bytes_max = 0;
        Promised<Page> page = {};
    };
    using ReadPtr = std::shared_ptr<Read>;

    explicit Reader(client::Cluster& cluster) : cluster_(cluster), leaders_(cluster) {}

    [[nodiscard]] client::Cluster& cluster() { return cluster_; }
    /// Starts a read that is tried once. Dropping the pointer gives it up. Unless it is a probe, it
    /// waits while the pages of earlier reads hold too much memory.
    [[nodiscard]] ReadPtr begin(Place place, Offset from, ReadKind kind);
    /// Retries after failures that may pass, for the time that a request has.
    [[nodiscard]] port::Task<Result<Page>> read(Place place, Offset from, ReadKind kind);
    [[nodiscard]] port::Task<Result<Range>> range_of(Place place);
    /// Waits until no request is under way.
    [[nodiscard]] port::Task<void> close();

  private:
    /// The reads of one kind from one leader. At most one request is under way.
    struct Line {
        NodeId leader;
        ReadKind kind = ReadKind::kProbe;
        std::deque<ReadPtr> queue = {};
        bool is_served = false;
        Instant busy_until = {};  ///< Records came a short while ago.
        Instant next_request = {};
        std::weak_ptr<client::Connection> connection = {};
    };

    port::Task<void> enqueue(port::Gate::Hold hold, ReadPtr read);
    port::Task<void> serve(port::Gate::Hold hold, Line* line);
    port::Task<Result<void>> fetch(Line* line, const std::vector<ReadPtr>* reads);
    void fail(Read& read, Error error);
    [[nodiscard]] bool holds_too_much();

    client::Cluster& cluster_;
    Leaders leaders_;
    std::map<std::pair<NodeId, ReadKind>, Line> lines_;
    std::map<NodeId, std::uint64_t> connections_;  ///< Page::connection, by leader.
    std::uint64_t last_connection_ = 0;
    std::vector<Buffer> frames_;  ///< Answers that pages may still hold.
    port::Gate gate_;
};

}  // namespace dlog::mirror
