/// Reads the committed records of a topic from the newest to the oldest, a little at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/consumer/fetcher.h"
#include "port/sync.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::console {

/// Each user has one piece of work on the pool at a time. So one user's windows hold one batch in
/// memory, however large, and keep one thread busy. Belongs to core 0.
class ReadTurns {
  public:
    /// The turn ends when the last copy goes, which is before this object does.
    using Turn = std::shared_ptr<void>;
    [[nodiscard]] port::Task<Turn> take(std::string user);

  private:
    /// The users who have a turn, and those who wait behind it in their order.
    std::map<std::string, std::deque<std::unique_ptr<port::Notifier>>> queues_;
};

/// The records of a partition from `first` on and before `end`.
struct OffsetRange {
    std::int32_t partition = 0;
    Offset first;
    Offset end;
};

/// Returns the committed records of each partition whose leader answers. With `at`, a range ends
/// before its first record that is younger.
[[nodiscard]] port::Task<std::vector<OffsetRange>> ranges_of(client::Cluster& cluster,
                                                             client::TopicInfoPtr topic,
                                                             std::optional<Timestamp> at,
                                                             Instant deadline);

/// Takes turns among the partitions. In each it reads windows of offsets that lie further and
/// further back, and grow while they hold few bytes. Belongs to its core.
class RecordSearch {
  public:
    /// Gets the records of each window, those of one batch from the last to the first. It runs on
    /// the pool. Returns false if it wants no older record of that partition.
    using Visit = std::function<bool(std::int32_t partition, const record::Record& record)>;

    /// `turns` outlives it.
    RecordSearch(ReadTurns& turns, std::string user, std::string topic,
                 const std::vector<OffsetRange>& ranges);

    /// Makes one fetch. The search is not done yet.
    [[nodiscard]] port::Task<client::Result<void>> step(client::Cluster& cluster,
                                                        const Visit* visit);
    [[nodiscard]] bool is_done() const { return spans_.empty(); }
    /// The offsets that were not read, also those that `visit` did not want.
    [[nodiscard]] std::int64_t unread() const { return unread_; }

  private:
    /// The part of a partition that is left: from `first` to the end of its window.
    struct Span {
        std::int32_t partition = 0;
        Offset first;
        /// The window goes from `from` to `end`, and is read up to `next`.
        Offset from;
        Offset next;
        Offset end;
        std::size_t window_bytes = 0;
        bool wants_older = true;
    };

    [[nodiscard]] port::Task<client::Result<client::Fetched>> fetch(client::Cluster& cluster,
                                                                    const Span* span);
    [[nodiscard]] static record::Result<void> read(const client::Fetched& fetched, Span& span,
                                                   const Visit& visit);
    /// Returns false if the span has no further window.
    [[nodiscard]] static bool move_back(Span& span);

    ReadTurns& turns_;
    const std::string user_;
    const std::string topic_;
    std::deque<Span> spans_;
    std::int64_t unread_ = 0;
};

}  // namespace dlog::console
