#include "duck/view_state.h"

#include "base/assert.h"
#include "duck/duckdb.h"
#include "duck/tail_scan.h"

namespace dlog::duck {
namespace {

std::string tail_before(const ViewState& view, std::int64_t end) {
    return std::string(kTailFunction) + "(" + std::to_string(view.partition) + ", " +
           std::to_string(end) + ")";
}

/// Like `all_rows_before`, but only the rows whose records are in `tail`.
std::string tail_rows_before(const ViewState& view, std::int64_t end) {
    return "SELECT " + column_list(view.column_count) + " FROM " + tail_before(view, end) +
           " WHERE NOT gone";
}

std::string all_rows_before(const ViewState& view, std::int64_t end) {
    const std::string select = "SELECT " + column_list(view.column_count) + " FROM ";
    const std::string base = select + view.path_of("base");
    if (end < view.merged) {
        const std::string older = " WHERE pos < " + std::to_string(end);
        return base + older + " UNION ALL " + select + view.path_of("hist") + older +
               " AND ended >= " + std::to_string(end);
    }
    if (!view.has_tail_before(end)) return base;
    if (view.base_count == 0) return tail_rows_before(view, end);
    return base + " ANTI JOIN " + tail_before(view, end) + " USING (key) UNION ALL " +
           tail_rows_before(view, end);
}

std::string one_row_before(const ViewState& view, std::int64_t end) {
    if (!view.has_tail_before(end) || view.base_count == 0) return all_rows_before(view, end);
    const std::string select = "SELECT " + column_list(view.column_count);
    return select + " FROM (" + select + ", gone FROM " + tail_before(view, end) + " UNION ALL " +
           select + ", false FROM " + view.path_of("base") +
           " ORDER BY pos DESC LIMIT 1) WHERE NOT gone";
}

}  // namespace

std::string ViewState::path_of(const char* table) const {
    return duckdb::KeywordHelper::WriteQuoted(database, '"') + ".main." + table;
}

std::int64_t size_of(std::span<const ViewAt> views) {
    std::int64_t count = 0;
    for (const auto& [view, end] : views) count += view->base_count + view->tail_count;
    return count;
}

std::string column_list(std::size_t own_count) {
    std::string list;
    for (std::size_t i = 0; i < own_count; ++i) list += "c" + std::to_string(i) + ", ";
    return list + "key, rest, error, moment, pos, part";
}

std::string rows_before(std::span<const ViewAt> views, bool is_one_key) {
    DLOG_ASSERT(!views.empty());
    // DuckDB's parser counts each level of a UNION as depth, so the tree is balanced.
    if (views.size() > 1) {
        const std::size_t half = views.size() / 2;
        return '(' + rows_before(views.first(half), is_one_key) + ") UNION ALL (" +
               rows_before(views.subspan(half), is_one_key) + ')';
    }
    const auto& [view, end] = views.front();
    return is_one_key ? one_row_before(*view, end) : all_rows_before(*view, end);
}

}  // namespace dlog::duck
