#include "translate/scopes/from_list.h"

#include <algorithm>
#include <utility>

#include <duckdb/parser/expression/operator_expression.hpp>
#include <duckdb/parser/expression/star_expression.hpp>
#include <duckdb/planner/bind_context.hpp>

#include "base/ascii.h"
#include "base/assert.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

using ColumnKind = FromColumn::Kind;

/// Gives the item an alias and column aliases, if DuckDB would otherwise choose its own.
const std::string& pinned_name(FromItem& item) {
    if (item.ref == nullptr) return item.name;
    if (item.ref->alias.empty() && item.ref->type != duckdb::TableReferenceType::BASE_TABLE)
        item.ref->alias = item.name;
    if (std::exchange(item.is_derived, false)) item.ref->column_name_alias = item.engine_names;
    return item.name;
}

/// Whether a name with the qualifier `item`, or with none if it is null, can refer to the column.
bool is_visible_through(const FromColumn& column, const FromItem* item) {
    if (column.sources.empty()) return false;
    return item == nullptr ? column.kind != ColumnKind::kQualified
                           : column.kind != ColumnKind::kMerged && &column.item() == item;
}

}  // namespace

ExpressionTree qualified_reference(const FromColumn& column) {
    ExpressionTrees sources;
    for (const FromColumn::Source& source : column.sources)
        sources.push_back(column_named(pinned_name(*source.item), source.engine_name));
    if (sources.size() == 1) return std::move(sources[0]);
    return duckdb::make_uniq<duckdb::OperatorExpression>(duckdb::ExpressionType::OPERATOR_COALESCE,
                                                         std::move(sources));
}

FromList::FromList(FromItem& item, const std::vector<std::string>& names)
    : items_{&item}, is_open_(item.is_open) {
    duckdb::case_insensitive_map_t<std::size_t> counts;
    for (const std::string& name : names) {
        // As in DuckDB's `BindContext::AliasColumnNames`, but in linear time.
        std::string unique = name;
        while (counts[unique] > 0) unique = name + '_' + std::to_string(counts[name]++);
        counts[unique] = 1;
        item.engine_names.push_back(unique);
        add({name, {{&item, std::move(unique)}}});
    }
    if (item.is_open) add({"", {{&item, ""}}});
}

void FromList::add(FromColumn column) {
    places_[column.name].push_back(columns_.size());
    columns_.push_back(std::move(column));
}

void FromList::add_column(FromItem& item, const std::string& name, ColumnKind kind) {
    if (find(name, &item).empty()) add({name, {{&item, name}}, kind});
}

void FromList::append(FromList other) {
    items_.append_range(other.items_);
    for (FromColumn& column : other.columns_) add(std::move(column));
    is_open_ |= other.is_open_;
    has_merged_columns_ |= other.has_merged_columns_;
    is_order_known_ &= other.is_order_known_;
}

FromColumn* FromList::take_for_using(const Identifier& column) {
    Columns found = find(column.name);
    if (found.size() > 1) std::erase_if(found, [&](auto* one) { return one->name != column.name; });
    if (found.empty() && std::ranges::count_if(items_, &FromItem::is_open) == 1) {
        add_column(**std::ranges::find_if(items_, &FromItem::is_open), column.name,
                   ColumnKind::kPlain);
        found = find(column.name);
    }
    return found.size() == 1 ? &columns_[static_cast<std::size_t>(found[0] - columns_.data())]
                             : nullptr;
}

void FromList::merge(FromList right, const std::vector<Identifier>& names, duckdb::JoinType type) {
    FromList merged;
    for (const Identifier& name : names) {
        FromColumn* const first = take_for_using(name);
        FromColumn* const second = right.take_for_using(name);
        if (first == nullptr || second == nullptr) {
            merged.lose_order();
            continue;
        }
        FromColumn column = type == duckdb::JoinType::RIGHT ? *second : *first;
        if (type == duckdb::JoinType::OUTER) column.sources.append_range(second->sources);
        column.kind = ColumnKind::kMerged;
        merged.add(std::move(column));
        for (FromColumn* const side : {first, second}) {
            // The outer USING hides the merged column of an inner one.
            if (side->kind == ColumnKind::kMerged) side->sources.clear();
            side->kind = ColumnKind::kQualified;
        }
    }
    merged.has_merged_columns_ = true;
    merged.append(std::move(*this));
    merged.append(std::move(right));
    *this = std::move(merged);
}

void FromList::lose_order() {
    is_open_ = has_merged_columns_ = true;
    is_order_known_ = false;
}

std::vector<Identifier> FromList::common_names(const FromList& right) const {
    DLOG_ASSERT(!is_open_ && !right.is_open_);
    std::vector<Identifier> names;
    for (const FromColumn* const column : star()) {
        const auto is_same = [&](const FromColumn* other) {
            return other->kind != ColumnKind::kSystem && other->name == column->name;
        };
        if (std::ranges::any_of(right.find(column->name), is_same))
            names.push_back({column->name, true});
    }
    return names;
}

FromList::Columns FromList::find(const std::string& name, const FromItem* item) const {
    Columns found;
    const auto places = places_.find(name);
    if (places == places_.end()) return found;
    for (const std::size_t place : places->second)
        if (is_visible_through(columns_[place], item)) found.push_back(&columns_[place]);
    return found;
}

std::vector<FromItem*> FromList::find_items(const std::string& name) const {
    std::vector<FromItem*> found;
    for (FromItem* const item : items_)
        if (equal_ignoring_case(item->name, name)) found.push_back(item);
    return found;
}

FromList::Columns FromList::star(const FromItem* item) const {
    Columns found;
    for (const FromColumn& column : columns_)
        if (!column.name.empty() && column.kind != ColumnKind::kSystem &&
            is_visible_through(column, item))
            found.push_back(&column);
    return found;
}

ExpressionTrees FromList::expand_star() const {
    if (!is_order_known_)
        reject("cannot order the columns of * over this join",
               "List the columns, or join with ON.");
    ExpressionTrees outputs;
    for (const FromColumn& column : columns_) {
        if (column.kind == ColumnKind::kQualified || column.kind == ColumnKind::kSystem) continue;
        if (column.name.empty()) {
            auto rest = duckdb::make_uniq<duckdb::StarExpression>(pinned_name(column.item()));
            for (const FromColumn* const own : star(&column.item()))
                if (own->kind == ColumnKind::kQualified)
                    rest->exclude_list.emplace(own->sources[0].engine_name);
            outputs.push_back(std::move(rest));
        } else if (column.kind == ColumnKind::kMerged || !column.item().is_open) {
            outputs.push_back(qualified_reference(column));
            if (outputs.back()->GetName() != column.name) outputs.back()->SetAlias(column.name);
        }
    }
    return outputs;
}

}  // namespace dlog::duck
