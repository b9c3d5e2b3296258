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

/// Returns where `columns` has the column, which it adds if it has to.
std::size_t add_column(std::vector<idx_t>& columns, idx_t column) {
    const auto place =
        static_cast<std::size_t>(std::ranges::find(columns, column) - columns.begin());
    if (place == columns.size()) columns.push_back(column);
    return place;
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
      has_tail_(view.has_tail_before(end)),
      columns_(std::move(columns)),
      key_column_(table.key_columns().at(0)) {
    DLOG_ASSERT(view.indexes != nullptr && end >= view.first, end, view.first);
}

idx_t RowLookup::place_of(RowPart part) const {
    return view_.column_count + static_cast<idx_t>(part);
}

std::vector<RowLookup::Candidates> RowLookup::parts() const {
    std::vector<Candidates> all;
    if (view_.base_count > 0) all.push_back({Part::kBase});
    if (end_ < view_.merged) all.push_back({Part::kHistory});
    if (has_tail_) all.push_back({Part::kTail});
    return all;
}

ViewTable& RowLookup::table_of(Part part) {
    DLOG_ASSERT(part != Part::kTail);
    std::optional<ViewTable>& table = part == Part::kBase ? base_ : history_;
    if (!table) table.emplace(context_, view_.database, part == Part::kBase ? "base" : "hist");
    return *table;
}

std::vector<std::string_view> RowLookup::find_in_tail(
    std::vector<Candidates>& all, std::span<const std::string_view> keys) const {
    std::vector<std::string_view> merged;
    for (const std::string_view key : keys) {
        const auto version = has_tail_ ? view_.tail->newest(key, end_) : std::nullopt;
        if (!version) merged.push_back(key);
        if (version && !version->is_gone()) all.back().places.push_back(version->place);
    }
    return merged;
}

bool RowLookup::find_merged(Candidates& found, idx_t column,
                            std::span<const std::string_view> values, std::size_t most,
                            Making making) {
    if (values.empty()) return true;
    const auto index = view_.indexes->of(context_, table_of(found.part), column, making);
    return index && std::ranges::all_of(values, [&](std::string_view value) {
               return index->find(hash_of(value), most, found.places);
           });
}

bool RowLookup::find_keys(std::vector<std::string_view> keys, Making making, const Use& use) {
    sort_without_repeats(keys);
    const idx_t column = place_of(RowPart::kKey);
    std::vector<Candidates> all = parts();
    const std::vector<std::string_view> merged = find_in_tail(all, keys);
    for (Candidates& found : all)
        if (found.part != Part::kTail && !find_merged(found, column, merged, SIZE_MAX, making))
            return false;
    for (Candidates& found : all)
        read(found, column, found.part == Part::kTail ? keys : merged, use);
    return true;
}

void RowLookup::search_keys(std::vector<std::string_view> keys, const Use& use) {
    if (find_keys(keys, Making::kAtOnce, use)) return;
    sort_without_repeats(keys);
    const idx_t column = place_of(RowPart::kKey);
    std::vector<Candidates> all = parts();
    const std::vector<std::string_view> merged = find_in_tail(all, keys);
    for (Candidates& found : all) {
        const auto add = [&](duckdb::DataChunk& rows) {
            for (idx_t row = 0; row < rows.size(); ++row)
                if (std::ranges::binary_search(merged, bytes_at(rows.data[0], row)))
                    found.places.push_back(FlatVector::GetData<std::int64_t>(rows.data[1])[row]);
        };
        if (found.part != Part::kTail) table_of(found.part).scan(column, add);
        read(found, column, found.part == Part::kTail ? keys : merged, use);
    }
}

bool RowLookup::find_values(idx_t column, std::vector<std::string_view> values, std::size_t most,
                            const Use& use) {
    sort_without_repeats(values);
    std::vector<std::uint64_t> hashes;
    for (const std::string_view value : values) hashes.push_back(hash_of(value));
    std::vector<Candidates> all = parts();
    for (Candidates& found : all) {
        const bool is_few = found.part == Part::kTail
                                ? view_.tail_rows->find(context_, view_.tail_count, column, hashes,
                                                        most, found.places)
                                : find_merged(found, column, values, most, Making::kAtOnce);
        if (!is_few) return false;
    }
    for (Candidates& found : all) read(found, column, values, use);
    return true;
}

bool RowLookup::find_computed(const ComputedValue& value, std::span<const std::string> values,
                              std::size_t most, const Use& use) {
    std::vector<std::uint64_t> hashes;
    for (const std::string& each : values) hashes.push_back(hash_of(each));
    const auto find_places = [&](Candidates& found) {
        if (found.part == Part::kTail)
            return view_.tail_rows->find(context_, view_.tail_count, value, hashes, most,
                                         found.places);
        const auto index = view_.indexes->of_computed(context_, table_of(found.part), value);
        return index && std::ranges::all_of(hashes, [&](std::uint64_t hash) {
                   return index->find(hash, most, found.places);
               });
    };
    std::vector<Candidates> all = parts();
    if (!std::ranges::all_of(all, find_places)) return false;
    for (Candidates& found : all) read(found, std::nullopt, {}, use);
    return true;
}

void RowLookup::read(Candidates& found, std::optional<idx_t> column,
                     std::span<const std::string_view> values, const Use& use) {
    if (found.places.empty()) return;
    sort_without_repeats(found.places);
    const bool is_tail = found.part == Part::kTail;
    if (is_tail) {
        std::erase_if(found.places, [&](std::int64_t place) {
            const Tail::Version version = view_.tail->at(place);
            return version.is_gone() || !version.is_newest_before(end_);
        });
    }
    const bool is_by_key = column == place_of(RowPart::kKey);
    const bool is_old = end_ < view_.merged;
    std::vector<idx_t> columns = columns_;
    const auto add_if = [&](bool is_needed, idx_t place) {
        return is_needed ? add_column(columns, place) : 0;
    };
    const std::size_t value = column ? add_column(columns, *column) : 0;
    // A key that is no UTF-8 is stored as a text that a row's key could be. Its columns are NULL.
    const std::size_t own_key = add_if(is_by_key, key_column_);
    // Keys that have a record in `tail` were not looked for in `base`.
    const bool may_be_replaced = has_tail_ && !is_tail && !is_by_key;
    const std::size_t key = add_if(may_be_replaced, place_of(RowPart::kKey));
    const std::size_t offset = add_if(is_old, place_of(RowPart::kOffset));
    // `hist` has the offset at which a row ended where `tail` has `gone`.
    const std::size_t ended = add_if(found.part == Part::kHistory, place_of(RowPart::kGone));
    const auto is_row = [&](duckdb::DataChunk& rows, idx_t row) {
        const auto number = [&](std::size_t at) {
            return FlatVector::GetData<std::int64_t>(rows.data[at])[row];
        };
        if (is_old)
            return number(offset) < end_ && (found.part == Part::kBase || number(ended) >= end_);
        return !may_be_replaced || !view_.tail->newest(bytes_at(rows.data[key], row), end_);
    };
    const auto use_rows = [&](duckdb::DataChunk& rows) {
        for (idx_t row = 0; row < rows.size(); ++row) {
            if (column && !is_among(values, bytes_at(rows.data[value], row))) continue;
            if (is_by_key && FlatVector::IsNull(rows.data[own_key], row)) continue;
            if (is_row(rows, row)) use(rows, row);
        }
    };
    if (is_tail) return view_.tail_rows->fetch(context_, found.places, columns, use_rows);
    table_of(found.part).fetch(found.places, columns, use_rows);
}

}  // namespace dlog::duck
