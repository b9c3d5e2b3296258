#include "direct/documents/path_cache.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <utility>

#include "rowstore/store_indexes.h"

namespace dlog::duck {
namespace {

/// A build costs about as much as a scan, so a path that is used once or twice never pays for one.
constexpr std::int64_t kScansBeforeBuild = 3;
/// After a build has failed, this many scans run without the column before the next attempt.
constexpr std::int64_t kScansAfterFailure = 100;
constexpr std::size_t kPathSlots = 64;

/// Counts the scans of the paths that were last used in one row store. Statements define the paths,
/// so their number is limited, and a column is stored under the number of its slot. Thread-safe.
class PathSlots {
  public:
    struct Use {
        std::size_t slot = 0;
        /// Negative while a statement builds the column, and after it has failed.
        std::int64_t scans = 0;
    };

    Use note_use(const std::string& name, bool is_scanned) const {
        const std::lock_guard lock(mutex_);
        const std::size_t hash = std::hash<std::string>()(name);
        auto* slot = std::ranges::find(slots_, hash, &Slot::hash);
        if (slot == slots_.end()) {
            slot = std::ranges::min_element(slots_, {}, &Slot::last_use);
            *slot = {.hash = hash};
        }
        slot->last_use = ++use_count_;
        slot->scans += is_scanned ? 1 : 0;
        return {.slot = static_cast<std::size_t>(slot - slots_.begin()), .scans = slot->scans};
    }

    void set_scans(std::size_t slot, std::int64_t scans) const {
        const std::lock_guard lock(mutex_);
        slots_.at(slot).scans = scans;
    }

    [[nodiscard]] std::size_t bytes() const { return sizeof(*this); }

  private:
    struct Slot {
        /// A collision is harmless, because a column has the full name of its path.
        std::size_t hash = 0;
        std::int64_t scans = 0;
        std::uint64_t last_use = 0;
    };

    // `StoreIndexes` returns only const objects.
    mutable std::mutex mutex_;
    mutable std::array<Slot, kPathSlots> slots_;
    mutable std::uint64_t use_count_ = 0;
};

/// One path in one row store, for one statement.
struct StorePath {
    [[nodiscard]] std::string cache_name() const { return "path " + std::to_string(use.slot); }

    void load(duckdb::ClientContext& context, const std::string& name) {
        column = view.indexes->find_or_make<CachedPath>(
            context, {.name = cache_name(), .misses = SIZE_MAX}, [] { return nullptr; });
        if (column && column->name() != name) column = nullptr;
    }

    void store(duckdb::ClientContext& context) const {
        // A higher version replaces the slot's previous column.
        static std::atomic<std::int64_t> last_version = 0;
        (void)view.indexes->find_or_make<CachedPath>(
            context, {.name = cache_name(), .version = ++last_version}, [&] { return column; });
    }

    const StoreState& view;
    std::shared_ptr<const PathSlots> slots;
    PathSlots::Use use;
    std::shared_ptr<const CachedPath> column = nullptr;
};

}  // namespace

std::shared_ptr<const CachedPaths> find_cached_paths(duckdb::ClientContext& context,
                                                     std::span<const StoreAt> views,
                                                     const PathExpression& path, bool is_scanned) {
    std::vector<StorePath> stores;
    for (const StoreAt& store : views) {
        // A column has no values for `hist` or an overlay.
        if (store.end < store.view->merged || store.overlay) return nullptr;
        const auto slots = store.view->indexes->find_or_make<PathSlots>(
            context, {.name = "paths"}, [] { return std::make_shared<const PathSlots>(); });
        if (!slots) return nullptr;
        stores.push_back({*store.view, slots, slots->note_use(path.name, is_scanned)});
        stores.back().load(context, path.name);
    }
    const auto is_ready = [&](const StorePath& store) {
        return store.use.scans >= 0 &&
               (store.column || (is_scanned && store.use.scans >= kScansBeforeBuild));
    };
    if (!std::ranges::all_of(stores, is_ready)) return nullptr;

    const auto columns = std::make_shared<CachedPaths>(context);
    for (const StorePath& store : stores)
        if (store.column && !columns->pins.add(store.column->segments())) return nullptr;
    for (StorePath& store : stores) {
        if (!store.column || store.column->tail_count() < store.view.tail_count) {
            // Other statements do not wait for a new column, and do not build it too.
            if (!store.column) store.slots->set_scans(store.use.slot, -kScansAfterFailure);
            store.column =
                CachedPath::build(context, store.view, path, store.column.get(), columns->pins);
            if (store.column) store.store(context);
            store.slots->set_scans(store.use.slot, store.column ? 0 : -kScansAfterFailure);
        }
        if (!store.column) return nullptr;
        columns->by_partition.push_back(std::move(store.column));
    }
    return columns;
}

}  // namespace dlog::duck
