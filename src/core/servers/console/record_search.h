/// Reads a topic's committed records incrementally, from newest to oldest or the reverse.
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
#include "client/consumer/fetcher.h"
#include "client/error.h"
#include "console/record_page.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"
#include "record/reader.h"
#include "serde/decoding/topic_schemas.h"

namespace dlog::console {

/// Limits each user to one thread pool task at a time. All of a user's console windows together
/// therefore hold one batch in memory, however large, and occupy one thread. Used only on core 0.
class ReadTurns {
  public:
    /// A user's exclusive right to run a task. It is released when its last copy is destroyed,
    /// which must happen before this object is destroyed.
    using Turn = std::shared_ptr<void>;
    [[nodiscard]] port::Task<Turn> take(std::string user);

  private:
    /// For each user who holds a turn, the FIFO queue of that user's waiting tasks.
    std::map<std::string, std::deque<std::unique_ptr<port::Notifier>>> queues_;
};

/// The offsets [`first`, `end`) of a partition.
struct OffsetRange {
    std::int32_t partition = 0;
    Offset first;
    Offset end;
};

/// Returns the committed offset range of each partition whose leader responds. With `at`, a range
/// ends before the first record that is newer than that time.
[[nodiscard]] port::Task<std::vector<OffsetRange>> ranges_of(client::Cluster& cluster,
                                                             client::TopicInfoPtr topic,
                                                             std::optional<Timestamp> at,
                                                             Instant deadline);

/// Scans the partitions round-robin. Each partition is read backward in offset ranges (windows),
/// and the next window is larger if the last one held few bytes. A forward search has one window
/// for each partition. Confined to one core.
class RecordSearch {
  public:
    /// Called on the thread pool for each record of a window, in the search's direction within a
    /// batch. Returns false to skip the later windows of that partition, or forward its later
    /// fetches.
    using Visit = std::function<bool(std::int32_t partition, const record::Record& record)>;

    /// `turns` must outlive the search.
    RecordSearch(ReadTurns& turns, std::string user, std::string topic,
                 const std::vector<OffsetRange>& ranges,
                 Direction direction = Direction::kBackward);

    /// Makes the search decode records in the schema registry's wire format. `core` is its own.
    void decode_on(node::Core& core) { decoding_core_ = &core; }

    /// Performs one fetch. Must not be called once `is_done` is true. Fails with
    /// OFFSET_NOT_AVAILABLE if the leader's committed records end before the range does.
    [[nodiscard]] port::Task<client::Result<void>> step(client::Cluster& cluster,
                                                        const Visit* visit);
    [[nodiscard]] bool is_done() const { return spans_.empty(); }
    /// The number of unread offsets, including those that `visit` chose to skip.
    [[nodiscard]] std::int64_t unread() const { return unread_; }
    /// For a search of one partition: all offsets between the start and this one have been read.
    [[nodiscard]] Offset boundary() const { return boundary_; }

  private:
    /// The remaining part of a partition: from `first` to the end of the current window.
    struct Span {
        std::int32_t partition = 0;
        Offset first;
        /// The current window is [`from`, `end`), and has been read up to `next`.
        Offset from;
        Offset next;
        Offset end;
        std::size_t window_bytes = 0;
        bool wants_more = true;
    };

    [[nodiscard]] port::Task<client::Result<client::Fetched>> fetch(client::Cluster& cluster,
                                                                    const Span* span);
    [[nodiscard]] record::Result<void> read(const client::Fetched& fetched, Span& span,
                                            const Visit& visit) const;
    /// Returns null if the topic has no subject, or the registry is unavailable.
    [[nodiscard]] port::Task<decoding::TopicSchemasPtr> find_schemas() const;
    /// Moves the span's window to the next older offsets. Returns false if none remain.
    [[nodiscard]] static bool move_back(Span& span);

    ReadTurns& turns_;
    const std::string user_;
    const std::string topic_;
    const bool is_forward_;
    node::Core* decoding_core_ = nullptr;
    std::optional<decoding::TopicSchemasPtr> schemas_;
    std::deque<Span> spans_;
    std::int64_t unread_ = 0;
    Offset boundary_;
};

}  // namespace dlog::console
