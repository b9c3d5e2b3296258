#include "rowstore/replaced_rows.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/sorted.h"
#include "rowstore/store_indexes.h"
#include "rowstore/store_table.h"
#include "rowstore/tail.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {
namespace {

/// A scan checks this many keys in the time that it takes to fetch one by position.
constexpr std::int64_t kKeysPerFetch = 50;
/// Positions are worthwhile once scans have checked the keys of 1/kCheckedPart of `base`.
constexpr std::int64_t kCheckedPart = 16;

/// Returns the least and the greatest key of the records from `first` on.
std::pair<std::string_view, std::string_view> key_range(const StoreState& view,
                                                        std::int64_t first) {
    std::string_view least = view.tail->at(first).key_text;
    std::string_view greatest = least;
    while (++first < view.tail_count) {
        const std::string_view key = view.tail->at(first).key_text;
        least = std::min(least, key);
        greatest = std::max(greatest, key);
    }
    return {least, greatest};
}

/// Returns the positions in `base` that may have the keys of the records from `first` on, or
/// nothing if a scan must find them.
std::optional<std::vector<std::int64_t>> find_candidates(duckdb::ClientContext& context,
                                                         const StoreState& view, StoreTable& base,
                                                         std::int64_t first, Making making) {
    if ((view.tail_count - first) * kKeysPerFetch > view.base_count) return std::nullopt;
    const auto index = view.indexes->of(context, base, view.place_of(RowPart::kKey), making);
    if (!index) return std::nullopt;
    std::vector<std::int64_t> places;
    for (; first < view.tail_count; ++first)
        (void)index->find(hash_of(view.tail->at(first).key_text), SIZE_MAX, places);
    sort_unique(places);
    return places;
}

}  // namespace

std::vector<std::int64_t> first_offsets_in(const Tail& tail, const duckdb::Vector& keys,
                                           duckdb::idx_t count) {
    std::vector<std::string_view> texts(count);
    for (duckdb::idx_t row = 0; row < count; ++row) texts[row] = bytes_at(keys, row);
    return tail.first_offsets(texts);
}

bool ReplacedRows::is_worthwhile(const StoreState& view) const {
    return checked_ * kCheckedPart > view.base_count;
}

std::shared_ptr<const ReplacedRows::Rows> ReplacedRows::find(duckdb::ClientContext& context,
                                                             const StoreState& view,
                                                             const std::function<void()>& check) {
    std::unique_lock lock(mutex_);
    std::shared_ptr<const Rows> known = rows_;
    const std::int64_t first = count_;
    lock.unlock();
    if (first >= view.tail_count || view.base_count == 0) return known;

    Rows found;
    const auto add = [&](duckdb::DataChunk& keys, const std::int64_t* places) {
        check();
        const auto ended = first_offsets_in(*view.tail, keys.data[0], keys.size());
        for (duckdb::idx_t row = 0; row < keys.size(); ++row)
            if (ended[row] != Tail::kNever) found.push_back({places[row], ended[row]});
    };
    StoreTable base(context, view.database, "base");
    const duckdb::idx_t key = view.place_of(RowPart::kKey);
    const auto [least, greatest] = key_range(view, first);
    // A scan for one key is fast. For several, the index pays off if the table keeps changing,
    // which a second search shows.
    const Making making = first == 0 || least == greatest ? Making::kAmortized : Making::kAtOnce;
    if (auto places = find_candidates(context, view, base, first, making)) {
        std::size_t done = 0;
        base.fetch(*places, {key}, [&](duckdb::DataChunk& keys) {
            add(keys, places->data() + std::exchange(done, done + keys.size()));
        });
        // The index has no deleted row, which `fetch` would skip.
        DLOG_ASSERT(done == places->size(), done, places->size());
    } else {
        base.scan_between(key, least, greatest, [&](duckdb::DataChunk& keys) {
            add(keys, duckdb::FlatVector::GetData<std::int64_t>(keys.data[1]));
        });
    }
    DLOG_ASSERT(std::ranges::is_sorted(found));
    if (!found.empty()) {
        const auto all = std::make_shared<Rows>();
        all->reserve(known->size() + found.size());
        std::ranges::set_union(*known, found, std::back_inserter(*all));
        known = all;
    }
    lock.lock();
    if (count_ < view.tail_count) {
        count_ = view.tail_count;
        rows_ = known;
    }
    return known;
}

}  // namespace dlog::duck
