#include "duck/view_state.h"

#include "duck/duckdb.h"
#include "duck/tail_scan.h"

namespace dlog::duck {
namespace {

std::string tail_before(std::int64_t end) {
    return std::string(kTailFunction) + "(" + std::to_string(end) + ")";
}

/// Like `rows_before`, but only the rows whose records are in `tail`.
std::string tail_rows_before(const ViewState& view, std::int64_t end) {
    return "SELECT " + column_list(view.column_count) + " FROM " + tail_before(end) +
           " WHERE NOT gone";
}

}  // namespace

std::string ViewState::path_of(const char* table) const {
    return duckdb::KeywordHelper::WriteQuoted(database, '"') + ".main." + table;
}

std::string column_list(std::size_t own_count) {
    std::string list;
    for (std::size_t i = 0; i < own_count; ++i) list += "c" + std::to_string(i) + ", ";
    return list + "key, rest, error, moment, pos";
}

std::string rows_before(const ViewState& view, std::int64_t end) {
    const std::string select = "SELECT " + column_list(view.column_count) + " FROM ";
    const std::string base = select + view.path_of("base");
    if (end < view.merged) {
        const std::string older = " WHERE pos < " + std::to_string(end);
        return base + older + " UNION ALL " + select + view.path_of("hist") + older +
               " AND ended >= " + std::to_string(end);
    }
    if (!view.has_tail_before(end)) return base;
    if (view.base_count == 0) return tail_rows_before(view, end);
    return base + " ANTI JOIN " + tail_before(end) + " USING (key) UNION ALL " +
           tail_rows_before(view, end);
}

std::string row_before(const ViewState& view, std::int64_t end) {
    if (!view.has_tail_before(end) || view.base_count == 0) return rows_before(view, end);
    const std::string select = "SELECT " + column_list(view.column_count);
    return select + " FROM (" + select + ", gone FROM " + tail_before(end) + " UNION ALL " +
           select + ", false FROM " + view.path_of("base") +
           " ORDER BY pos DESC LIMIT 1) WHERE NOT gone";
}

}  // namespace dlog::duck
