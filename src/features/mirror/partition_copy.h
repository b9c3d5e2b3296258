/// Replicates one partition to its mirror topic.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/ids.h"
#include "base/time.h"
#include "client/copies.h"
#include "mirror/clusters.h"
#include "mirror/reader.h"
#include "mirror/status.h"
#include "mirror/tombstones.h"
#include "mirror/writer.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::mirror {

class Journal;

/// Shorter failures, such as a leader election, are not reported as problems.
inline constexpr Duration kQuietFailure = seconds(3);

/// Includes POLICY_VIOLATION: a node with stale metadata may not know yet that the topic is a
/// mirror topic.
[[nodiscard]] bool is_transient_copy_error(const Error& error);

/// The objects that all partitions of a mirror share.
struct Link {
    Link(Sites& both, bool ends)
        : sites(both),
          source(both.source),
          target(both.target),
          writer(both.target),
          source_writer(both.source),
          tombstones(both),
          is_once(ends) {}
    /// Waits until no request is in flight, and the object may be destroyed.
    [[nodiscard]] port::Task<void> close();

    Sites& sites;
    Reader source;
    Reader target;
    Writer writer;
    /// Only queries the offsets of an inventory (user_sync.h).
    Writer source_writer;
    TombstoneCheck tombstones;
    /// If true, each partition stops once it has caught up.
    const bool is_once;
    std::int64_t copied_bytes = 0;
};

/// The end of a direct copy.
enum class Until : std::uint8_t {
    kStopped,
    kCaughtUp,  ///< The mirror has the records that the source had at the next fetch response.
};

/// Appends only source records that continue the mirror's log. The source can lose records only in
/// an election or a restart, which shows as a new leader epoch or a new connection. After either,
/// and after every error, the mirror's last records are therefore compared with the source.
///
/// It either copies directly (`start`) or takes part in rounds (`stage`), never both at once.
class PartitionCopy {
  public:
    struct Config {
        Place source;
        Place target;
        std::string mirror_source;
        bool is_verified = false;
    };

    PartitionCopy(Link& link, Config config);

    /// Starts the direct copy, or changes the end of the running one. It holds `gate`, and retries
    /// after errors. With `Link::is_once`, it gives up after one request timeout.
    static void start(const std::shared_ptr<PartitionCopy>& self, port::Gate& gate, Until until);
    void stop() { stopping_.raise(); }
    [[nodiscard]] bool is_running() const { return is_running_; }
    [[nodiscard]] bool has_caught_up() const { return is_done_; }

    /// Stages the source's batches before `cut.end` that neither the mirror nor the journal has.
    /// Returns false if the source had already removed some of their records.
    [[nodiscard]] port::Task<Result<bool>> stage(Range cut, Journal* journal);
    /// Call it once the staged batches are in the mirror topic.
    [[nodiscard]] port::Task<Result<void>> finish_round(Instant snapshot_at);
    /// True for a while after an error that is not transient.
    [[nodiscard]] bool is_suspended() const;

    [[nodiscard]] PartitionStatus status() const;
    /// Returns the mirror's end offset, if the source is known to have the same records before it.
    [[nodiscard]] std::optional<Offset> checked_end() const;
    /// Returns a time before which the source committed no record that the mirror lacks. Unlike
    /// the reported lag, it is unknown until this process has caught up once.
    [[nodiscard]] std::optional<Instant> synced_at() const { return synced_at_; }
    /// Keeps the reported lag accurate while the partition cannot be read or written.
    void note_source_end(Offset end);
    /// Sets the source's delete.retention.ms.
    void set_tombstone_retention_ms(std::int64_t ms) { tombstone_retention_ms_ = ms; }
    [[nodiscard]] bool is_failing() const { return error_.has_value(); }

  private:
    /// The source's connection and leader epoch at the last comparison.
    struct Witness {
        std::uint64_t connection = 0;
        std::optional<LeaderEpoch> epoch = {};
    };
    /// The source's end offset at a point in time.
    struct Mark {
        Offset end;
        Instant time;
        Instant requested_at;  ///< The source had no later end offset at this time.
    };

    /// The partition's part of the current round.
    struct Staged {
        Journal* journal = nullptr;
        std::uint64_t generation = 0;
        Offset stored_end;  ///< The mirror's end offset, without the staged batches.
        /// The base offset and the CRC of the last staged batch.
        std::optional<std::pair<Offset, std::uint32_t>> last_batch = {};
    };

    static port::Task<void> run(port::Gate::Hold hold, std::shared_ptr<PartitionCopy> self);
    /// Queries the mirror's offset range, and forgets the staged batches. Fails if the mirror topic
    /// is fenced.
    port::Task<Result<void>> locate();
    /// Returns early, without an error, if another mirror has appended.
    port::Task<Result<void>> follow();
    port::Task<Result<bool>> stage_pages(Range cut);
    port::Task<Result<Offset>> offset_after_rejection(Offset asked, Error rejection);
    port::Task<Result<void>> check_continuity(const Page* page);
    port::Task<Result<void>> check(Range source);
    port::Task<Result<void>> check_staged(Range source);
    port::Task<Result<void>> check_tombstones(const Page* page, Instant requested_at, bool is_last);
    /// Returns false if another mirror has appended.
    port::Task<Result<bool>> append(const Page* page);
    port::Task<Result<client::CopyRange>> write(client::CopyAppend append);
    port::Task<Result<void>> complete_tree();
    void note_progress(const Page& page, Instant requested_at);
    [[nodiscard]] Offset stored_end() const { return staged_ ? staged_->stored_end : copy_.end; }
    [[nodiscard]] Instant now() const;

    Link& link_;
    const Config config_;
    port::StopSignal stopping_;
    Range copy_;  ///< The mirror's offset range, including the staged batches.
    std::optional<Staged> staged_;
    Until until_ = Until::kStopped;
    Offset source_end_ = kNoOffset;
    std::optional<Offset> goal_;
    std::optional<Witness> witness_;
    std::optional<Mark> mark_;
    Instant caught_up_at_;
    std::optional<Instant> synced_at_;
    std::optional<Error> error_;
    Instant failing_since_;
    std::int64_t missed_ = 0;
    std::int64_t tombstone_retention_ms_ = 0;
    /// The last time at which the mirror was empty or had reached the source's last stable offset,
    /// and so lacked no tombstone.
    std::optional<Instant> complete_at_;
    /// Compaction has removed source records at or after this offset.
    Offset last_gap_ = kNoOffset;
    /// The mirror's end offset when a missed tombstone was detected.
    Offset stale_end_ = kNoOffset;
    bool has_unchecked_gaps_ = false;
    bool has_followed_ = false;
    bool has_diverged_ = false;
    bool may_lack_leaves_ = true;
    bool is_done_ = false;
    bool is_running_ = false;
    bool has_given_up_ = false;
};

}  // namespace dlog::mirror
