#include "duck/row_lookup.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dlog::duck {
namespace {

using duckdb::FlatVector;
using duckdb::idx_t;

template <class T>
void sort_without_repeats(std::vector<T>& all) {
    std::ranges::sort(all);
    all.erase(std::ranges::unique(all).begin(), all.end());
}

/// Returns where `columns` has the column, which it adds if it has to.
std::size_t add_column(std::vector<idx_t>& columns, idx_t column) {
    const auto place =
        static_cast<std::size_t>(std::ranges::find(columns, column) - columns.begin());
    if (place == columns.size()) columns.push_back(column);
    return place;
}

}  // namespace

RowLookup::RowLookup(duckdb::ClientContext& context, const KeyedTable& table, const ViewState& view,
                     std::int64_t end, std::vector<idx_t> columns)
    : context_(context),
      view_(view),
      end_(end),
      has_tail_(view.tail_count > 0 && end > view.merged),
      columns_(std::move(columns)),
      key_column_(table.key_columns().at(0)) {
    DLOG_ASSERT(view.indexes != nullptr && end >= view.first, end, view.first);
}

idx_t RowLookup::place_of(RowPart part) const {
    return view_.column_count + static_cast<idx_t>(part);
}

std::vector<RowLookup::Candidates> RowLookup::open_tables() {
    std::vector<Candidates> all;
    if (view_.base_count > 0) all.push_back({Part::kBase, {context_, view_.database, "base"}});
    if (end_ < view_.merged) all.push_back({Part::kHistory, {context_, view_.database, "hist"}});
    if (!has_tail_) return all;
    all.push_back({Part::kTail, {context_, view_.databases()[1], "tail"}});
    view_.indexes->read_keys(
        all.back().table, view_.tail_count,
        {place_of(RowPart::kKey), place_of(RowPart::kOffset), place_of(RowPart::kGone)});
    return all;
}

bool RowLookup::find_merged(Candidates& found, idx_t column,
                            std::span<const std::string_view> values, std::size_t most,
                            Making making) {
    if (values.empty()) return true;
    const auto index = view_.indexes->of(context_, found.table, column, making);
    return index && std::ranges::all_of(values, [&](std::string_view value) {
               return index->find(hash_of(value), most, found.places);
           });
}

bool RowLookup::find_keys(std::vector<std::string_view> keys, Making making, const Use& use) {
    sort_without_repeats(keys);
    const idx_t column = place_of(RowPart::kKey);
    std::vector<Candidates> all = open_tables();
    std::vector<std::string_view> merged;
    for (const std::string_view key : keys) {
        const auto version = has_tail_ ? view_.indexes->newest(key, end_) : std::nullopt;
        if (!version) merged.push_back(key);
        if (version && !version->is_gone) all.back().places.push_back(version->place);
    }
    for (Candidates& found : all)
        if (found.part != Part::kTail && !find_merged(found, column, merged, SIZE_MAX, making))
            return false;
    for (Candidates& found : all) read(found, column, keys, use);
    return true;
}

bool RowLookup::find_values(idx_t column, std::vector<std::string_view> values, std::size_t most,
                            const Use& use) {
    sort_without_repeats(values);
    std::vector<std::uint64_t> hashes;
    for (const std::string_view value : values) hashes.push_back(hash_of(value));
    std::vector<Candidates> all = open_tables();
    for (Candidates& found : all) {
        const bool is_few = found.part == Part::kTail
                                ? view_.indexes->find_in_tail(found.table, view_.tail_count, column,
                                                              hashes, most, found.places)
                                : find_merged(found, column, values, most, Making::kAtOnce);
        if (!is_few) return false;
    }
    for (Candidates& found : all) read(found, column, values, use);
    return true;
}

void RowLookup::read(Candidates& found, idx_t column, std::span<const std::string_view> values,
                     const Use& use) {
    if (found.places.empty()) return;
    sort_without_repeats(found.places);
    const bool is_by_key = column == place_of(RowPart::kKey);
    const bool is_old = end_ < view_.merged;
    std::vector<idx_t> columns = columns_;
    const auto add_if = [&](bool is_needed, idx_t place) {
        return is_needed ? add_column(columns, place) : 0;
    };
    const std::size_t value = add_column(columns, column);
    // A key that is no UTF-8 is stored as a text that a row's key could be. Its columns are NULL.
    const std::size_t own_key = add_if(is_by_key, key_column_);
    const std::size_t key = add_if(has_tail_, place_of(RowPart::kKey));
    const std::size_t offset =
        add_if(is_old || found.part == Part::kTail, place_of(RowPart::kOffset));
    // `hist` has the offset at which a row ended where `tail` has `gone`.
    const std::size_t ended = add_if(found.part == Part::kHistory, place_of(RowPart::kGone));
    const auto is_row = [&](duckdb::DataChunk& rows, idx_t row) {
        const auto number = [&](std::size_t at) {
            return FlatVector::GetData<std::int64_t>(rows.data[at])[row];
        };
        if (is_old)
            return number(offset) < end_ && (found.part == Part::kBase || number(ended) >= end_);
        if (!has_tail_) return true;
        const auto newest = view_.indexes->newest(bytes_at(rows.data[key], row), end_);
        if (found.part == Part::kBase) return !newest;
        return newest && newest->offset == number(offset) && !newest->is_gone;
    };
    found.table.fetch(found.places, columns, [&](duckdb::DataChunk& rows) {
        for (idx_t row = 0; row < rows.size(); ++row) {
            const std::string_view bytes = bytes_at(rows.data[value], row);
            if (bytes.data() == nullptr || !std::ranges::binary_search(values, bytes)) continue;
            if (is_by_key && FlatVector::IsNull(rows.data[own_key], row)) continue;
            if (is_row(rows, row)) use(rows, row);
        }
    });
}

}  // namespace dlog::duck
