/// The tiered storage work of one replica.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/tier_status.h"
#include "partition/partition.h"
#include "partition/tiered_log.h"
#include "port/task.h"
#include "tiers/node/manager/context.h"
#include "tiers/policy.h"

namespace dlog::tiermanager {

/// True if nothing was appended to a tiered log since an unclean recovery, and it could skip the
/// offsets that it has lost. A compacted log must be whole, and a Merkle tree cannot have a gap.
[[nodiscard]] bool is_freshly_rescued(const node::Core& core, const partition::Partition& log);

/// Lives as long as the replica keeps its role: a change of leader replaces it. Its two jobs may
/// overlap, but each runs once at a time.
///
/// The retention job never uses the store, so it goes on during an outage. On the leader, it claims
/// the list, extends a log that has lost listed records, and moves the log start.
///
/// The store job of a leader does these steps:
/// 1. After the claim, it compares the list with the log, and cuts off entries that the log lost.
/// 2. It unlists the segments below the log start, once a quorum has that start.
/// 3. It uploads and lists one segment, or replaces the copy of a compacted log.
/// 4. It writes the manifests.
/// On every replica, it then allows local retention to drop the records whose objects it has just
/// seen in its own store.
class TieredPartition {
  public:
    TieredPartition(Context& context, partition::PartitionPtr log);

    /// False once the partition has closed, its leader has changed, or the node stops.
    [[nodiscard]] bool is_current() const;
    [[nodiscard]] bool is_of(const partition::Partition& log) const { return log_.get() == &log; }
    [[nodiscard]] bool is_leader() const { return is_leader_; }
    /// See `tiermanager::awaits_list`.
    [[nodiscard]] bool awaits_list() const { return !claim_ && context_.now() < awaited_until_; }
    void topic_changed();
    void set_source_error(std::string text) { source_error_ = std::move(text); }
    void set_table_error(std::string text) { table_error_ = std::move(text); }
    void set_source_list(tiercoordinator::ListPtr list) {
        if (!is_writable()) list_ = std::move(list);
    }
    [[nodiscard]] node::TierStatus status() const;

    /// The checks are cheap, and the jobs return true if they have more work right away.
    [[nodiscard]] bool has_retention_work() const;
    [[nodiscard]] port::Task<bool> run_retention_job();
    [[nodiscard]] bool has_store_work() const;
    [[nodiscard]] port::Task<bool> run_store_job();

  private:
    using Step = port::Task<Result<void>>;
    using Segments = std::vector<tiers::RemoteSegment>;

    struct Job {
        Backoff backoff = {};
        std::string error = {};
    };
    /// A change of the list that is repeated until its outcome is known.
    struct Change {
        Segments segments = {};
        std::optional<Offset> replaces_from = {};
    };

    [[nodiscard]] tiers::LocalLog local() const;
    [[nodiscard]] tiers::PartitionKey key() const;
    [[nodiscard]] tiercoordinator::Claim claim() const {
        return {key(), claim_.value_or(tiers::ClaimId())};
    }
    [[nodiscard]] bool is_writable() const { return log_->tier().is_writable(); }
    /// The first offset that is neither listed nor deleted.
    [[nodiscard]] Offset unlisted_from() const;
    void end_job(Job& job, Result<void> outcome);
    /// Adopts the list that a request of the leader has returned.
    [[nodiscard]] Result<void> adopt(tiercoordinator::Result<tiercoordinator::ListPtr> list);
    [[nodiscard]] Step move_start(Offset start);

    // These are in retention_job.cc.
    [[nodiscard]] bool needs_age() const;
    [[nodiscard]] bool needs_disabling() const;
    [[nodiscard]] port::Task<void> read_age();
    [[nodiscard]] Step acquire_claim();
    [[nodiscard]] Step continue_behind_list();
    [[nodiscard]] Step disable();
    [[nodiscard]] Step expire();
    [[nodiscard]] Step expire_in_pages();

    // These are in store_job.cc.
    [[nodiscard]] bool needs_upload() const;
    [[nodiscard]] bool may_need_rewrite() const;
    [[nodiscard]] bool has_leader_work() const;
    [[nodiscard]] Offset wanted_drop_limit() const;
    [[nodiscard]] bool needs_drop() const;
    /// The log end at the partition's last unclean recovery, if it had one.
    [[nodiscard]] std::optional<Offset> rescued_end() const;
    [[nodiscard]] Result<void> check_may_cut(const std::string& what) const;
    [[nodiscard]] Step lead();
    [[nodiscard]] Step check_store();
    [[nodiscard]] Step check_list();
    [[nodiscard]] Step cut_list(tiers::RemoteSegment first_stale);
    [[nodiscard]] Step trim();
    [[nodiscard]] Step upload();
    [[nodiscard]] Step rewrite(Offset damaged = {});
    [[nodiscard]] Step upload_range(Offset from, Offset limit, std::uint64_t size_bytes,
                                    std::vector<storage::AbortedTransaction> aborted,
                                    Segments* segments);
    [[nodiscard]] Step send_change();
    [[nodiscard]] Step tidy();
    [[nodiscard]] Step allow_drop();
    /// Returns the entries that overlap [from, to), at most kPageEntriesMax.
    [[nodiscard]] port::Task<Result<Segments>> entries(Offset from, Offset to);
    /// True if the segment has this replica's records before `end`. Fails unless the store has both
    /// of its objects.
    [[nodiscard]] port::Task<Result<bool>> matches_log(tiers::RemoteSegment segment, Offset end);

    Context& context_;
    const partition::PartitionPtr log_;
    const LeaderEpoch epoch_;
    const bool is_leader_;
    Job retention_job_;
    Job store_job_;
    std::string source_error_;
    std::string table_error_;
    tiercoordinator::ListPtr list_;  ///< The newest list that this replica has seen, or null.

    Offset drop_limit_;
    Backoff poll_;  ///< Delays the next look at a list that did not allow a drop.

    // The members below are used only by a leader.
    const Instant awaited_until_;
    std::optional<tiers::ClaimId> claim_;
    bool is_checked_ = false;   ///< The list is known to match the log.
    bool is_disabled_ = false;  ///< The list is known to be retired or unused.
    bool needs_topic_manifest_ = true;
    bool needs_page_ = false;  ///< Retention depends on the entries of a page.
    Instant retention_at_ = {};
    Instant orphans_at_ = kNever;
    /// The append time of the batch at `aged_offset_`.
    Offset aged_offset_ = kNoOffset;
    Timestamp aged_time_;
    /// `cleaned_to` and the time at the last rewrite.
    Offset rewritten_at_;
    Timestamp rewrite_time_ = kNoTimestamp;
    std::optional<Change> change_;
    std::vector<tiers::SegmentId> abandoned_;  ///< Uploads that will never be listed.
};

}  // namespace dlog::tiermanager
