#include "mirror/automatic/decisions.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dlog::mirror {

namespace {

constexpr Duration kRenewalPeriodMax = seconds(2);
constexpr std::int64_t kRenewalsPerLease = 5;

bool has_been_silent(const ObservedRecord& observed) {
    return observed.checked_at - observed.since >= milliseconds(observed.record.lease_ms);
}

std::string excess_text(std::optional<Duration> window, const FailoverRecord& record) {
    if (!window) return "the lag is unknown, because the mirror had not caught up with every topic";
    return "up to " + std::to_string(window->ms()) +
           " ms of writes could be lost, and the limit is " + std::to_string(record.max_lag_ms) +
           " ms";
}

}  // namespace

FailoverRecord with_stage(FailoverRecord record, FailoverStage stage) {
    record.stage = std::to_underlying(stage);
    return record;
}

bool is_valid_failover_record(const FailoverRecord& record) {
    const auto is_bounded = [](std::int64_t ms) { return ms >= -1 && ms <= 2 * kStoredLagMsMax; };
    const auto is_count = [](std::int64_t count) { return count >= 0 && count < INT64_MAX / 2; };
    const Duration lease = milliseconds(record.lease_ms);
    return record.id.contains('/') && record.stage >= 0 &&
           stage_of(record) <= FailoverStage::kFenced && lease >= kSiteLeaseMin &&
           lease <= kSiteLeaseMax && is_bounded(record.max_lag_ms) && is_bounded(record.lag_ms) &&
           is_bounded(record.loss_window_ms) && is_count(record.renewed_at) &&
           is_count(record.loss_until) && is_count(record.mirror_renewals) &&
           is_count(record.guard_renewals);
}

Duration renewal_period(const FailoverRecord& record) {
    if (record.id.empty()) return seconds(1);
    return std::min(milliseconds(record.lease_ms / kRenewalsPerLease), kRenewalPeriodMax);
}

GuardAction plan_guard_action(const ObservedRecord& own, const StoredRecord& target,
                              const std::optional<ControllerSighting>& controller, Instant now) {
    using enum FailoverStage;
    const FailoverRecord& record = own.record;
    const FailoverStage stage = stage_of(record);
    if (record.id.empty() || stage >= kPromoting) return GuardAction::kNone;
    if (record.is_witness && target.record.id == record.id) {
        if (stage_of(target.record) >= kPromoting)
            return stage == kRevoked ? GuardAction::kNone : GuardAction::kRevoke;
        // Versions only grow, so the failover that has revoked this record can no longer succeed.
        if (stage == kRevoked && target.version > record.target_version)
            return GuardAction::kRestore;
    }
    // A source without a controller has lost its majority, and must not block a failover.
    if (stage == kRevoked || !controller || controller->cluster != record.source_cluster ||
        now - controller->requested_at > renewal_period(record) * 2)
        return GuardAction::kNone;
    if (stage == kArming || controller->lease_id == record.id) return GuardAction::kRenew;
    // An earlier response may precede the arming.
    const bool is_disarmed = stage == kArmed && controller->requested_at > own.since;
    return is_disarmed ? GuardAction::kDisarm : GuardAction::kNone;
}

std::int64_t inherited_lag_ms(const FailoverRecord& record, std::optional<Instant> previous_renewal,
                              Instant now) {
    if (record.lag_ms < 0 || !previous_renewal) return -1;
    DLOG_ASSERT(now >= *previous_renewal, now.ns, previous_renewal->ns);
    return std::min(record.lag_ms + (now - *previous_renewal).ms() + 1, kStoredLagMsMax);
}

std::optional<Duration> loss_window(const FailoverRecord& target, const FailoverRecord& witness) {
    DLOG_ASSERT(target.id == witness.id, target.id, witness.id);
    if (target.lag_ms < 0 || witness.lag_ms < 0) return std::nullopt;
    // Either record may have the last renewal. The margin covers a clock that is 6% slow.
    const std::int64_t lag_ms = std::max(target.lag_ms, witness.lag_ms);
    return milliseconds(lag_ms + lag_ms / 16 + target.lease_ms);
}

FailoverVerdict judge_failover(const ObservedRecord& target, const ObservedRecord& witness,
                               Instant now) {
    using enum FailoverStage;
    using Kind = FailoverVerdict::Kind;
    const auto not_ready = [](const std::string& reason) {
        return FailoverVerdict{Kind::kNotReady, "automatic failover is not possible: " + reason};
    };
    if (target.record.id.empty() || stage_of(target.record) != kArmed)
        return not_ready("it is not armed; run `dlog mirror arm`");
    DLOG_ASSERT(!target.record.is_witness);
    const Duration lease = milliseconds(target.record.lease_ms);
    if (now - target.checked_at > lease) return not_ready("the target is unreachable");
    const FailoverStage vote = stage_of(witness.record);
    const bool is_paired = witness.record.id == target.record.id && witness.record.is_witness;
    const bool has_voted =
        is_paired && vote == kRevoked && witness.record.target_version == target.version;
    if (!has_voted && (!is_paired || vote != kArmed || now - witness.checked_at > lease))
        return not_ready("the witness is unreachable, or is not armed for these clusters");
    const bool has_expired = has_voted || (has_been_silent(target) && has_been_silent(witness));
    const std::optional<Duration> window = loss_window(target.record, witness.record);
    if (window && window->ms() <= target.record.max_lag_ms)
        return {has_expired ? Kind::kFailOver : Kind::kReady};
    if (!has_expired) return not_ready(excess_text(window, target.record));
    return {Kind::kHalted, "automatic failover has halted: the source has lost its lease, but " +
                               excess_text(window, target.record) +
                               "; restore the source, or accept the loss with `dlog mirror "
                               "failover --to TARGET --force`"};
}

}  // namespace dlog::mirror
