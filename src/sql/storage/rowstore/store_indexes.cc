#include "rowstore/store_indexes.h"

#include <atomic>
#include <new>
#include <vector>

#include <duckdb/storage/buffer_manager.hpp>

#include "duck/resident_memory.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;

/// This many rows can be indexed in the time that a plan takes to find one row.
constexpr std::size_t kRowsOfPlan = 20'000;
/// If an index did not fit in memory, this many statements run without it before the next attempt.
constexpr std::size_t kMissesAfterFailure = 100;

/// Builds a hash index. Returns null if an allocation fails.
template <class ValueAt>
std::shared_ptr<const RowIndex> make_index(StoreTable& table, const std::vector<idx_t>& columns,
                                           const ValueAt& value_at) {
    try {
        std::vector<RowIndex::Entry> entries;
        entries.reserve(table.row_id_limit());
        table.scan(columns, [&](duckdb::DataChunk& rows) {
            std::vector<const duckdb::Vector*> cells;
            for (const duckdb::Vector& each : rows.data) cells.push_back(&each);
            const auto* const places = duckdb::FlatVector::GetData<std::int64_t>(rows.data.back());
            for (idx_t row = 0; row < rows.size(); ++row) {
                const std::string_view value = value_at(cells, row);
                if (value.data() == nullptr) continue;
                entries.push_back({.hash = static_cast<std::uint32_t>(hash_of(value)),
                                   .row = static_cast<std::uint32_t>(places[row])});
            }
        });
        return std::make_shared<const RowIndex>(entries);
    } catch (const std::bad_alloc&) {
        return nullptr;
    }
}

std::shared_ptr<const RowIndex> make_index(StoreTable& table, idx_t column) {
    return make_index(table, {column},
                      [](const auto& cells, idx_t row) { return bytes_at(*cells[0], row); });
}

/// Reserves the memory for building a hash index from DuckDB, which evicts cached blocks for it.
class IndexBuildMemory {
  public:
    IndexBuildMemory(duckdb::ClientContext& context, std::size_t row_count)
        : buffers_(duckdb::BufferManager::GetBufferManager(*context.db)),
          bytes_(row_count * RowIndex::kBuildBytes) {
        if (row_count > UINT32_MAX || bytes_ > buffers_.GetMaxMemory() / 2) return;
        try {
            buffers_.ReserveMemory(bytes_);
        } catch (const duckdb::OutOfMemoryException&) {
            return;
        }
        fits_ = true;
        note_allocation(bytes_);
    }
    IndexBuildMemory(const IndexBuildMemory&) = delete;
    IndexBuildMemory& operator=(const IndexBuildMemory&) = delete;
    ~IndexBuildMemory() {
        if (fits_) buffers_.FreeReservedMemory(bytes_);
    }

    [[nodiscard]] bool fits() const { return fits_; }

  private:
    duckdb::BufferManager& buffers_;
    const std::size_t bytes_;
    bool fits_ = false;
};

std::uint64_t next_indexes_number() {
    static std::atomic<std::uint64_t> last = 0;
    return ++last;
}

}  // namespace

StoreIndexes::StoreIndexes(duckdb::DatabaseInstance& database)
    : database_(database.shared_from_this()), number_(next_indexes_number()) {}

StoreIndexes::~StoreIndexes() {
    const auto database = database_.lock();
    if (!database) return;
    for (const auto& [name, wanted] : wanted_) database->GetObjectCache().Delete(wanted.name);
}

std::shared_ptr<const RowIndex> StoreIndexes::of(duckdb::ClientContext& context, StoreTable& table,
                                                 idx_t column, Making making) {
    const std::size_t row_count = table.row_id_limit();
    const Wish wish{.name = table.name() + std::to_string(column),
                    .misses = making == Making::kAtOnce ? 0 : row_count / kRowsOfPlan};
    return find_or_make<RowIndex>(context, wish, [&] {
        const IndexBuildMemory memory(context, row_count);
        return memory.fits() ? make_index(table, column) : nullptr;
    });
}

std::shared_ptr<const void> StoreIndexes::find(duckdb::ClientContext& context, const Wish& wish,
                                               const std::function<Made()>& make) {
    auto& cache = duckdb::ObjectCache::GetObjectCache(context);
    std::unique_lock lock(wanted_mutex_);
    Wanted& wanted = wanted_[wish.name];
    if (wanted.name.empty()) wanted.name = "index " + std::to_string(number_) + ' ' + wish.name;
    if (const auto entry = cache.GetObject(wanted.name)) {
        const auto& known = static_cast<const StoreCacheEntry&>(*entry);
        if (known.version >= wish.version) return known.object;
    }
    const bool pays = ++wanted.missed > (wanted.was_too_large ? kMissesAfterFailure : wish.misses);
    if (wanted.is_being_made || !pays) return nullptr;
    wanted.is_being_made = true;
    lock.unlock();
    const auto end = [&] {
        lock.lock();
        wanted.is_being_made = false;
        wanted.missed = 0;
    };
    Made made;
    try {
        made = make();
        if (made.index)
            cache.Put(wanted.name, duckdb::make_shared_ptr<StoreCacheEntry>(made.index, made.bytes,
                                                                            wish.version));
    } catch (...) {
        end();
        throw;
    }
    end();
    wanted.was_too_large = !made.index;
    return made.index;
}

std::shared_ptr<const RowIndex> StoreIndexes::of_computed(duckdb::ClientContext& context,
                                                          StoreTable& table,
                                                          const ComputedValue& value) {
    return find_or_make<RowIndex>(context, {.name = table.name() + " computed " + value.name}, [&] {
        const IndexBuildMemory memory(context, table.row_id_limit());
        return memory.fits() ? make_index(table, value.columns, value.at) : nullptr;
    });
}

}  // namespace dlog::duck
