#include "mirror/automatic/standby.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/result.h"
#include "mirror/automatic/arming.h"
#include "mirror/automatic/requests.h"
#include "mirror/failover.h"
#include "port/clock.h"
#include "port/spawn.h"

namespace dlog::mirror {

namespace {

constexpr Duration kWatchPause = milliseconds(100);

port::Task<void> run_holding([[maybe_unused]] port::Gate::Hold hold, port::Task<void> task) {
    co_await std::move(task);
}

std::string failover_gauge(const std::string& name, const std::string& help,
                           const std::string& value) {
    return "# HELP " + name + ' ' + help + "\n# TYPE " + name + " gauge\n" + name + ' ' + value +
           '\n';
}

}  // namespace

Standby::Standby(Sites& sites, const client::Cluster& witness, Mirror& mirror, FailoverHook hook)
    : sites_(sites),
      mirror_(mirror),
      hook_(std::move(hook)),
      guard_(sites, witness, &mirror),
      witness_(witness.ports(), witness.config()) {}

port::Task<void> Standby::run() {
    const port::Ports& ports = sites_.ports();
    ports.spawn.spawn(run_holding(tasks_.enter(), guard_.run()));
    while (!has_decided_ && co_await stopping_.pause_for(ports.clock, kWatchPause))
        has_decided_ = co_await watch();
    // A source that returns may have new topics and users, which must not reach the active cluster.
    mirror_.stop();
    bool is_promoted = false;
    while (!stopping_.is_raised()) {
        Result<bool> is_fenced = false;
        if (!is_promoted) {
            const Result<void> promoted = co_await promote();
            is_promoted = promoted.has_value();
            if (!promoted) is_fenced = unexpected(promoted.error());
        } else if (guard_.reaches_source()) {
            is_fenced = co_await fence();
        }
        error_ = is_fenced ? "" : is_fenced.error().text();
        if (is_fenced && *is_fenced) break;
        static_cast<void>(co_await stopping_.pause_for(ports.clock, kFaultRetryPause));
    }
    guard_.stop();
    while (tasks_.held() > 0) co_await tasks_.left().wait();
    // One of the tasks, or `stop`, has resumed this coroutine, and has to return first.
    co_await port::yield(ports.spawn);
}

void Standby::stop() {
    stopping_.raise();
    witness_.close();
}

port::Task<bool> Standby::watch() {
    if (guard_.target_record() == nullptr) co_return false;
    const ObservedRecord target = *guard_.target_record();
    const ObservedRecord witness = guard_.witness_record();
    const FailoverRecord& record = target.record;
    const FailoverStage stage = stage_of(record);
    const bool is_own = record.patterns == mirror_.config().topics.patterns() &&
                        (guard_.source_id().empty() || guard_.source_id() == record.source_cluster);
    if (is_own && (stage == FailoverStage::kPromoting || stage == FailoverStage::kFailedOver))
        co_return true;
    if (!std::exchange(has_started_mirror_, true))
        sites_.ports().spawn.spawn(run_holding(tasks_.enter(), mirror_.run()));
    verdict_ = judge_failover(target, witness, sites_.ports().clock.now());
    if (stage == FailoverStage::kArmed && !is_own) {
        verdict_ = {.reason = "automatic failover is armed for another source, or other --topics"};
    }
    const bool is_paired = stage == FailoverStage::kArmed && witness.record.id == record.id;
    loss_window_ = is_paired ? loss_window(record, witness.record) : std::nullopt;
    watch_guards(witness.record);
    if (verdict_.kind != FailoverVerdict::Kind::kFailOver) {
        error_.clear();
        co_return false;
    }
    if (error_.empty()) sites_.say("the source has lost its lease; failing over");
    const Result<void> decided = co_await decide(target, witness);
    error_ = decided ? "" : decided.error().text();
    co_return decided.has_value();
}

/// A guard has no metrics of its own, and its absence shows only when this site is lost.
void Standby::watch_guards(const FailoverRecord& witness) {
    const Instant now = sites_.ports().clock.now();
    const bool has_renewed =
        std::exchange(guard_renewals_, witness.guard_renewals) != witness.guard_renewals;
    if (has_renewed || verdict_.kind != FailoverVerdict::Kind::kReady || !guard_.reaches_source())
        guard_seen_at_ = now;
    lacks_guard_ = now - guard_seen_at_ > milliseconds(witness.lease_ms);
}

port::Task<Result<void>> Standby::decide(ObservedRecord target, ObservedRecord witness) {
    const MirrorConfig& config = mirror_.config();
    FailoverRecord& record = target.record;
    // A target that cannot be inspected cannot take over, so this precedes the witness's vote.
    DLOG_CO_TRY_ASSIGN(const auto copies, at_target(co_await copies_at_risk(
                                              sites_.target, config.topics, config.uses_snapshots,
                                              record.source_cluster)));
    for (const CopyAtRisk& copy : copies) {
        auto& topic = record.topics.emplace_back();
        topic.name = copy.topic;
        for (const Offset end : copy.ends) topic.ends.push_back(end.value);
    }
    record.loss_window_ms = loss_window(record, witness.record).value().ms();
    record.loss_until = std::max(record.renewed_at, witness.record.renewed_at) + record.lease_ms;
    record = with_stage(record, FailoverStage::kPromoting);
    const std::string target_id = record.id.substr(0, record.id.rfind('/'));
    if (stage_of(witness.record) != FailoverStage::kRevoked) {
        witness.record = with_stage(witness.record, FailoverStage::kRevoked);
        witness.record.target_version = target.version;
        DLOG_CO_TRY(at_site("witness", co_await replace_record({&witness_, target_id}, witness)));
    }
    co_return at_target(co_await replace_record({&sites_.target, target_id}, target));
}

port::Task<Result<void>> Standby::promote() {
    const MirrorConfig& config = mirror_.config();
    const RecordPlace place{&sites_.target, guard_.target_id()};
    DLOG_CO_TRY_ASSIGN(const StoredRecord stored, at_target(co_await load_record(place)));
    FailoverRecord record = stored.record;
    if (record.id.empty()) {
        co_return unexpected(
            client::broker_error(protocol::ErrorCode::kUnknownTopicOrPartition, place.topic()));
    }
    loss_window_.reset();
    if (record.loss_window_ms >= 0) loss_window_ = milliseconds(record.loss_window_ms);
    if (stage_of(record) == FailoverStage::kPromoting) {
        DLOG_CO_TRY_ASSIGN(const auto copies, at_target(co_await copies_at_risk(
                                                  sites_.target, config.topics,
                                                  config.uses_snapshots, record.source_cluster)));
        std::vector<std::string> topics;
        for (const CopyAtRisk& copy : copies) topics.push_back(copy.topic);
        DLOG_CO_TRY(co_await mark_unaligned_pipelines(sites_, copies));
        if (!topics.empty())
            DLOG_CO_TRY(co_await promote_all(sites_, topics, config.uses_snapshots));
        if (hook_) DLOG_CO_TRY(co_await hook_());
        record = with_stage(record, FailoverStage::kFailedOver);
        DLOG_CO_TRY(at_target(co_await replace_record(place, {record, stored.version})));
    }
    std::string report = failover_text(record);
    report.pop_back();
    sites_.say(report);
    co_return Result<void>();
}

port::Task<Result<bool>> Standby::fence() {
    DLOG_CO_TRY(co_await fence_old_source(sites_));
    DLOG_CO_TRY_ASSIGN(const FailoverRecord record, co_await read_failover_record(sites_.target));
    if (stage_of(record) == FailoverStage::kFailedOver) co_return false;
    sites_.say("the old source is fenced; `dlog mirror failback` makes it a mirror of the target");
    co_return true;
}

Status Standby::status() const {
    Status status;
    if (has_decided_) {
        status.problems.emplace_back(
            "the target has taken over, and the old source is not back yet");
    } else {
        status = mirror_.status();
        for (std::string& problem : guard_.problems())
            status.problems.push_back(std::move(problem));
        if (!verdict_.reason.empty()) status.problems.push_back(verdict_.reason);
        if (lacks_guard_) {
            status.problems.emplace_back(
                "no guard renews the lease, so losing this mirror would stop the source; start "
                "`dlog mirror guard`");
        }
    }
    if (!error_.empty()) status.problems.push_back("cannot complete the failover: " + error_);
    return status;
}

std::string Standby::metrics() const {
    const auto flag = [this](FailoverVerdict::Kind kind) {
        return !has_decided_ && verdict_.kind == kind ? "1" : "0";
    };
    return failover_gauge("dlog_mirror_failover_ready",
                          "1 if losing the source now would cause a failover.",
                          flag(FailoverVerdict::Kind::kReady)) +
           failover_gauge("dlog_mirror_failover_halted",
                          "1 if the source is lost, and a failover could lose too much.",
                          flag(FailoverVerdict::Kind::kHalted)) +
           failover_gauge("dlog_mirror_failed_over", "1 after a failover has been decided.",
                          has_decided_ ? "1" : "0") +
           failover_gauge("dlog_mirror_failover_loss_window_seconds",
                          "The period of acknowledged writes that a failover may lose.",
                          loss_window_ ? std::to_string(loss_window_->seconds()) : "+Inf");
}

}  // namespace dlog::mirror
