#include "lockmanager/deadlock_detector.h"

#include <cstddef>

#include "base/sqlstate.h"
#include "lockmanager/lock_manager.h"
#include "lockmanager/peer_calls.h"
#include "node/cross_core.h"
#include "replicas/call_body.h"
#include "replicas/partition_owner.h"

namespace dlog::lockmanager {

namespace {

/// The pause between a node's searches, however many sessions wait.
constexpr Duration kSearchPause = milliseconds(250);
constexpr std::size_t kShownProcessesMax = 16;

DeadlockDetector& detector_of(node::Core& core) {
    return core.part<LockManager>().deadlocks();
}

locking::WaitGraph graph_of(const std::vector<WaitReport>& reports) {
    locking::WaitGraph graph;
    std::multimap<std::pair<std::int64_t, bool>, const WaitReport::AdvisoryData*> held;
    for (const WaitReport& report : reports) {
        for (const auto& wait : report.waits)
            graph.waits.push_back({wait.process, wait.sequence, wait.start_ms});
        for (const auto& edge : report.edges)
            graph.edges.push_back({edge.waiter, edge.sequence, edge.blocker, edge.is_holder});
        for (const auto& lock : report.advisory)
            if (lock.is_granted) held.emplace(std::pair(lock.key, lock.is_pair), &lock);
    }
    // Advisory locks have no leader, so no single node knows their edges between nodes.
    for (const WaitReport& report : reports) {
        for (const auto& wanted : report.advisory) {
            if (wanted.is_granted) continue;
            for (auto [at, end] = held.equal_range({wanted.key, wanted.is_pair}); at != end; ++at) {
                const auto& holder = *at->second;
                if (holder.process != wanted.process && !(holder.is_shared && wanted.is_shared))
                    graph.edges.push_back(
                        {wanted.process, kAdvisorySequence, holder.process, true});
            }
        }
    }
    return graph;
}

}  // namespace

DeadlockDetector::Watch::Watch(DeadlockDetector& detector, const locking::Wait& wait,
                               std::function<void()> on_resolution)
    : detector_(detector),
      wait_(wait),
      on_resolution_(std::move(on_resolution)),
      next_search_(detector.core_.ports.clock.now() + kOverdue) {
    const bool is_new =
        detector_.watches_.emplace(std::pair(wait.process, wait.sequence), this).second;
    DLOG_ASSERT(is_new, wait.process, wait.sequence);
    ++detector_.wait_count_;
}

DeadlockDetector::Watch::~Watch() {
    detector_.watches_.erase({wait_.process, wait_.sequence});
}

void DeadlockDetector::Watch::poll() {
    const port::Ports& ports = detector_.core_.ports;
    if (ports.clock.now() < next_search_) return;
    next_search_ = ports.clock.now() + kSearchPause;
    ports.spawn.spawn(detector_.request_search());
}

contract::Error DeadlockDetector::Watch::abort(const std::string& awaited) {
    DLOG_ASSERT(is_victim());
    ++detector_.victim_count_;
    std::string detail;
    for (std::size_t i = 0; i < cycle_.size() && i < kShownProcessesMax; ++i) {
        if (i > 0) detail += '\n';
        // The other sessions may wait for tables that this user must not know.
        detail += "Process " + std::to_string(cycle_[i]) + " waits for " +
                  (i == 0 ? awaited : "a lock") + "; blocked by process " +
                  std::to_string(cycle_[(i + 1) % cycle_.size()]) + ".";
    }
    return {.sqlstate = sqlstate::kDeadlockDetected,
            .message = "deadlock detected",
            .detail = std::move(detail),
            .hint = "Retry the transaction. Taking locks in a fixed order avoids deadlocks."};
}

port::Task<void> DeadlockDetector::request_search() {
    if (core_.stopping.is_raised()) co_return;
    const port::Gate::Hold hold = core_.work.enter();
    // The caller is a waiter, which the search may resume.
    co_await port::yield(core_.ports.spawn);
    co_await node::on(&core_, &core_.other(replicas::kHomeCore),
                      [](node::Core& first) { return detector_of(first).search(); });
}

port::Task<void> DeadlockDetector::search() {
    if (core_.stopping.is_raised() || core_.ports.clock.now() < next_search_) co_return;
    const port::Gate::Hold hold = core_.work.enter();
    next_search_ = kNever;
    locking::WaitGraph first = co_await gather();
    std::vector<locking::Resolution> resolutions;
    co_await core_.ports.spawn.offload([&] { resolutions = locking::resolve_cycles(first); });
    if (!resolutions.empty()) {
        locking::WaitGraph second = co_await gather();
        co_await core_.ports.spawn.offload([&] {
            resolutions =
                locking::resolve_cycles(locking::confirmed(std::move(first), std::move(second)));
        });
        for (node::Core* const core : core_.shared.cores) {
            co_await node::on(&core_, core,
                              [&](node::Core& there) { detector_of(there).resolve(resolutions); });
        }
    }
    next_search_ = core_.ports.clock.now() + kSearchPause;
}

void DeadlockDetector::resolve(const std::vector<locking::Resolution>& resolutions) {
    for (const locking::Resolution& resolution : resolutions) {
        const auto found = watches_.find({resolution.process, resolution.sequence});
        if (found == watches_.end()) continue;
        Watch& watch = *found->second;
        if (resolution.cycle.empty()) {
            watch.goes_ahead_ = true;
        } else {
            watch.cycle_ = resolution.cycle;
        }
        // The call may destroy the watch.
        const std::function<void()> on_resolution = watch.on_resolution_;
        on_resolution();
    }
}

port::Task<locking::WaitGraph> DeadlockDetector::gather() {
    std::vector<WaitReport> reports;
    port::Gate fetching;
    if (core_.shared.cluster != nullptr) {
        const node::MetadataPtr view = core_.view;
        for (const auto& [node, state] : view->state().nodes()) {
            if (node != core_.config.node_id)
                core_.ports.spawn.spawn(fetch_report(node, &reports, fetching.enter()));
        }
    }
    WaitReport own = co_await report();
    while (fetching.held() > 0) co_await fetching.left().wait();
    reports.push_back(std::move(own));
    co_return graph_of(reports);
}

port::Task<void> DeadlockDetector::fetch_report(NodeId node, std::vector<WaitReport>* reports,
                                                port::Gate::Hold /*hold*/) {
    // A missing report can only hide a cycle until the next search.
    const auto response = co_await call_node(&core_, node, replicas::encode_body(ListWaits()));
    if (!response) co_return;
    if (auto report = replicas::decode_body<WaitReport>(response->view()))
        reports->push_back(*std::move(report));
}

port::Task<WaitReport> DeadlockDetector::report() {
    WaitReport report;
    for (node::Core* const core : core_.shared.cores) {
        co_await node::on(&core_, core, [&report](node::Core& there) {
            for (const auto& [id, watch] : detector_of(there).watches_) {
                const locking::Wait& wait = watch->wait_;
                report.waits.push_back({wait.process, wait.sequence, wait.start_ms});
            }
            there.part<LockManager>().leader_locks().add_edges(report);
        });
    }
    co_await node::on(&core_, &core_.other(replicas::kHomeCore), [&report](node::Core& first) {
        if (!report.waits.empty())
            first.part<LockManager>().advisory_locks().table().add_to(report);
    });
    co_return report;
}

void DeadlockDetector::measure(node::MetricSums& sums) const {
    sums.gauge("dlog_sql_lock_waiters", "Statements of this node that wait for a lock.",
               watches_.size());
    sums.counter("dlog_sql_lock_waits_total", "Waits for a row, table or advisory lock.",
                 wait_count_);
    sums.counter("dlog_sql_deadlocks_total", "Statements aborted by the deadlock detector.",
                 victim_count_);
}

}  // namespace dlog::lockmanager
