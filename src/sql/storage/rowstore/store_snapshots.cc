#include "rowstore/store_snapshots.h"

#include <algorithm>
#include <atomic>
#include <exception>
#include <mutex>
#include <numeric>
#include <system_error>
#include <thread>
#include <utility>

#include <duckdb/parallel/task_scheduler.hpp>

#include "base/sqlstate.h"
#include "duck/context_link.h"
#include "duck/errors.h"
#include "rowstore/overlays.h"
#include "rowstore/row_store.h"
#include "rowstore/store_history.h"
#include "rowstore/store_ranks.h"
#include "rowstore/store_transaction.h"
#include "tables/read_validation.h"
#include "tables/scan_plan.h"
#include "tables/time_travel.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;

constexpr const char* kHistoryHint =
    "The topic setting min.compaction.lag.ms controls how long history is kept.";

/// The session holds the row store until the statement ends, because an error may reveal
/// corruption.
std::shared_ptr<RowStore> view_of(ClientContext& context, const KeyedTable& table,
                                  std::int32_t partition) {
    auto view = StoreTransaction::of(context, table.catalog).rows_of(context, table, partition);
    return SessionState::of(context)->read_stores.emplace_back(std::move(view));
}

StoreReader statement_reader(ClientContext& context, const KeyedTable& table) {
    auto& transaction = StoreTransaction::of(context, table.catalog);
    return {.context = context,
            .log = transaction.log(),
            .shared_log = *transaction.session().log,
            .topic = table.topic(),
            .is_unwanted = context.interrupted};
}

/// Calls `work` for each number below `count`, on `thread_count` threads. Rethrows the first error
/// after all have finished. DuckDB's own threads cannot be used, because a merge waits for tasks
/// that need them.
void run_in_parallel(std::size_t count, std::size_t thread_count,
                     const std::function<void(std::size_t)>& work) {
    std::atomic<std::size_t> next = 0;
    std::once_flag first;
    std::exception_ptr failure;
    const auto run = [&] {
        try {
            for (std::size_t i = next++; i < count; i = next++) work(i);
        } catch (...) {
            next = count;
            std::call_once(first, [&] { failure = std::current_exception(); });
        }
    };
    std::vector<std::jthread> threads;
    try {
        while (threads.size() + 1 < std::min(count, thread_count)) threads.emplace_back(run);
    } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch): fewer threads do it all
    }
    run();
    threads.clear();
    if (failure) std::rethrow_exception(failure);
}

/// Replays lagging partitions in parallel. This is only an optimization: `see` replays the rest.
void catch_up_partitions(ClientContext& context, const KeyedTable& table,
                         std::span<const std::int32_t> partitions) {
    auto& transaction = StoreTransaction::of(context, table.catalog);
    std::vector<std::pair<std::shared_ptr<RowStore>, contract::OffsetRange>> behind;
    for (const std::int32_t partition : partitions) {
        if (transaction.seen(*table.topic(), partition) != nullptr) continue;
        const contract::OffsetRange range = transaction.range_of(table.topic(), partition);
        auto view = view_of(context, table, partition);
        if (view->has_large_lag(range)) behind.emplace_back(std::move(view), range);
    }
    if (behind.size() < 2) return;
    const auto thread_count = duckdb::TaskScheduler::GetScheduler(context).NumberOfThreads();
    run_in_parallel(behind.size(), static_cast<std::size_t>(thread_count), [&](std::size_t i) {
        const duckdb::Connection own(*context.db);
        const ContextLink link(context, *own.context);
        const RowStore::Reader reader{.context = *own.context,
                                      .log = transaction.log(),
                                      .shared_log = *transaction.session().log,
                                      .topic = table.topic(),
                                      .is_unwanted = context.interrupted};
        behind[i].first->read(reader, behind[i].second, [](const StoreState&) {});
    });
}

/// Returns the transaction's snapshot of the partition, and takes it on first use.
const StoreState& see(ClientContext& context, const KeyedTable& table, std::int32_t partition) {
    auto& transaction = StoreTransaction::of(context, table.catalog);
    if (const StoreState* const state = transaction.seen(*table.topic(), partition)) {
        view_of(context, table, partition);
        return *state;
    }
    const contract::OffsetRange range = transaction.range_of(table.topic(), partition);
    const StoreReader reader = statement_reader(context, table);
    const auto remember = [&](const StoreState& state) {
        transaction.remember(context, table.topic(), state);
    };
    // A row store that diverges from the log is marked as broken, so the retry gets a new one.
    while (!view_of(context, table, partition)->read(reader, range, remember)) {
    }
    return *transaction.seen(*table.topic(), partition);
}

/// The node rejects more partitions, except for a mirror topic.
void check_partition_count(const KeyedTable& table) {
    constexpr std::int32_t kMax = 1 << (63 - kOffsetBits);
    if (table.topic()->partition_count <= kMax) return;
    raise(sqlstate::kProgramLimitExceeded,
          '"' + table.name + "\" has a PRIMARY KEY and more than " + std::to_string(kMax) +
              " partitions",
          "Copy it to a topic with fewer partitions using dlog topic repartition.");
}

void check_version(const KeyedTable& table, const PointInTime& at) {
    const std::int32_t count = table.topic()->partition_count;
    if (!at.is_offset || count == 1 || !at.offsets.empty()) return;
    raise(
        sqlstate::kFeatureNotSupported,
        '"' + table.name + "\" has " + std::to_string(count) +
            " partitions, and versions are counted per partition",
        "Use AT (TIMESTAMP => ...), or list an offset for each partition: AT (VERSION => [...]).");
}

/// Moves the snapshot's `cuts` of `partitions` back to the time travel point `at`.
void turn_back(ClientContext& context, const KeyedTable& table, const PointInTime& at,
               std::span<const std::int32_t> partitions, std::span<contract::OffsetRange> cuts) {
    auto& transaction = StoreTransaction::of(context, table.catalog);
    const contract::TopicPtr& topic = table.topic();
    const std::vector<contract::OffsetRange> past = transaction.ranges_at(topic, at);
    // A row store may have older history, but the result should not depend on the node.
    const std::int64_t earliest = now_ms() - topic->history_ms;
    // A later timestamp cannot map to an earlier offset, so it needs no second request to the log.
    std::optional<std::vector<std::int64_t>> kept_from;
    if (at.is_offset || milliseconds_before(at.value) < earliest)
        kept_from = history_starts(*transaction.session().log, topic, earliest);
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        const auto partition = static_cast<std::size_t>(partitions[i]);
        const contract::OffsetRange& cut = past.at(partition);
        if (kept_from && cut.end < std::min(cuts[i].end, kept_from->at(partition)))
            reject_too_early(table.name, earliest, kHistoryHint);
        cuts[i] = cut;
    }
}

/// Returns the rows at the cut, or nothing if the cut is before the exact history.
std::optional<StoreAt> store_at(ClientContext& context, const KeyedTable& table,
                                const StoreState& view, const contract::OffsetRange& cut) {
    StoreAt store{.view = &view, .end = cut.stable_end()};
    if (store.end < view.first) return std::nullopt;
    if (store.end == cut.end) return store;
    auto& transaction = StoreTransaction::of(context, table.catalog);
    store.overlay = transaction.seen_overlay(view, cut);
    if (!store.overlay) {
        const auto find_ranks = [&](std::span<const std::string_view> keys, std::int64_t end) {
            return find_row_ranks(context, table, {.view = &view, .end = end}, keys);
        };
        auto overlay = view.overlays->at(statement_reader(context, table), view, cut, find_ranks);
        if (!overlay) return std::nullopt;
        transaction.remember_overlay(view, overlay);
        store.overlay = std::move(overlay);
    }
    if (store.overlay->count == 0) store.overlay = nullptr;
    return store;
}

/// Compaction has overtaken the snapshot itself. Restarts the statement at a new one if possible.
[[noreturn]] void reject_old_snapshot(ClientContext& context, const KeyedTable& table,
                                      std::int32_t partition, const contract::OffsetRange& cut) {
    SessionState& session = StoreTransaction::of(context, table.catalog).session();
    const contract::TopicPtr& topic = table.topic();
    if (session.statement.is_running && session.statement.can_restart) {
        // The log of a live query returns the same cut again.
        const auto next = value_or_raise(session.log->ranges({&topic, 1})).at(0);
        if (next.at(static_cast<std::size_t>(partition)).stable_end() > cut.stable_end())
            session.locks.reject_stale(*topic);
    }
    const bool is_in_block = session.block != nullptr && session.block->is_open();
    raise(is_in_block ? sqlstate::kSnapshotTooOld : sqlstate::kSerializationFailure,
          "snapshot too old: compaction has removed rows of \"" + table.name + "\" that it needs",
          std::string("Run the transaction again. ") + kHistoryHint);
}

}  // namespace

std::vector<StoreAt> snapshot_stores(ClientContext& context, KeyedTable& table,
                                     const std::optional<PointInTime>& at,
                                     std::span<const std::int32_t> partitions) {
    check_partition_count(table);
    if (at) check_version(table, *at);
    std::vector<std::int32_t> all;
    if (partitions.empty()) {
        all.resize(static_cast<std::size_t>(table.topic()->partition_count));
        std::iota(all.begin(), all.end(), 0);
        partitions = all;
    }
    if (partitions.size() > 1) catch_up_partitions(context, table, partitions);
    auto& transaction = StoreTransaction::of(context, table.catalog);
    std::vector<contract::OffsetRange> cuts;
    for (const std::int32_t partition : partitions)
        cuts.push_back(transaction.range_of(table.topic(), partition));
    if (at) turn_back(context, table, *at, partitions, cuts);
    std::vector<StoreAt> views;
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        auto store = store_at(context, table, see(context, table, partitions[i]), cuts[i]);
        if (!store && !at) reject_old_snapshot(context, table, partitions[i], cuts[i]);
        if (!store)
            raise(sqlstate::kSnapshotTooOld,
                  "compaction has removed the history of \"" + table.name + "\" at that point",
                  kHistoryHint);
        views.push_back(*std::move(store));
    }
    return views;
}

}  // namespace dlog::duck
