/// The pure decisions of automatic site failover (docs/decisions/0080-automatic-failover.md).
///
/// The target and the witness each store one `FailoverRecord`, which changes only by
/// compare-and-set. The source's nodes acknowledge writes only under a lease.
///
/// 1. A guard gets a clock reading from each node of the source.
/// 2. It rewrites *either* record, which fails once that record is revoked.
/// 3. It grants each node a lease, which starts at the reading from step 1.
/// 4. The mirror waits until *both* records have been unchanged for the duration of a lease. Every
///    lease has then ended, because it started before the change that allowed it.
/// 5. It revokes the witness's record, and then moves the target's to `kPromoting`. That write is
///    the decision. Each write fails if a guard has renewed the lease through that record.
/// 6. If the target's record has been renewed instead, a guard restores the witness's record.
///
/// Each renewal also stores an upper bound of the lag. The bound therefore covers every lease, and
/// does not depend on the memory of any process.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/time.h"
#include "mirror/messages/failover_record.h"

namespace dlog::mirror {

/// These numbers are stored.
enum class FailoverStage : std::int8_t {
    kArming = 0,  ///< Leases are granted, but some node may not require one yet.
    kArmed = 1,
    kDisarmed = 2,    ///< No failover is possible. Leases are granted until the source is disarmed.
    kRevoked = 3,     ///< The witness has voted for a failover.
    kPromoting = 4,   ///< This stage and the later ones occur only at the target.
    kFailedOver = 5,  ///< The topics are promoted, and the hook has run.
    kFenced = 6,      ///< The old source's topics have `mirror.source`, and it is disarmed.
};

[[nodiscard]] inline FailoverStage stage_of(const FailoverRecord& record) {
    return static_cast<FailoverStage>(record.stage);
}
[[nodiscard]] FailoverRecord with_stage(FailoverRecord record, FailoverStage stage);

inline constexpr Duration kSiteLeaseMin = seconds(1);
inline constexpr Duration kSiteLeaseMax = seconds(3600);
/// Bounds every stored lag, so that no sum overflows.
inline constexpr std::int64_t kStoredLagMsMax = std::int64_t{1} << 40;

/// Checks the ranges of a record's fields, which are untrusted.
[[nodiscard]] bool is_valid_failover_record(const FailoverRecord& record);
/// Returns the time between two renewals by one process.
[[nodiscard]] Duration renewal_period(const FailoverRecord& record);

struct StoredRecord {
    FailoverRecord record = {};  ///< Its id is empty if there is no record.
    std::int64_t version = 0;    ///< The end offset of its topic.
};

/// A record that a process reads repeatedly.
struct ObservedRecord : StoredRecord {
    Instant since = {};       ///< The end of the first read of this version.
    Instant checked_at = {};  ///< The start of the last read.
};

/// The last response of the source's active controller.
struct ControllerSighting {
    std::string cluster;
    std::string lease_id;  ///< Empty if the cluster is not armed.
    Instant requested_at;
};

enum class GuardAction : std::uint8_t {
    kNone,
    kRenew,
    kDisarm,   ///< The source no longer requires this lease, so it would not be fenced.
    kRevoke,   ///< The target was failed over by force.
    kRestore,  ///< A failover has lost the race with a renewal.
};

/// Decides how a guard changes the record `own`. `target` is the last known record of the target.
[[nodiscard]] GuardAction plan_guard_action(const ObservedRecord& own, const StoredRecord& target,
                                            const std::optional<ControllerSighting>& controller,
                                            Instant now);

/// Returns the lag that a guard without a mirror stores at `now`, or -1 if it is unknown. The
/// record's own lag was measured no earlier than this guard's previous renewal of it.
[[nodiscard]] std::int64_t inherited_lag_ms(const FailoverRecord& record,
                                            std::optional<Instant> previous_renewal, Instant now);

/// Returns for how long the source may have acknowledged writes that the target lacks, if its lease
/// is never renewed again. Returns nothing if that is unknown.
[[nodiscard]] std::optional<Duration> loss_window(const FailoverRecord& target,
                                                  const FailoverRecord& witness);

struct FailoverVerdict {
    enum class Kind : std::uint8_t {
        kReady,     ///< The source may have a lease. Losing it now would cause a failover.
        kNotReady,  ///< Losing the source now would not cause a failover.
        kHalted,    ///< The source has no lease, and a failover could lose too much.
        kFailOver,
    };
    Kind kind = Kind::kNotReady;
    std::string reason = {};  ///< For kNotReady and kHalted: the cause, and what to do.
};

[[nodiscard]] FailoverVerdict judge_failover(const ObservedRecord& target,
                                             const ObservedRecord& witness, Instant now);

}  // namespace dlog::mirror
