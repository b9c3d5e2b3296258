#include "snapshots/issuers/generators.h"

#include <algorithm>
#include <utility>

#include "node/core.h"
#include "node/cross_core.h"
#include "node/metric_sums.h"
#include "partition/hybrid_clock.h"
#include "port/clock.h"
#include "snapshots/snapshots.h"

namespace dlog::issuers {

using primitives::ErrorKind;
using primitives::Series;
using protocol::ErrorCode;

namespace {

/// A wait notices a clock step or a shutdown after this long.
constexpr Duration kClockCheckInterval = milliseconds(100);

std::int32_t generator_of(NodeId node) {
    return node.value % primitives::kGenerators;
}

}  // namespace

port::Task<Outcome<std::int64_t>> Generators::generate(RangeRequest request) {
    if (request.series == Series::kTimestamp && is_hybrid_time(request.after_ns)) {
        for (node::Core* const core : core_.shared.cores) {
            const HybridTime last = co_await node::on(
                &core_, core, [](node::Core& there) { return there.shard.hybrid_clock().last(); });
            request.after_ns = std::max(request.after_ns, last.value);
        }
    }
    co_return co_await node::on(&core_, &core_.other(node::kControllerCore), [&](node::Core& home) {
        return home.part<Generators>().generate_here(std::move(request));
    });
}

port::Task<Outcome<std::int64_t>> Generators::generate_here(RangeRequest request) {
    const port::Gate::Hold hold = core_.work.enter();
    const auto reject = [this](primitives::Error error) -> primitives::Result<std::int64_t> {
        ++rejected_;
        return std::unexpected(std::move(error));
    };
    partition::HybridClock& clock = core_.shard.hybrid_clock();
    // A starting node has no physical time until it has heard from a peer.
    if (clock.physical() == HybridTime{})
        co_return std::unexpected(ErrorCode::kCoordinatorLoadInProgress);
    if (auto unique = check_generator_id(); !unique) co_return reject(std::move(unique).error());
    if (generators_.empty()) co_await start_generators();
    if (generators_.empty()) co_return std::unexpected(ErrorCode::kCoordinatorLoadInProgress);

    // Reserving slots in the future would make other users wait too.
    auto due = co_await await_clock(is_hybrid_time(request.after_ns) ? request.after_ns : 0);
    if (!due) co_return std::unexpected(due.error());
    if (!*due) co_return reject(std::move(*due).error());

    const auto key = std::pair(request.series, std::move(request.user));
    for (auto found = turns_.find(key); found != turns_.end(); found = turns_.find(key)) {
        const std::shared_ptr<Turn> turn = found->second;
        co_await turn->ended.wait();
    }
    auto range = generators_.at(request.series)
                     .reserve(clock.physical().value, request.count, request.after_ns);
    if (!range) co_return reject(std::move(range).error());
    const auto turn = std::make_shared<Turn>();
    turns_.emplace(key, turn);
    due = co_await await_clock(range->due_ns);
    if (due && *due) due = co_await store_clock(range->due_ns);
    turns_.erase(key);
    turn->ended.notify_all();
    if (!due) co_return std::unexpected(due.error());
    if (!*due) co_return reject(std::move(*due).error());
    issued_[request.series] += static_cast<std::uint64_t>(request.count);
    co_return range->first;
}

/// The clock has restarted at its stored ceiling. The poll matters after a disk was replaced: the
/// other nodes remember the time that the cluster had reached.
port::Task<void> Generators::start_generators() {
    const auto unpolled =
        (co_await core_.part<snapshots::Snapshots>().poll().take(true)).unpolled_nodes;
    // A node with a new disk is listed as unpolled itself, and needs all the others.
    if (unpolled.size() > 1 && std::ranges::count(unpolled, core_.config.node_id.value) > 0)
        co_return;
    for (const Series series : {Series::kSnowflake, Series::kTimestamp}) {
        const auto [entry, is_new] =
            generators_.try_emplace(series, series, generator_of(core_.config.node_id));
        if (is_new) entry->second.skip_past(core_.shard.hybrid_clock().last().value);
    }
}

/// The later of two such nodes always sees the earlier one, so at most one of them issues values.
primitives::Result<void> Generators::check_generator_id() {
    if (checked_version_ == core_.view->version()) return {};
    const NodeId self = core_.config.node_id;
    for (const auto& [other, state] : core_.view->state().nodes()) {
        if (core_.shared.cluster == nullptr || other == self) continue;
        if (generator_of(other) != generator_of(self)) continue;
        return primitives::fail(
            ErrorKind::kDuplicateGenerator,
            "nodes " + std::to_string(self.value) + " and " + std::to_string(other.value) +
                " have the same generator id, which is the node id modulo 1024; use another node, "
                "or replace one of them");
    }
    checked_version_ = core_.view->version();
    return {};
}

port::Task<Outcome<void>> Generators::await_clock(std::int64_t due_ns) {
    partition::HybridClock& clock = core_.shard.hybrid_clock();
    for (std::int64_t now = clock.physical().value; now < due_ns; now = clock.physical().value) {
        if (core_.stopping.is_raised()) co_return std::unexpected(ErrorCode::kNotCoordinator);
        if (auto near = primitives::check_clock(now, due_ns); !near) co_return near;
        co_await port::sleep_for(core_.ports.clock,
                                 std::min(Duration{due_ns - now}, kClockCheckInterval));
    }
    co_return primitives::Result<void>();
}

port::Task<Outcome<void>> Generators::store_clock(std::int64_t due_ns) {
    partition::HybridClock& clock = core_.shard.hybrid_clock();
    clock.observe(HybridTime(due_ns));
    const auto stored =
        co_await clock.cover({.floor = kHybridTimeMax, .ceiling = HybridTime(due_ns)});
    if (stored) co_return primitives::Result<void>();
    if (stored.error() != port::DiskError::kNoSpace)
        co_return std::unexpected(ErrorCode::kKafkaStorageError);
    co_return primitives::Result<void>(primitives::fail(
        ErrorKind::kDiskFull, "node " + std::to_string(core_.config.node_id.value) +
                                  " cannot store its clock: the disk is full"));
}

void Generators::measure(node::MetricSums& sums) const {
    const auto issued = [this](Series series) {
        return issued_.contains(series) ? issued_.at(series) : 0;
    };
    sums.counter("dlog_snowflake_ids_total", "Snowflake ids issued.", issued(Series::kSnowflake));
    sums.counter("dlog_timestamps_total", "Timestamps issued to clients.",
                 issued(Series::kTimestamp));
    sums.counter("dlog_generator_errors_total", "Rejected requests for ids or timestamps.",
                 rejected_);
}

}  // namespace dlog::issuers
