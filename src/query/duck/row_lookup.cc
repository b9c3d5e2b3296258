#include "duck/row_lookup.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/sorted.h"
#include "duck/tail.h"
#include "duck/tail_rows.h"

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

/// Returns false if there is no index, or if it names more than `most` places.
bool find_places(const RowIndex* index, std::span<const std::uint64_t> hashes, std::size_t most,
                 std::vector<std::int64_t>& places) {
    return index != nullptr && std::ranges::all_of(hashes, [&](std::uint64_t hash) {
               return index->find(hash, most, places);
           });
}

/// `values` are in order.
bool is_among(std::span<const std::string_view> values, std::string_view bytes) {
    return bytes.data() != nullptr && std::ranges::binary_search(values, bytes);
}

}  // namespace

RowLookup::RowLookup(duckdb::ClientContext& context, const KeyedTable& table, const ViewState& view,
                     std::int64_t end, std::vector<idx_t> columns)
    : context_(context),
      view_(view),
      end_(end),
      columns_(std::move(columns)),
      parts_(ViewPart::all(context, view, end)) {
    DLOG_ASSERT(view.indexes != nullptr);
    if (const auto key = table.key_columns(); !key.empty()) key_column_ = key.front();
}

std::vector<RowLookup::Candidates> RowLookup::no_candidates() {
    std::vector<Candidates> all;
    all.reserve(parts_.size());
    for (ViewPart& part : parts_) all.push_back({part});
    return all;
}

std::vector<std::string_view> RowLookup::find_in_tail(
    std::vector<Candidates>& all, std::span<const std::string_view> keys) const {
    const bool has_tail = view_.has_tail_before(end_);
    std::vector<std::string_view> merged;
    for (const std::string_view key : keys) {
        const auto version = has_tail ? view_.tail->newest(key, end_) : std::nullopt;
        if (!version) merged.push_back(key);
        if (version && !version->is_gone()) all.back().places.push_back(version->place);
    }
    return merged;
}

bool RowLookup::find_merged(Candidates& found, idx_t column, std::span<const std::uint64_t> hashes,
                            std::size_t most, Making making) {
    if (hashes.empty()) return true;
    const auto index = view_.indexes->of(context_, found.part.table(), column, making);
    return find_places(index.get(), hashes, most, found.places);
}

bool RowLookup::find_keys(std::vector<std::string_view> keys, Making making, const Use& use) {
    sort_without_repeats(keys);
    const idx_t column = view_.place_of(RowPart::kKey);
    std::vector<Candidates> all = no_candidates();
    const std::vector<std::uint64_t> hashes = hashes_of(find_in_tail(all, keys));
    for (Candidates& found : all)
        if (!found.part.is_tail() && !find_merged(found, column, hashes, SIZE_MAX, making))
            return false;
    read(std::move(all), column, keys, use);
    return true;
}

void RowLookup::search_keys(std::vector<std::string_view> keys, const Use& use) {
    if (find_keys(keys, Making::kAtOnce, use)) return;
    sort_without_repeats(keys);
    const idx_t column = view_.place_of(RowPart::kKey);
    std::vector<Candidates> all = no_candidates();
    const std::vector<std::string_view> merged = find_in_tail(all, keys);
    for (Candidates& found : all) {
        const auto add = [&](duckdb::DataChunk& rows) {
            for (idx_t row = 0; row < rows.size(); ++row)
                if (std::ranges::binary_search(merged, bytes_at(rows.data[0], row)))
                    found.places.push_back(FlatVector::GetData<std::int64_t>(rows.data[1])[row]);
        };
        if (!found.part.is_tail()) found.part.table().scan(column, add);
    }
    read(std::move(all), column, keys, use);
}

bool RowLookup::find_values(idx_t column, std::vector<std::string_view> values, std::size_t most,
                            const Use& use) {
    sort_without_repeats(values);
    const std::vector<std::uint64_t> hashes = hashes_of(values);
    std::vector<Candidates> all = no_candidates();
    for (Candidates& found : all) {
        const bool is_few = found.part.is_tail()
                                ? view_.tail_rows->find(context_, view_.tail_count, column, hashes,
                                                        most, found.places)
                                : find_merged(found, column, hashes, most, Making::kAtOnce);
        if (!is_few) return false;
    }
    read(std::move(all), column, values, use);
    return true;
}

bool RowLookup::find_computed(const ComputedValue& value, std::span<const std::string> values,
                              std::size_t most, const Use& use) {
    const std::vector<std::uint64_t> hashes = hashes_of(values);
    const auto find = [&](Candidates& found) {
        if (found.part.is_tail())
            return view_.tail_rows->find(context_, view_.tail_count, value, hashes, most,
                                         found.places);
        const auto index = view_.indexes->of_computed(context_, found.part.table(), value);
        return find_places(index.get(), hashes, most, found.places);
    };
    std::vector<Candidates> all = no_candidates();
    if (!std::ranges::all_of(all, find)) return false;
    read(std::move(all), std::nullopt, {}, use);
    return true;
}

void RowLookup::read(std::vector<Candidates> all, std::optional<idx_t> column,
                     std::span<const std::string_view> values, const Use& use) {
    std::vector<idx_t> columns = columns_;
    const std::size_t value = column ? add_column(columns, *column) : 0;
    // A key that is no UTF-8 is stored as a text that a row's key could be. Its columns are NULL.
    const bool is_by_key = key_column_ && column == view_.place_of(RowPart::kKey);
    const std::size_t own_key = is_by_key ? add_column(columns, *key_column_) : 0;
    const auto use_wanted = [&](duckdb::DataChunk& rows, std::span<const idx_t> seen) {
        for (const idx_t row : seen) {
            if (column && !is_among(values, bytes_at(rows.data[value], row))) continue;
            if (is_by_key && FlatVector::IsNull(rows.data[own_key], row)) continue;
            use(rows, row);
        }
    };
    for (Candidates& found : all) found.part.read(std::move(found.places), columns, use_wanted);
}

}  // namespace dlog::duck
