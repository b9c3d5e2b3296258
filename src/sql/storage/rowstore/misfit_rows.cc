#include "rowstore/misfit_rows.h"

#include <algorithm>
#include <utility>

#include "rowstore/store_part.h"
#include "rowstore/tail_rows.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;

/// Whether the reader gets values of the table's own columns, but not `_error`.
bool needs_warning(const StoreState& view, std::span<const idx_t> columns) {
    return std::ranges::any_of(columns, [&](idx_t column) { return column < view.column_count; }) &&
           !std::ranges::contains(columns, view.place_of(RowPart::kError));
}

/// Returns the positions of a part's rows that have an error, whether they are visible or not.
/// Returns nothing if there are so many that a scan is faster.
std::optional<std::vector<std::int64_t>> find_misfits(duckdb::ClientContext& context,
                                                      StorePart& part, idx_t error_column) {
    constexpr std::size_t kMisfitsFetchedMax = 10'000;
    if (part.is_tail()) return part.tail().rows().misfits(context, part.tail().count());
    std::vector<std::int64_t> places;
    const auto errors = part.table().entry().GetStatistics(context, error_column);
    if (errors && !errors->CanHaveNoNull()) return places;
    part.table().scan(error_column, [&](duckdb::DataChunk& rows) {
        for (idx_t row = 0; row < rows.size() && places.size() < kMisfitsFetchedMax; ++row)
            if (!duckdb::FlatVector::IsNull(rows.data[0], row))
                places.push_back(duckdb::FlatVector::GetData<std::int64_t>(rows.data[1])[row]);
    });
    if (places.size() == kMisfitsFetchedMax) return std::nullopt;
    return places;
}

}  // namespace

void MisfitRows::watch(const StoreState& view, std::vector<idx_t>& columns) {
    error_place_.reset();
    if (needs_warning(view, columns))
        error_place_ = add_column(columns, view.place_of(RowPart::kError));
}

void MisfitRows::note(const duckdb::DataChunk& rows, idx_t row) {
    if (!error_place_ || duckdb::FlatVector::IsNull(rows.data[*error_place_], row)) return;
    count_.add(context_, topic_.name);
}

void count_misfit_rows(duckdb::ClientContext& context, const contract::Topic& topic,
                       std::span<const StoreAt> stores, std::span<const idx_t> columns) {
    std::int64_t count = 0;
    const auto add = [&](duckdb::DataChunk& rows, std::span<const idx_t> seen) {
        for (const idx_t row : seen) count += duckdb::FlatVector::IsNull(rows.data[0], row) ? 0 : 1;
    };
    for (const StoreAt& store : stores) {
        if (!needs_warning(*store.view, columns)) return;
        const idx_t error_column = store.view->place_of(RowPart::kError);
        for (StorePart& part : StorePart::all(context, store)) {
            if (auto places = find_misfits(context, part, error_column))
                part.read(*std::move(places), {error_column}, add);
            else
                part.scan({error_column}, add);
        }
    }
    if (count > 0) *MisfitCounts::of(context).add_scan(topic.name) = count;
}

}  // namespace dlog::duck
