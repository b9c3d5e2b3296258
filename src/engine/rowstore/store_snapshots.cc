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

#include "duck/errors.h"
#include "tables/time_travel.h"
#include "tables/read_validation.h"
#include "tables/scan_plan.h"
#include "rowstore/row_store.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;

/// The session keeps it until the statement has ended: an error may tell that it is damaged.
std::shared_ptr<TableView> view_of(ClientContext& context, const KeyedTable& table,
                                   std::int32_t partition) {
    auto view = LogTransaction::of(context, table.catalog).rows_of(context, table, partition);
    return SessionState::of(context)->read_views.emplace_back(std::move(view));
}

/// Calls `work` with each number below `count`, on so many threads. Throws the first error once
/// all have ended. DuckDB's own threads will not do: a merge waits for tasks that need them.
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

/// Only saves time: `see` reads whatever is left.
void catch_up_partitions(ClientContext& context, const KeyedTable& table,
                         std::span<const std::int32_t> partitions) {
    auto& transaction = LogTransaction::of(context, table.catalog);
    std::vector<std::pair<std::shared_ptr<TableView>, contract::OffsetRange>> behind;
    for (const std::int32_t partition : partitions) {
        if (transaction.seen(*table.topic(), partition) != nullptr) continue;
        const contract::OffsetRange range = transaction.range_of(table.topic(), partition);
        auto view = view_of(context, table, partition);
        if (view->is_far_behind(range)) behind.emplace_back(std::move(view), range);
    }
    if (behind.size() < 2) return;
    const auto thread_count = duckdb::TaskScheduler::GetScheduler(context).NumberOfThreads();
    run_in_parallel(behind.size(), static_cast<std::size_t>(thread_count), [&](std::size_t i) {
        const duckdb::Connection own(*context.db);
        const TableView::Reader reader{.context = *own.context,
                                       .log = transaction.log(),
                                       .topic = table.topic(),
                                       .is_unwanted = context.interrupted};
        behind[i].first->read(reader, behind[i].second, [](const ViewState&) {});
    });
}

/// Returns the state that the transaction sees the partition in.
const ViewState& see(ClientContext& context, const KeyedTable& table, std::int32_t partition) {
    auto& transaction = LogTransaction::of(context, table.catalog);
    if (const ViewState* const state = transaction.seen(*table.topic(), partition)) {
        view_of(context, table, partition);
        return *state;
    }
    const contract::OffsetRange range = transaction.range_of(table.topic(), partition);
    const TableView::Reader reader{.context = context,
                                   .log = transaction.log(),
                                   .topic = table.topic(),
                                   .is_unwanted = context.interrupted};
    const auto remember = [&](const ViewState& state) {
        duckdb::Transaction::Get(context, duckdb::Catalog::GetCatalog(context, state.database));
        transaction.remember(table.topic(), state);
    };
    // A view that has other records than the log is broken, and so another one comes next.
    while (!view_of(context, table, partition)->read(reader, range, remember)) {
    }
    return *transaction.seen(*table.topic(), partition);
}

/// The node refuses more, but a topic may be older than that rule, or a mirror's copy.
void check_partition_count(const KeyedTable& table) {
    constexpr std::int32_t kMost = 1 << (63 - kOffsetBits);
    if (table.topic()->partition_count <= kMost) return;
    raise({.sqlstate = "54000",
           .message = '"' + table.name + "\" has a PRIMARY KEY and more than " +
                      std::to_string(kMost) + " partitions",
           .hint = "Copy it to fewer with dlog topic repartition."});
}

void check_version(const KeyedTable& table, const PointInTime& at) {
    const std::int32_t count = table.topic()->partition_count;
    if (!at.is_offset || count == 1 || !at.offsets.empty()) return;
    raise({.sqlstate = "0A000",
           .message = '"' + table.name + "\" has " + std::to_string(count) +
                      " partitions, and each counts its own versions",
           .hint = "Name a time: AT (TIMESTAMP => ...). Or list an offset for each partition: AT "
                   "(VERSION => [...])."});
}

/// Moves the ends of the views back to that point.
void turn_back(ClientContext& context, const KeyedTable& table, const PointInTime& at,
               std::span<ViewAt> views) {
    auto& transaction = LogTransaction::of(context, table.catalog);
    const contract::TopicPtr& topic = table.topic();
    std::vector<std::int64_t> ends;
    if (!at.is_offset) ends = transaction.first_at(topic, milliseconds_before(at.value) + 1);
    // Compaction may have taken records that were older than this when newer ones came.
    const std::int64_t earliest = now_ms() - topic->history_ms;
    // A later time has no earlier offset, so the log need not be asked again.
    std::vector<std::int64_t> kept_from;
    if (at.is_offset || milliseconds_before(at.value) < earliest)
        kept_from = value_or_raise(transaction.log().first_at(topic, earliest));
    for (auto& [view, end] : views) {
        const auto i = static_cast<std::size_t>(view->partition);
        const std::int64_t wanted =
            at.is_offset ? at.offset_in(*topic, view->partition) : ends.at(i);
        if (!kept_from.empty() && wanted < std::min(end, kept_from.at(i)))
            refuse_too_early(
                table.name, earliest,
                "The topic's setting min.compaction.lag.ms says how long they are kept.");
        end = std::min(end, wanted);
    }
}

}  // namespace

std::vector<ViewAt> see_views(ClientContext& context, KeyedTable& table,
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
    auto& transaction = LogTransaction::of(context, table.catalog);
    std::vector<ViewAt> views;
    for (const std::int32_t partition : partitions)
        views.push_back(
            {&see(context, table, partition), transaction.range_of(table.topic(), partition).end});
    if (at) turn_back(context, table, *at, views);
    if (std::ranges::any_of(views, [](const ViewAt& one) { return one.end < one.view->first; }))
        raise({.sqlstate = "40001",
               .message = "could not serialize access: the rows of \"" + table.name +
                          "\" have changed since, and their history is gone"});
    return views;
}

}  // namespace dlog::duck
