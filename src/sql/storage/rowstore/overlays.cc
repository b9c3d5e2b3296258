#include "rowstore/overlays.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "rowstore/store_indexes.h"
#include "rowstore/store_ranks.h"
#include "rowstore/tail_rows.h"

namespace dlog::duck {
namespace {

constexpr std::size_t kOverlaysMax = 8;
/// A statement that starts later than this after its snapshot may have to read the log again.
constexpr std::chrono::seconds kOverlayIdleMax(1);
/// Short transactions need no more, so a long one on another table cannot make their readers fail.
constexpr std::size_t kOverlayBytesMin = std::size_t{256} << 10;

}  // namespace

std::shared_ptr<OverlayAt> Overlays::at(const StoreReader& reader, const StoreState& view,
                                        const contract::OffsetRange& cut,
                                        const Overlay::FindRanks& find_ranks) {
    DLOG_ASSERT(view.first <= cut.stable_end() && cut.stable_end() <= view.end, view.first,
                cut.stable_end(), view.end);
    for (;;) {
        reader.stop_if_unwanted();
        const EntryPtr entry = choose(reader, view, cut);
        Overlay& overlay = *entry->overlay;
        std::unique_lock writing(entry->writing, std::defer_lock);
        if (overlay.missing(cut) && !writing.try_lock()) {
            reader.wait_for(writing);
            // The previous writer may have replaced the overlay.
            if (choose(reader, view, cut) != entry) continue;
        }
        if (writing && !extend(reader, overlay, cut, find_ranks)) {
            const std::lock_guard lock(mutex_);
            std::erase(entries_, entry);
            if (overlay.start() == cut.stable_end()) return nullptr;
            continue;
        }
        if (writing && overlay.should_compact(cut)) {
            auto next = overlay.compacted();
            const std::lock_guard lock(mutex_);
            add(reader, view, std::move(next));
        }
        if (overlay.missing(cut)) continue;
        return std::make_shared<OverlayAt>(OverlayAt{.overlay = entry->overlay,
                                                     .rows = entry->rows,
                                                     .indexes = entry->indexes,
                                                     .count = overlay.records()->size(),
                                                     .cut = cut});
    }
}

Overlays::EntryPtr Overlays::choose(const StoreReader& reader, const StoreState& view,
                                    const contract::OffsetRange& cut) {
    const std::lock_guard lock(mutex_);
    EntryPtr best;
    for (const EntryPtr& entry : entries_) {
        const Overlay& overlay = *entry->overlay;
        // A ranked overlay looks up rows as of its start.
        if (!overlay.serves(cut) || overlay.start() < view.first) continue;
        if (!best || overlay.covered_end() > best->overlay->covered_end()) best = entry;
    }
    if (!best)
        return add(reader, view,
                   std::make_shared<Overlay>(cut, reader.topic->strategy.is_ranked(), memory_));
    best->used_at = Clock::now();
    return best;
}

Overlays::EntryPtr Overlays::add(const StoreReader& reader, const StoreState& view,
                                 std::shared_ptr<Overlay> overlay) {
    duckdb::DatabaseInstance& database = *reader.context.db;
    const auto entry = std::make_shared<Entry>();
    entry->rows = std::make_shared<TailRows>(database, view.shape, overlay->records());
    entry->indexes = std::make_shared<StoreIndexes>(database);
    entry->overlay = std::move(overlay);
    if (entries_.size() == kOverlaysMax)
        entries_.erase(std::ranges::min_element(entries_, {}, &Entry::used_at));
    entries_.insert(entries_.begin(), entry);
    return entry;
}

bool Overlays::extend(const StoreReader& reader, Overlay& overlay, const contract::OffsetRange& cut,
                      const Overlay::FindRanks& find_ranks) {
    const auto missing = overlay.missing(cut);
    if (!missing) return true;
    check_memory(reader, overlay, cut);
    std::int64_t end = cut.end;
    const CompactionStrategy strategy = compiled_strategy(reader.topic->strategy);
    const auto cursor = reader.read(partition_, *missing);
    while (const contract::RecordsPtr records = value_or_raise(cursor->next())) {
        reader.stop_if_unwanted();
        for (const contract::Record& record : records->all()) {
            overlay.add(record, rank_of_record(strategy, record));
            check_memory(reader, overlay, cut);
        }
        if (!overlay.should_compact(cut)) continue;
        end = records->all().back().offset + 1;
        break;
    }
    if (cut.compacted_end > missing->first || watch_.compacted_end(reader, missing->first) > 0)
        return false;
    overlay.cover(cut.part(cut.first, end), find_ranks);
    return true;
}

void Overlays::check_memory(const StoreReader& reader, const Overlay& overlay,
                            const contract::OffsetRange& cut) {
    const auto is_over_limit = [&] {
        const std::size_t bytes = overlay.bytes();
        return bytes > memory_->bytes_max ||
               (bytes > kOverlayBytesMin && memory_->total_bytes() > 2 * memory_->bytes_max);
    };
    if (!is_over_limit()) return;
    {
        const std::lock_guard lock(mutex_);
        std::erase_if(entries_,
                      [&](const EntryPtr& one) { return one->overlay.get() != &overlay; });
    }
    if (!is_over_limit()) return;
    raise({.sqlstate = sqlstate::kOutOfMemory,
           .message = "out of memory: too many rows of \"" + reader.topic->name +
                      "\" were written while a transaction was open",
           .detail = "The transaction of producer " +
                     std::to_string(cut.excluded.front().producer) + " begins at offset " +
                     std::to_string(cut.stable_end()) + " of partition " +
                     std::to_string(partition_) + ". Later rows are kept in memory until it ends.",
           .hint = "Commit or abort that transaction, or raise sql.memory.bytes."});
}

void Overlays::expire(std::int64_t replayed) {
    std::vector<EntryPtr> all;  // destroyed after the lock is released
    const std::lock_guard lock(mutex_);
    if (entries_.empty()) return;
    all = entries_;
    const auto end_of = [](const EntryPtr& entry) { return entry->overlay->covered_end(); };
    const EntryPtr& leading = *std::ranges::max_element(all, {}, end_of);
    const Clock::time_point idle_since = Clock::now() - kOverlayIdleMax;
    std::erase_if(entries_, [&](const EntryPtr& entry) {
        // An entry is in use if `entries_` and `all` are not its only owners.
        const bool is_idle = entry->used_at < idle_since && entry.use_count() == 2;
        return is_idle && (entry != leading || end_of(entry) <= replayed);
    });
}

}  // namespace dlog::duck
