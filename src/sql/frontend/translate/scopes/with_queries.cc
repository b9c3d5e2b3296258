#include "translate/scopes/with_queries.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "duck/plan_expressions.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

void WithScope::add(KnownWithQuery query) {
    query.position = visible_.size();
    visible_.push_back(std::move(query));
}

void WithScope::begin_definition(KnownWithQuery query) {
    query.position = visible_.size();
    defining_.push_back(std::move(query));
}

KnownWithQuery WithScope::end_definition() {
    DLOG_ASSERT(!defining_.empty());
    KnownWithQuery query = std::move(defining_.back());
    defining_.pop_back();
    return query;
}

bool WithScope::note_use(const FromItem& item) {
    bool is_outer = false;
    for (KnownWithQuery& query : defining_)
        for (const NameScope* scope = query.outer; scope != nullptr; scope = scope->outer) {
            if (!std::ranges::contains(scope->tables.items(), &item)) continue;
            query.outer_tables.insert(item.name);
            is_outer = true;
        }
    return is_outer;
}

void WithScope::note_relation(const std::string& name, const KnownWithQuery* found) {
    for (KnownWithQuery& query : defining_) {
        if (found != nullptr && found->position >= query.position) continue;
        query.relations.insert(name);
        if (found == nullptr) continue;
        // A copy of it includes that definition.
        query.outer_tables.insert(found->outer_tables.begin(), found->outer_tables.end());
        if (!found->outer_tables.empty())
            query.relations.insert(found->relations.begin(), found->relations.end());
    }
}

bool WithScope::keeps_meaning(const KnownWithQuery& query, const NameScope* outer) const {
    for (; outer != nullptr && outer != query.outer; outer = outer->outer)
        for (const FromItem* const item : outer->tables.items())
            if (query.outer_tables.contains(item->name)) return false;
    return std::ranges::none_of(
        visible_ | std::views::drop(query.position),
        [&](const auto& later) { return query.relations.contains(later.name); });
}

std::size_t WithScope::copy_for(const KnownWithQuery& query, duckdb::BaseTableRef& table,
                                duckdb::QueryNode& reader, const NameScope* outer) {
    const NameScope* level = outer;
    while (level != nullptr && level != query.outer && level->is_hidden) level = level->outer;
    if (query.outer_tables.empty() || level == query.outer) return 0;
    SelectTree copy = select_of("SELECT * FROM t");
    copy->from_table->Cast<duckdb::BaseTableRef>().table_name = query.name;
    std::size_t size = 0;
    for (const KnownWithQuery& part : visible_ | std::views::take(query.position + 1)) {
        if (&part != &query && (part.outer_tables.empty() || !query.relations.contains(part.name)))
            continue;
        if (!keeps_meaning(part, outer) || copy->cte_map.map.contains(part.name)) return 0;
        copy->cte_map.map.insert(part.name, part.definition->Copy());
        size += 1 + part.copy_count;
    }
    auto definition = duckdb::make_uniq<duckdb::CommonTableExpressionInfo>();
    definition->query = statement_of(std::move(copy));
    if (table.alias.empty()) table.alias = table.table_name;
    table.table_name = std::string(kCopiedCtePrefix) + std::to_string(copy_count_ += size);
    reader.cte_map.map.insert(table.table_name, std::move(definition));
    for (KnownWithQuery& around : defining_) around.copy_count += size;
    return copy_count_;
}

}  // namespace dlog::duck
