/// The I/O driver of one share group in one partition that this node leads (KIP-932).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "coordination/delivery/share_partition.h"
#include "kafka/share/dead_letters.h"
#include "kafka/share/share_settings.h"
#include "node/partition_watch.h"
#include "partition/partition.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::kafka {

struct ShareCounters {
    std::uint64_t delivered = 0;
    std::uint64_t redelivered = 0;
    std::uint64_t dead_lettered = 0;
    std::uint64_t discarded = 0;
    std::uint64_t dead_letter_errors = 0;
};

struct ShareRead {
    delivery::Demand demand;
    /// The first batch of a response may be larger.
    std::size_t bytes_max = 0;
    const access::Caller* caller = nullptr;
};

struct SharedRecords {
    /// Whole batches, which may have more records than `acquisition`.
    Buffer batches = {};
    delivery::Acquisition acquisition = {};
    /// Fires when another fetch could acquire more.
    node::WatchedPartition watch = {};
};

/// Belongs to the partition's core, and lives for at most one leader epoch:
/// 1. It opens the partition at the group coordinator, which fences earlier leaders and returns the
///    stored progress.
/// 2. It serves fetches and acknowledgements from memory. One write of the progress is in flight at
///    a time, and covers all earlier changes.
/// 3. It stops when it loses the leadership, is fenced or is idle. Its locks end with it.
///
/// An operator's reset of the group's offsets also fences it. To notice that before it delivers
/// anything, it checks its token for each new session, and after each pause in its writes.
class ShareLeader : public std::enable_shared_from_this<ShareLeader> {
  public:
    ShareLeader(node::Core& core, ShareCounters& counters, port::Gate& work, std::string group_id,
                partition::PartitionPtr log);

    /// Runs until the leader has stopped. `opener` is charged for a search by timestamp.
    [[nodiscard]] port::Task<void> run(access::Caller opener);
    void stop();
    [[nodiscard]] bool is_stopped() const { return is_stopped_; }
    /// Identifies this leader. It is 0 until the partition is open.
    [[nodiscard]] std::int64_t token() const { return token_; }
    /// Applies changes of the metadata and of the leadership.
    void refresh();

    /// Suspends deliveries until the coordinator has confirmed the token.
    void verify();
    void set_dead_letter_writer(const DeadLetterWriter& writer);
    /// Acquires nothing while the partition is being opened or verified. Objects that `read` refers
    /// to must outlive the call.
    [[nodiscard]] port::Task<std::expected<SharedRecords, protocol::ErrorCode>> fetch(
        ShareRead read);
    /// Changes only the state in memory: call `sync` afterwards.
    [[nodiscard]] protocol::ErrorCode acknowledge(std::string_view member_id,
                                                  std::span<const delivery::Acknowledgement> all);
    void release_locks_of(std::string_view member_id);
    /// Waits until all changes so far are stored. After an error they may still be stored.
    [[nodiscard]] port::Task<protocol::ErrorCode> sync(Instant deadline);

    [[nodiscard]] std::int64_t unfinished_count() const {
        return state_ ? state_->unfinished_count() : 0;
    }

  private:
    [[nodiscard]] port::Task<protocol::ErrorCode> open(access::Caller opener);
    [[nodiscard]] port::Task<std::optional<Offset>> initial_offset(const access::Caller* opener);
    [[nodiscard]] port::Task<Duration> write_progress();
    static port::Task<void> drain_dead_letters(std::shared_ptr<ShareLeader> self);
    [[nodiscard]] bool has_dead_letter_topic() const;
    void handle_dead_letters();
    [[nodiscard]] port::Task<std::expected<Buffer, protocol::ErrorCode>> load(
        partition::ReadResult stored, const access::Caller* caller);
    void acquire(const ShareRead& read, std::int64_t from,
                 std::span<const storage::AbortedTransaction> aborted, SharedRecords& into);
    void wake_fetches();

    node::Core& core_;
    ShareCounters& counters_;
    port::Gate& work_;
    const std::string group_id_;
    const partition::PartitionPtr log_;
    const LeaderEpoch epoch_;
    ShareSettings settings_;
    /// Set once the partition is open.
    std::optional<delivery::SharePartition> state_;
    std::int64_t token_ = 0;
    std::uint64_t stored_version_ = 0;
    /// Token checks are numbered. Deliveries wait while a requested one is not confirmed.
    std::uint64_t checks_requested_ = 0;
    std::uint64_t checks_confirmed_ = 0;
    Instant confirmed_at_;
    Instant used_at_;
    std::optional<DeadLetterWriter> dead_letter_writer_;
    bool is_draining_ = false;
    bool is_stopped_ = false;
    /// One fetch reads at a time, because concurrent fetches would read the same records.
    bool is_reading_ = false;
    bool has_deferred_fetch_ = false;
    /// Estimated from the last read, so that a fetch reads little more than it acquires.
    std::size_t bytes_per_offset_ = 256;
    /// See `node::WatchedPartition::changes`.
    std::shared_ptr<std::uint64_t> changes_ = std::make_shared<std::uint64_t>(0);
    port::Notifier has_work_;
    /// Signalled after each write, and by `stop`.
    port::Notifier progressed_;
};

}  // namespace dlog::kafka
