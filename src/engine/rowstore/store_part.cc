#include "rowstore/store_part.h"

#include <algorithm>

#include "base/assert.h"
#include "base/sorted.h"
#include "rowstore/tail.h"
#include "rowstore/tail_rows.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {

using duckdb::idx_t;

std::size_t add_column(std::vector<idx_t>& columns, idx_t column) {
    const auto place =
        static_cast<std::size_t>(std::ranges::find(columns, column) - columns.begin());
    if (place == columns.size()) columns.push_back(column);
    return place;
}

std::vector<StorePart> StorePart::all(duckdb::ClientContext& context, const StoreState& view,
                                      std::int64_t end) {
    DLOG_ASSERT(end >= view.first, end, view.first);
    std::vector<StorePart> parts;
    if (view.base_count > 0) parts.push_back({context, view, end, Kind::kBase});
    if (end < view.merged) parts.push_back({context, view, end, Kind::kHistory});
    if (view.has_tail_before(end)) parts.push_back({context, view, end, Kind::kTail});
    return parts;
}

StoreTable& StorePart::table() {
    DLOG_ASSERT(!is_tail());
    if (!table_) table_.emplace(context_, view_.database, kind_ == Kind::kBase ? "base" : "hist");
    return *table_;
}

void StorePart::fetch(std::span<std::int64_t> places, const std::vector<idx_t>& columns,
                      const StoreTable::Use& use) {
    if (is_tail()) return view_.tail_rows->fetch(context_, places, columns, use);
    table().fetch(places, columns, use);
}

void StorePart::read(std::vector<std::int64_t> places, std::vector<idx_t> columns,
                     const UseSeen& use) {
    sort_unique(places);
    if (is_tail()) {
        std::erase_if(places, [&](std::int64_t place) {
            const Tail::Version version = view_.tail->at(place);
            return version.is_gone() || !version.is_newest_before(end_);
        });
    }
    if (places.empty()) return;
    const bool is_past = end_ < view_.merged;
    const bool may_be_replaced = !is_tail() && view_.has_tail_before(end_);
    const auto add_if = [&](bool is_needed, RowPart part) {
        return is_needed ? add_column(columns, view_.place_of(part)) : 0;
    };
    const std::size_t key = add_if(may_be_replaced, RowPart::kKey);
    const std::size_t offset = add_if(is_past, RowPart::kOffset);
    // The `ended` column of `hist` has the same position as the `gone` column of `tail`.
    const std::size_t ended = add_if(kind_ == Kind::kHistory, RowPart::kGone);
    const auto is_seen = [&](duckdb::DataChunk& rows, idx_t row) {
        const auto number = [&](std::size_t at) {
            return duckdb::FlatVector::GetData<std::int64_t>(rows.data[at])[row];
        };
        if (is_past)
            return number(offset) < end_ && (kind_ == Kind::kBase || number(ended) >= end_);
        return !may_be_replaced || !view_.tail->newest(bytes_at(rows.data[key], row), end_);
    };
    std::vector<idx_t> seen;
    fetch(places, columns, [&](duckdb::DataChunk& rows) {
        seen.clear();
        for (idx_t row = 0; row < rows.size(); ++row)
            if (is_seen(rows, row)) seen.push_back(row);
        use(rows, seen);
    });
}

}  // namespace dlog::duck
