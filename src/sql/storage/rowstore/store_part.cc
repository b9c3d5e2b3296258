#include "rowstore/store_part.h"

#include <algorithm>
#include <numeric>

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

std::vector<StorePart> StorePart::all(duckdb::ClientContext& context, const StoreAt& store) {
    const StoreState& view = *store.view;
    DLOG_ASSERT(store.end >= view.first, store.end, view.first);
    std::vector<StorePart> parts;
    if (view.base_count > 0) parts.push_back({context, store, Kind::kBase});
    if (store.end < view.merged) parts.push_back({context, store, Kind::kHistory});
    for (TailAt& tail : TailAt::all(store))
        parts.push_back({context, store, Kind::kTail, std::move(tail)});
    return parts;
}

StoreTable& StorePart::table() {
    DLOG_ASSERT(!is_tail());
    if (!table_)
        table_.emplace(context_, store_.view->database, kind_ == Kind::kBase ? "base" : "hist");
    return *table_;
}

void StorePart::fetch(std::span<std::int64_t> places, const std::vector<idx_t>& columns,
                      const StoreTable::Use& use) {
    if (is_tail()) return tail().rows().fetch(context_, places, columns, use);
    table().fetch(places, columns, use);
}

void StorePart::read(std::vector<std::int64_t> places, std::vector<idx_t> columns,
                     const UseSeen& use) {
    sort_unique(places);
    if (is_tail()) {
        std::vector<Tail::Version> versions;
        for (const std::int64_t place : places) versions.push_back(tail().records().at(place));
        tail().keep_current(versions);
        places.clear();
        for (const Tail::Version& version : versions)
            if (!version.is_gone()) places.push_back(version.place);
    }
    if (places.empty()) return;
    const StoreTable::Use use_seen = keep_seen(columns, use);
    fetch(places, columns, use_seen);
}

void StorePart::scan(std::vector<idx_t> columns, const UseSeen& use) {
    if (is_tail()) {
        std::vector<std::int64_t> places(static_cast<std::size_t>(tail().count()));
        std::iota(places.begin(), places.end(), 0);
        return read(std::move(places), std::move(columns), use);
    }
    const StoreTable::Use use_seen = keep_seen(columns, use);
    table().scan(columns, use_seen);
}

StoreTable::Use StorePart::keep_seen(std::vector<idx_t>& columns, const UseSeen& use) const {
    const std::int64_t end = store_.end;
    const bool is_past = !is_tail() && end < store_.view->merged;
    const std::vector<TailAt> above = is_tail() ? std::vector<TailAt>() : TailAt::all(store_);
    const auto add_if = [&](bool is_needed, RowPart part) {
        return is_needed ? add_column(columns, store_.view->place_of(part)) : 0;
    };
    const std::size_t key = add_if(!above.empty(), RowPart::kKey);
    const std::size_t offset = add_if(is_past, RowPart::kOffset);
    // The `ended` column of `hist` has the same position as the `gone` column of `tail`.
    const std::size_t ended = add_if(kind_ == Kind::kHistory, RowPart::kGone);
    const auto is_seen = [=, this](duckdb::DataChunk& rows, idx_t row) {
        const auto number = [&](std::size_t at) {
            return duckdb::FlatVector::GetData<std::int64_t>(rows.data[at])[row];
        };
        if (is_past && (number(offset) >= end || (kind_ == Kind::kHistory && number(ended) < end)))
            return false;
        return std::ranges::none_of(above, [&](const TailAt& tail) {
            return tail.find(bytes_at(rows.data[key], row)).has_value();
        });
    };
    return [is_seen, &use](duckdb::DataChunk& rows) {
        std::vector<idx_t> seen;
        for (idx_t row = 0; row < rows.size(); ++row)
            if (is_seen(rows, row)) seen.push_back(row);
        use(rows, seen);
    };
}

}  // namespace dlog::duck
