#include "mirror/automatic/guard.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "mirror/mirror.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "transfer/requests.h"
#include "transfer/results.h"

namespace dlog::mirror {

namespace {

/// A connection to a machine that has lost power must be replaced well within a default lease.
constexpr Duration kGuardTimeout = seconds(3);

client::ClusterConfig guard_config_of(const client::Cluster& cluster) {
    client::ClusterConfig config = cluster.config();
    config.request_timeout = std::min(config.request_timeout, kGuardTimeout);
    config.connection.connect_timeout = std::min(config.connection.connect_timeout, kGuardTimeout);
    return config;
}

}  // namespace

Guard::Guard(const Sites& sites, const client::Cluster& witness, const Mirror* mirror)
    : clock_(sites.ports().clock),
      mirror_(mirror),
      source_(sites.source.ports(), guard_config_of(sites.source)),
      target_{{sites.target.ports(), guard_config_of(sites.target)}, false},
      witness_{{witness.ports(), guard_config_of(witness)}, true} {}

port::Task<void> Guard::run() {
    port::Spawn& spawn = source_.ports().spawn;
    for (Voter* const voter : {&target_, &witness_})
        spawn.spawn(serve_voter(loops_.enter(), voter));
    co_await discover_nodes();
    while (loops_.held() > 0) co_await loops_.left().wait();
    // One of the loops, or `stop`, has resumed this coroutine, and has to return first.
    co_await port::yield(spawn);
}

void Guard::stop() {
    stopping_.raise();
    has_grants_.notify_all();
    has_new_node_.notify_all();
    source_.close();
    target_.cluster.close();
    witness_.cluster.close();
}

port::Task<void> Guard::discover_nodes() {
    do {
        const auto listed = co_await list_source_nodes(&source_);
        source_error_ = listed ? "" : listed.error().text();
        if (!listed || stopping_.is_raised()) continue;
        source_id_ = listed->cluster;
        for (auto& [id, node] : nodes_) node.is_listed = std::ranges::count(listed->ids, id) > 0;
        for (const NodeId id : listed->ids) {
            if (nodes_.try_emplace(id).second)
                source_.ports().spawn.spawn(serve_node(loops_.enter(), id));
        }
    } while (co_await stopping_.pause_for(clock_, period()));
}

port::Task<void> Guard::serve_node([[maybe_unused]] port::Gate::Hold hold, NodeId id) {
    Node& node = nodes_.at(id);
    while (!stopping_.is_raised() && node.is_listed) {
        const Instant requested_at = clock_.now();
        auto lease = co_await call_source_node(&source_, id, std::exchange(node.grant, {}));
        const std::optional<NodeLease> earlier = std::exchange(node.lease, {});
        node.error = lease ? "" : lease.error().text();
        if (lease) {
            if (lease->is_controller || !lease->id.empty()) lease_id_ = lease->id;
            node.lease = *std::move(lease);
            node.requested_at = requested_at;
            // A restarted node rejects writes until the next renewal, so that one starts at once.
            if (!earlier || earlier->reading.incarnation != node.lease->reading.incarnation)
                has_new_node_.notify_all();
        }
        if (node.grant || stopping_.is_raised()) continue;
        static_cast<void>(
            co_await has_grants_.wait_until(clock_, clock_.now() + Duration{period().ns / 2}));
    }
    nodes_.erase(id);
}

port::Task<void> Guard::serve_voter([[maybe_unused]] port::Gate::Hold hold, Voter* voter) {
    while (!stopping_.is_raised()) {
        const Result<void> visited = co_await visit(voter);
        if (voter->error.empty()) voter->failing_since = clock_.now();
        voter->error = visited ? "" : visited.error().text();
        if (stopping_.is_raised()) break;
        // The jitter keeps two guards from conflicting repeatedly.
        const std::int64_t pause_ns = visited ? period().ns : period().ns / 4;
        const Duration pause = with_jitter(nanoseconds(pause_ns), voter->cluster.random());
        static_cast<void>(co_await has_new_node_.wait_until(clock_, clock_.now() + pause));
    }
}

port::Task<Result<void>> Guard::visit(Voter* voter) {
    client::Cluster& cluster = voter->cluster;
    if (!voter->is_witness) {
        DLOG_CO_TRY_ASSIGN(target_id_,
                           co_await transfer::read_cluster_id(cluster, cluster.default_deadline()));
    }
    const bool is_named_by_source = voter->is_witness && !lease_id_.empty();
    const RecordPlace place{
        &cluster, is_named_by_source ? lease_id_.substr(0, lease_id_.rfind('/')) : target_id_};
    if (place.target_id.empty()) co_return Result<void>();
    const Instant checked_at = clock_.now();
    DLOG_CO_TRY_ASSIGN(StoredRecord stored, co_await load_record(place));
    if (!stored.record.id.empty() && stored.record.is_witness != voter->is_witness)
        co_return transfer::refused("--to and --witness are not the clusters that were armed");
    const bool is_unchanged = voter->observed && voter->observed->version == stored.version &&
                              voter->observed->record.id == stored.record.id;
    // The process may have been paused since the start of this turn.
    const Instant since = is_unchanged ? voter->observed->since : clock_.exact_now();
    voter->observed = ObservedRecord{stored, since, checked_at};
    const ObservedRecord target = target_.observed.value_or(ObservedRecord());
    switch (plan_guard_action(*voter->observed, target, controller(), clock_.exact_now())) {
        case GuardAction::kNone:
            co_return Result<void>();
        case GuardAction::kRenew:
            co_return co_await renew(voter, place, std::move(stored));
        case GuardAction::kDisarm:
            stored.record = with_stage(stored.record, FailoverStage::kDisarmed);
            break;
        case GuardAction::kRevoke:
            stored.record = with_stage(stored.record, FailoverStage::kRevoked);
            stored.record.target_version = INT64_MAX;
            break;
        case GuardAction::kRestore:
            stored.record = with_stage(stored.record, FailoverStage::kArmed);
            break;
    }
    co_return co_await replace_record(place, std::move(stored));
}

port::Task<Result<void>> Guard::renew(Voter* voter, RecordPlace place, StoredRecord next) {
    FailoverRecord& record = next.record;
    // The readings precede the write and the measurement of the lag.
    std::map<NodeId, LeaseGrant> grants;
    for (const auto& [id, node] : nodes_) {
        if (node.lease) grants[id] = {record.id, node.lease->reading, record.lease_ms};
    }
    const Instant now = clock_.exact_now();
    if (mirror_ != nullptr && mirror_->config().topics.patterns() == record.patterns) {
        const std::optional<Instant> synced_at = mirror_->synced_at();
        record.lag_ms = synced_at ? std::min((now - *synced_at).ms() + 1, kStoredLagMsMax) : -1;
        ++record.mirror_renewals;
    } else {
        record.lag_ms = inherited_lag_ms(record, voter->renewed_at, now);
        if (mirror_ == nullptr) ++record.guard_renewals;
    }
    record.renewed_at = std::max<std::int64_t>(clock_.wall_now().ms, 0);
    DLOG_CO_TRY(co_await replace_record(std::move(place), std::move(next)));
    voter->renewed_at = now;
    for (auto& [id, grant] : grants) {
        if (const auto found = nodes_.find(id); found != nodes_.end())
            found->second.grant = std::move(grant);
    }
    has_grants_.notify_all();
    co_return Result<void>();
}

std::optional<ControllerSighting> Guard::controller() const {
    std::optional<ControllerSighting> latest;
    for (const auto& [id, node] : nodes_) {
        if (!node.lease || !node.lease->is_controller) continue;
        if (!latest || node.requested_at > latest->requested_at)
            latest = ControllerSighting{source_id_, node.lease->id, node.requested_at};
    }
    return latest;
}

Duration Guard::period() const {
    Duration shortest = kSiteLeaseMax;
    for (const Voter* const voter : {&target_, &witness_}) {
        if (voter->observed) shortest = std::min(shortest, renewal_period(voter->observed->record));
    }
    return shortest == kSiteLeaseMax ? renewal_period({}) : shortest;
}

const ObservedRecord* Guard::target_record() const {
    return target_.observed ? &*target_.observed : nullptr;
}

ObservedRecord Guard::witness_record() const {
    return witness_.observed.value_or(ObservedRecord());
}

std::vector<std::string> Guard::problems() const {
    std::vector<std::string> all;
    const std::string start = "cannot renew the site lease ";
    if (!source_error_.empty()) all.push_back(start + "of the source: " + source_error_);
    for (const auto& [id, node] : nodes_) {
        if (node.error.empty() || !source_error_.empty()) continue;
        all.push_back(start + "of node " + std::to_string(id.value) + ": " + node.error);
    }
    for (const Voter* const voter : {&target_, &witness_}) {
        if (voter->error.empty() || clock_.now() - voter->failing_since < kQuietFailure) continue;
        all.push_back(start + (voter->is_witness ? "at the witness: " : "at the target: ") +
                      voter->error);
    }
    return all;
}

}  // namespace dlog::mirror
