#include "rowstore/row_lookup.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/sorted.h"
#include "rowstore/misfit_rows.h"
#include "rowstore/tail.h"
#include "rowstore/tail_rows.h"

namespace dlog::duck {
namespace {

using duckdb::FlatVector;
using duckdb::idx_t;

template <class Values>
std::vector<std::uint64_t> hashes_of(const Values& values) {
    std::vector<std::uint64_t> hashes(values.size());
    std::ranges::transform(values, hashes.begin(), hash_of);
    return hashes;
}

/// Returns false if there is no index, or if it yields more than `most` positions.
bool find_places(const RowIndex* index, std::span<const std::uint64_t> hashes, std::size_t most,
                 std::vector<std::int64_t>& places) {
    return index != nullptr && std::ranges::all_of(hashes, [&](std::uint64_t hash) {
               return index->find(hash, most, places);
           });
}

/// `values` must be sorted.
bool is_in_sorted(std::span<const std::string_view> values, std::string_view bytes) {
    return bytes.data() != nullptr && std::ranges::binary_search(values, bytes);
}

}  // namespace

RowLookup::RowLookup(duckdb::ClientContext& context, const KeyedTable& table,
                     std::span<const StoreAt> views, std::vector<idx_t> columns)
    : context_(context),
      topic_(table.topic()),
      key_text_column_(table.sources().size() + static_cast<idx_t>(RowPart::kKey)),
      columns_(std::move(columns)) {
    for (const StoreAt& store : views) {
        DLOG_ASSERT(store.view->indexes != nullptr);
        partitions_.push_back({*store.view, StorePart::all(context, store)});
    }
    if (const auto key = table.key_columns(); !key.empty()) key_column_ = key.front();
}

bool RowLookup::find_merged(Candidates& found, idx_t column, std::span<const std::uint64_t> hashes,
                            std::size_t most, Making making) {
    if (hashes.empty()) return true;
    const auto index = found.view.indexes->of(context_, found.part.table(), column, making);
    return find_places(index.get(), hashes, most, found.places);
}

bool RowLookup::find_by_keys(std::vector<std::string_view> keys, const FindMerged& find,
                             const Use& use) {
    sort_unique(keys);
    const bool is_routed = partitions_.size() > 1 && key_column_;
    std::vector<std::vector<std::string_view>> by_home;
    if (is_routed) {
        by_home.resize(static_cast<std::size_t>(topic_->partition_count));
        for (const std::string_view key : keys)
            by_home[static_cast<std::size_t>(home_of(*topic_, key))].push_back(key);
    }
    std::vector<Candidates> all;
    for (auto& [view, parts] : partitions_) {
        std::vector<std::string_view> rest =
            is_routed ? std::move(by_home[static_cast<std::size_t>(view.partition)]) : keys;
        // A key that a later part has is not searched in the earlier ones.
        for (auto part = parts.rbegin(); part != parts.rend() && !rest.empty(); ++part) {
            Candidates& found = all.emplace_back(view, *part);
            if (!part->is_tail()) {
                if (!find(found, rest)) return false;
                continue;
            }
            std::erase_if(rest, [&](std::string_view key) {
                const auto version = part->tail().find(key);
                if (version && !version->is_gone()) found.places.push_back(version->place);
                return version.has_value();
            });
        }
    }
    read(std::move(all), key_text_column_, keys, use);
    return true;
}

bool RowLookup::find_keys(std::vector<std::string_view> keys, Making making, const Use& use) {
    const auto find = [&](Candidates& found, std::span<const std::string_view> merged) {
        return find_merged(found, key_text_column_, hashes_of(merged), SIZE_MAX, making);
    };
    return find_by_keys(std::move(keys), find, use);
}

void RowLookup::search_keys(std::vector<std::string_view> keys, const Use& use) {
    const auto search = [&](Candidates& found, std::span<const std::string_view> merged) {
        if (find_merged(found, key_text_column_, hashes_of(merged), SIZE_MAX, Making::kAtOnce))
            return true;
        found.part.table().scan(key_text_column_, [&](duckdb::DataChunk& rows) {
            for (idx_t row = 0; row < rows.size(); ++row)
                if (std::ranges::binary_search(merged, bytes_at(rows.data[0], row)))
                    found.places.push_back(FlatVector::GetData<std::int64_t>(rows.data[1])[row]);
        });
        return true;
    };
    const bool is_done = find_by_keys(std::move(keys), search, use);
    DLOG_ASSERT(is_done);
}

std::optional<std::vector<RowLookup::Candidates>> RowLookup::find_in_parts(std::size_t most,
                                                                           const Find& find) {
    std::vector<Candidates> all;
    for (Partition& partition : partitions_) {
        std::size_t count = 0;
        for (StorePart& part : partition.parts) {
            if (!find(all.emplace_back(partition.view, part), most)) return std::nullopt;
            count += all.back().places.size();
        }
        most -= std::min(most, count);
    }
    return all;
}

bool RowLookup::find_values(idx_t column, std::vector<std::string_view> values, std::size_t most,
                            const Use& use) {
    sort_unique(values);
    const std::vector<std::uint64_t> hashes = hashes_of(values);
    auto all = find_in_parts(most, [&](Candidates& found, std::size_t room) {
        if (!found.part.is_tail()) return find_merged(found, column, hashes, room, Making::kAtOnce);
        const TailAt& tail = found.part.tail();
        return tail.rows().find(context_, tail.count(), column, hashes, room, found.places);
    });
    if (!all) return false;
    read(*std::move(all), column, values, use);
    return true;
}

bool RowLookup::find_computed(const ComputedValue& value, std::span<const std::string> values,
                              std::size_t most, const Use& use) {
    const std::vector<std::uint64_t> hashes = hashes_of(values);
    auto all = find_in_parts(most, [&](Candidates& found, std::size_t room) {
        if (found.part.is_tail()) {
            const TailAt& tail = found.part.tail();
            return tail.rows().find(context_, tail.count(), value, hashes, room, found.places);
        }
        const auto index = found.view.indexes->of_computed(context_, found.part.table(), value);
        return find_places(index.get(), hashes, room, found.places);
    });
    if (!all) return false;
    read(*std::move(all), std::nullopt, {}, use);
    return true;
}

void RowLookup::read(std::vector<Candidates> all, std::optional<idx_t> column,
                     std::span<const std::string_view> values, const Use& use) {
    if (all.empty()) return;
    std::vector<idx_t> columns = columns_;
    MisfitRows misfits(context_, *topic_);
    misfits.watch(all.front().view, columns);
    const std::size_t value = column ? add_column(columns, *column) : 0;
    // A non-UTF-8 key is stored in an escaped form that could equal a valid key. Its key columns
    // are NULL.
    const bool is_by_key = key_column_ && column == key_text_column_;
    const std::size_t own_key = is_by_key ? add_column(columns, *key_column_) : 0;
    const auto use_wanted = [&](duckdb::DataChunk& rows, std::span<const idx_t> seen) {
        for (const idx_t row : seen) {
            if (column && !is_in_sorted(values, bytes_at(rows.data[value], row))) continue;
            if (is_by_key && FlatVector::IsNull(rows.data[own_key], row)) continue;
            misfits.note(rows, row);
            use(rows, row);
        }
    };
    for (Candidates& found : all) found.part.read(std::move(found.places), columns, use_wanted);
}

}  // namespace dlog::duck
