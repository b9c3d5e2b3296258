#include "rowstore/store_state.h"

#include <vector>

#include "base/assert.h"
#include "base/joined.h"
#include "duck/duckdb.h"
#include "rowstore/tail_scan.h"

namespace dlog::duck {
namespace {

/// One scan reads all the tails, because each UNION branch costs DuckDB extra memory.
std::string tails_of(std::span<const StoreAt> views) {
    const auto arguments = [](const StoreAt& one) {
        return std::to_string(one.view->partition) + ", " + std::to_string(one.end) + ", " +
               std::to_string(one.overlay ? one.overlay->number : kNoOverlay);
    };
    return std::string(kTailFunction) + '(' + joined(views, ", ", arguments) + ')';
}

/// Balances the tree, because each UNION level counts against DuckDB's parser depth limit.
std::string balanced_union(std::span<const std::string> selects) {
    DLOG_ASSERT(!selects.empty());
    if (selects.size() == 1) return selects.front();
    const std::size_t half = selects.size() / 2;
    return '(' + balanced_union(selects.first(half)) + ") UNION ALL (" +
           balanced_union(selects.subspan(half)) + ')';
}

}  // namespace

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

std::string rows_before(std::span<const StoreAt> views, bool is_one_key) {
    DLOG_ASSERT(!views.empty());
    const StoreState& first = *views.front().view;
    const std::string select = "SELECT " + column_list(first.column_count);
    std::vector<std::string> all;
    std::vector<StoreAt> with_tail;
    std::vector<std::string> outdated;  // scans whose rows a tail or an overlay may supersede
    for (const StoreAt& store : views) {
        const auto& [view, end, overlay] = store;
        const bool has_tail = view->has_tail_before(end) || overlay;
        if (has_tail) with_tail.push_back(store);
        std::vector<std::string>& scans = has_tail ? outdated : all;
        const std::string base = select + " FROM " + view->path_of("base");
        if (end < view->merged) {
            const std::string older = " WHERE pos < " + std::to_string(end);
            scans.push_back(base + older);
            scans.push_back(select + " FROM " + view->path_of("hist") + older +
                            " AND ended >= " + std::to_string(end));
        } else if (view->base_count > 0) {
            scans.push_back(base);
        }
    }
    if (with_tail.empty())
        return all.empty() ? select + " FROM " + first.path_of("base") : balanced_union(all);
    const std::string tails = tails_of(with_tail);
    if (is_one_key && views.size() == 1 && !outdated.empty() && views.front().end >= first.merged)
        return select + " FROM (" + select + ", gone FROM " + tails + " UNION ALL " + select +
               ", false FROM " + first.path_of("base") +
               " ORDER BY pos DESC LIMIT 1) WHERE NOT gone";
    // A record that a producer wrote to the wrong partition can have the same key as a row in
    // another partition.
    if (!outdated.empty())
        all.push_back("SELECT * FROM (" + balanced_union(outdated) + ") ANTI JOIN " + tails +
                      (with_tail.size() == 1 ? " USING (key)" : " USING (key, part)"));
    all.push_back(select + " FROM " + tails + " WHERE NOT gone");
    return balanced_union(all);
}

}  // namespace dlog::duck
