#include "rowstore/store_state.h"

#include "base/assert.h"
#include "base/joined.h"
#include "duck/duckdb.h"
#include "rowstore/store_scan.h"

namespace dlog::duck {

std::string StoreState::path_of(const char* table) const {
    return duckdb::KeywordHelper::WriteQuoted(database, '"') + ".main." + table;
}

std::int64_t size_of(std::span<const StoreAt> views) {
    std::int64_t count = 0;
    for (const auto& [view, end, overlay] : views)
        count += view->base_count + view->tail_count + (overlay ? overlay->count : 0);
    return count;
}

std::string column_list(std::size_t own_count) {
    std::string list;
    for (std::size_t i = 0; i < own_count; ++i) list += "c" + std::to_string(i) + ", ";
    return list + "key, rest, error, moment, pos, part";
}

std::string rows_before(std::span<const StoreAt> views) {
    DLOG_ASSERT(!views.empty());
    const auto& [view, end, overlay] = views.front();
    const std::string select = "SELECT " + column_list(view->column_count) + " FROM ";
    // DuckDB's own scan can also answer count, min and max from its metadata.
    if (views.size() == 1 && end >= view->merged && !view->has_tail_before(end) && !overlay)
        return select + view->path_of("base");
    const auto arguments = [](const StoreAt& one) {
        return std::to_string(one.view->partition) + ", " + std::to_string(one.end) + ", " +
               std::to_string(one.overlay ? one.overlay->number : kNoOverlay);
    };
    return select + kRowsFunction + '(' + joined(views, ", ", arguments) + ')';
}

}  // namespace dlog::duck
