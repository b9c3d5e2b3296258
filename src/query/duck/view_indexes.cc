#include "duck/view_indexes.h"

#include <atomic>
#include <new>
#include <numeric>

#include <duckdb/storage/buffer_manager.hpp>
#include <duckdb/storage/object_cache.hpp>

#include "base/assert.h"

namespace dlog::duck {
namespace {

using duckdb::FlatVector;
using duckdb::idx_t;

/// An index of so many rows is made in the time that a plan takes to find one.
constexpr std::size_t kRowsOfPlan = 20'000;

class CachedIndex : public duckdb::ObjectCacheEntry {
  public:
    explicit CachedIndex(std::shared_ptr<const RowIndex> made) : index(std::move(made)) {}
    std::string GetObjectType() override { return "dlog_row_index"; }
    duckdb::optional_idx GetEstimatedCacheMemory() const override { return index->bytes(); }

    const std::shared_ptr<const RowIndex> index;
};

/// Null if the process has no memory for it now.
std::shared_ptr<const RowIndex> make_index(ViewTable& table, idx_t column) {
    try {
        std::vector<RowIndex::Entry> entries;
        entries.reserve(table.place_count());
        table.scan(column, [&](duckdb::DataChunk& rows) {
            const auto* const places = FlatVector::GetData<std::int64_t>(rows.data[1]);
            for (idx_t row = 0; row < rows.size(); ++row) {
                const std::string_view value = bytes_at(rows.data[0], row);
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

bool fits(duckdb::ClientContext& context, std::size_t row_count) {
    const idx_t memory_bytes = duckdb::BufferManager::GetBufferManager(context).GetMaxMemory();
    return row_count <= UINT32_MAX && row_count * RowIndex::kMakingBytes <= memory_bytes / 2;
}

/// Calls `add(rows, row)` for the records of `tail` from the place `first` to `end`.
template <class Add>
void read_tail(ViewTable& tail, std::int64_t first, std::int64_t end,
               const std::vector<idx_t>& columns, const Add& add) {
    if (first >= end) return;
    std::vector<std::int64_t> places(static_cast<std::size_t>(end - first));
    std::iota(places.begin(), places.end(), first);
    std::size_t count = 0;
    tail.fetch(places, columns, [&](duckdb::DataChunk& rows) {
        for (idx_t row = 0; row < rows.size(); ++row) add(rows, row);
        count += rows.size();
    });
    // `tail` only grows, so each of these places has a record.
    DLOG_ASSERT(count == places.size(), count, places.size());
}

/// Makes sure that the next `push_back` throws nothing, so that no list is left half changed.
template <class T>
void make_room(std::vector<T>& all) {
    if (all.size() == all.capacity()) all.reserve(2 * all.size() + 16);
}

std::uint64_t next_number() {
    static std::atomic<std::uint64_t> last = 0;
    return ++last;
}

}  // namespace

ViewIndexes::ViewIndexes(duckdb::DatabaseInstance& database)
    : database_(database.shared_from_this()), number_(next_number()) {}

ViewIndexes::~ViewIndexes() {
    const auto database = database_.lock();
    if (!database) return;
    for (const auto& [column, wanted] : wanted_) database->GetObjectCache().Delete(wanted.name);
}

std::shared_ptr<const RowIndex> ViewIndexes::of(duckdb::ClientContext& context, ViewTable& table,
                                                idx_t column, Making making) {
    auto& cache = duckdb::ObjectCache::GetObjectCache(context);
    std::unique_lock lock(wanted_mutex_);
    Wanted& wanted = wanted_[{table.name(), column}];
    if (wanted.name.empty())
        wanted.name =
            "index " + std::to_string(number_) + ' ' + table.name() + std::to_string(column);
    if (const auto known = cache.GetObject(wanted.name))
        return static_cast<const CachedIndex&>(*known).index;
    const std::size_t row_count = table.place_count();
    const bool pays = making == Making::kAtOnce || ++wanted.missed * kRowsOfPlan >= row_count;
    if (wanted.is_being_made || !pays || !fits(context, row_count)) return nullptr;
    wanted.is_being_made = true;
    lock.unlock();
    const auto end = [&] {
        lock.lock();
        wanted.is_being_made = false;
        wanted.missed = 0;
    };
    std::shared_ptr<const RowIndex> index;
    try {
        index = make_index(table, column);
        if (index) cache.Put(wanted.name, duckdb::make_shared_ptr<CachedIndex>(index));
    } catch (...) {
        end();
        throw;
    }
    end();
    return index;
}

void ViewIndexes::read_keys(ViewTable& tail, std::int64_t count,
                            const std::vector<idx_t>& columns) {
    const std::unique_lock lock(tail_mutex_);
    read_tail(tail, std::ssize(versions_), count, columns, [&](duckdb::DataChunk& rows, idx_t row) {
        make_room(keys_.former);
        make_room(versions_);
        const std::int64_t place = std::ssize(versions_);
        const auto newest =
            keys_.newest.try_emplace(std::string(bytes_at(rows.data[0], row)), kNone);
        keys_.former.push_back(std::exchange(newest.first->second, place));
        versions_.push_back({.place = place,
                             .offset = FlatVector::GetData<std::int64_t>(rows.data[1])[row],
                             .is_gone = FlatVector::GetData<bool>(rows.data[2])[row]});
    });
}

std::optional<ViewIndexes::Version> ViewIndexes::newest(std::string_view key,
                                                        std::int64_t end) const {
    const std::shared_lock lock(tail_mutex_);
    const auto found = keys_.newest.find(key);
    std::int64_t place = found == keys_.newest.end() ? kNone : found->second;
    for (; place != kNone; place = keys_.former[static_cast<std::size_t>(place)]) {
        const Version& version = versions_[static_cast<std::size_t>(place)];
        if (version.offset < end) return version;
    }
    return std::nullopt;
}

bool ViewIndexes::find_in_tail(ViewTable& tail, std::int64_t count, idx_t column,
                               const std::vector<std::uint64_t>& hashes, std::size_t most,
                               std::vector<std::int64_t>& places) {
    const std::unique_lock lock(tail_mutex_);
    auto& [newest, former] = hashes_[column];
    read_tail(tail, std::ssize(former), count, {column}, [&](duckdb::DataChunk& rows, idx_t row) {
        make_room(former);
        const std::string_view value = bytes_at(rows.data[0], row);
        if (value.data() == nullptr) return former.push_back(kNone);
        std::int64_t& last = newest.try_emplace(hash_of(value), kNone).first->second;
        former.push_back(std::exchange(last, std::ssize(former)));
    });
    for (const std::uint64_t hash : hashes) {
        const auto found = newest.find(hash);
        std::int64_t place = found == newest.end() ? kNone : found->second;
        for (; place != kNone; place = former[static_cast<std::size_t>(place)]) {
            if (place >= count) continue;
            if (places.size() >= most) return false;
            places.push_back(place);
        }
    }
    return true;
}

}  // namespace dlog::duck
