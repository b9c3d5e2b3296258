#include "streaming/live_subqueries.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/star_expression.hpp>
#include <duckdb/parser/tableref/joinref.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>

#include "base/ascii.h"
#include "duck/errors.h"
#include "duck/statement_walk.h"
#include "session/view_binding.h"
#include "streaming/live_contents.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::SelectNode;
using duckdb::TableReferenceType;
using SelectStatementTree = duckdb::unique_ptr<duckdb::SelectStatement>;

/// Limits the growth of a query, because each level of views can double its size.
constexpr std::size_t kSubqueriesMax = 32;

void hide_from_stars(SelectNode& select, const std::string& alias, const std::string& column) {
    for (const ExpressionTree& output : select.select_list) {
        if (!is_star(*output)) continue;
        auto& star = output->Cast<duckdb::StarExpression>();
        if (star.relation_name.empty() || equal_ignoring_case(star.relation_name, alias))
            star.exclude_list.insert(duckdb::QualifiedColumnName(column));
    }
}

class SubqueryInliner {
  public:
    explicit SubqueryInliner(LiveSession& session) : session_(session) {}

    InlinedQuery run(const std::string& text) {
        SelectStatementTree statement = read({.name = "", .view = text});
        if (!is_possible_ || !name_subqueries(*statement) ||
            statement->node->type != duckdb::QueryNodeType::SELECT_NODE)
            return {};
        (void)export_columns(statement->node->Cast<SelectNode>(), false);
        if (!is_possible_) return {};
        result_.query = std::move(statement->node);
        return std::move(result_);
    }

  private:
    SelectStatementTree read(const contract::Topic& view) {
        SelectStatementTree statement = translated_query(session_.context(), view);
        StatementWalk with;
        with.at_select = [this](SelectNode& select) { inline_with(select); };
        with.visit(*statement);
        StatementWalk views;
        views.at_table = [&](TableTree& table) {
            if (table->type != TableReferenceType::BASE_TABLE || !is_possible_) return;
            const auto& named = table->Cast<duckdb::BaseTableRef>();
            if (views.is_cte_reference(named) || named.at_clause ||
                !(named.schema_name.empty() || named.schema_name == "public"))
                return;
            const auto topic = value_or_raise(session_.pinned().find(named.table_name));
            if (topic == nullptr || topic->view.empty() || !count_subquery()) return;
            result_.views += '\n' + topic->view;
            replace(table, std::move(read(*with_present_names(topic, topics_of(session_)))->node),
                    {});
        };
        views.visit(*statement);
        return statement;
    }

    /// The last query goes first, because it can refer to the earlier ones but they not to it.
    void inline_with(SelectNode& select) {
        if (select.cte_map.map.empty()) return;
        const duckdb::CommonTableExpressionMap with = select.cte_map.Copy();
        select.cte_map.map.clear();
        const auto body = statement_of(select.Copy());
        for (const auto& entry : with.map | std::views::reverse) {
            const duckdb::CommonTableExpressionInfo& defined = *entry.second;
            is_possible_ &= defined.query->node->type != duckdb::QueryNodeType::RECURSIVE_CTE_NODE;
            StatementWalk walk;
            walk.at_table = [&](TableTree& table) {
                if (table->type != TableReferenceType::BASE_TABLE) return;
                const auto& named = table->Cast<duckdb::BaseTableRef>();
                if (named.schema_name.empty() && !walk.is_cte_reference(named) &&
                    equal_ignoring_case(named.table_name, entry.first) && count_subquery())
                    replace(table, defined.query->node->Copy(), defined.aliases);
            };
            walk.visit(*body);
        }
        auto& inlined = body->node->Cast<SelectNode>();
        select.modifiers = std::move(inlined.modifiers);
        select.select_list = std::move(inlined.select_list);
        select.from_table = std::move(inlined.from_table);
        select.where_clause = std::move(inlined.where_clause);
        select.groups = std::move(inlined.groups);
        select.having = std::move(inlined.having);
        select.qualify = std::move(inlined.qualify);
    }

    bool count_subquery() { return is_possible_ &= ++inlined_count_ <= kSubqueriesMax; }

    static void replace(TableTree& table, QueryTree query, duckdb::vector<std::string> columns) {
        const auto& renamed = table->column_name_alias;
        columns.resize(std::max(columns.size(), renamed.size()));
        std::ranges::copy(renamed, columns.begin());
        TableTree subquery = as_table(std::move(query), alias_of_item(*table), std::move(columns));
        subquery->sample = std::move(table->sample);
        table = std::move(subquery);
    }

    /// Gives each subquery an alias. Returns false if the query could see an exported column, as
    /// through a whole row, a position or COLUMNS.
    bool name_subqueries(duckdb::SelectStatement& statement) {
        duckdb::case_insensitive_set_t aliases;
        std::size_t count = 0;
        std::int64_t other_stars = 0;
        bool is_safe = true;
        StatementWalk tables;
        tables.at_table = [&](const TableTree& table) {
            is_safe &= !alias_of_item(*table).contains('$');
            if (table->type == TableReferenceType::JOIN)
                is_safe &= table->Cast<duckdb::JoinRef>().ref_type != duckdb::JoinRefType::NATURAL;
            if (table->type != TableReferenceType::SUBQUERY) return;
            ++count;
            if (table->alias.empty()) table->alias = "subquery$" + std::to_string(count);
            aliases.insert(table->alias);
        };
        tables.visit(statement);
        StatementWalk parts;
        parts.at_select = [&](const SelectNode& select) {
            for (const ExpressionTree& output : select.select_list) {
                if (is_star(*output) && duckdb::StarExpression::IsStar(*output)) --other_stars;
                is_safe &= !output->GetAlias().starts_with('$');
            }
        };
        parts.at_expression = [&](const ExpressionTree& part) {
            other_stars += is_star(*part) ? 1 : 0;
            is_safe &= part->GetExpressionClass() != ExpressionClass::POSITIONAL_REFERENCE;
            if (part->GetExpressionClass() != ExpressionClass::COLUMN_REF) return;
            const auto& names = part->Cast<duckdb::ColumnRefExpression>().column_names;
            if (names.size() == 1 && aliases.contains(names[0])) row_names_.insert(names[0]);
        };
        parts.visit(statement);
        result_.has_subqueries = count > 0;
        return is_safe && other_stars == 0 && count <= kSubqueriesMax;
    }

    /// Whether a name that equals the subquery's alias means its row, and not one of its columns.
    bool is_read_as_row(duckdb::TableRef& subquery) {
        return row_names_.contains(subquery.alias) &&
               !binds_in(session_, *column_named(subquery.alias, subquery.alias), subquery.Copy());
    }

    /// Returns the names of the columns that the SELECT now exports, none unless it is plain.
    std::vector<std::string> export_columns(SelectNode& select, bool may_be_plain) {
        std::vector<std::pair<std::string, std::string>> columns;
        for_from_items(*select.from_table, [&](duckdb::TableRef& item) {
            std::vector<std::string> names;
            if (item.type == TableReferenceType::BASE_TABLE) {
                const std::string& table = item.Cast<duckdb::BaseTableRef>().table_name;
                const auto topic = value_or_raise(session_.pinned().find(table));
                names = {"_partition", "_offset", "_timestamp",
                         topic ? topic->key_column() : "_key"};
            }
            if (SelectNode* const inner = select_in(item)) {
                is_possible_ &= !is_read_as_row(item);
                names = export_columns(*inner, true);
                for (const std::string& name : names) hide_from_stars(select, item.alias, name);
            }
            may_be_plain &= !names.empty();
            for (std::string& name : names) columns.emplace_back(alias_of_item(item), name);
        });
        if (!may_be_plain || !is_plain_select(session_, select)) return {};
        std::vector<std::string> exported;
        for (const auto& [alias, column] : columns) {
            exported.push_back(exported_name(alias, column));
            select.select_list.emplace_back(column_named(alias, column))->SetAlias(exported.back());
        }
        return exported;
    }

    LiveSession& session_;
    InlinedQuery result_;
    bool is_possible_ = true;
    std::size_t inlined_count_ = 0;
    /// The aliases of subqueries that also occur as unqualified column names.
    duckdb::case_insensitive_set_t row_names_;
};

}  // namespace

FindTopic topics_of(LiveSession& session) {
    // A schema must not become an input of the plan.
    return [&session](const std::string& name) {
        return value_or_raise(name.ends_with('.') ? session.log().find(name)
                                                  : session.pinned().find(name));
    };
}

InlinedQuery inline_subqueries(LiveSession& session, const std::string& text) {
    return SubqueryInliner(session).run(text);
}

std::optional<Window> expand_windows_in(LiveSession& session, QueryTree& query) {
    const auto statement = statement_of(std::move(query));
    std::optional<Window> window = expand_windows(session.context(), *statement);
    query = std::move(statement->node);
    return window;
}

SelectNode* select_in(const duckdb::TableRef& item) {
    if (item.type != TableReferenceType::SUBQUERY) return nullptr;
    duckdb::QueryNode& query = *item.Cast<duckdb::SubqueryRef>().subquery->node;
    return query.type == duckdb::QueryNodeType::SELECT_NODE ? &query.Cast<SelectNode>() : nullptr;
}

bool is_plain_subquery(const duckdb::TableRef& item) {
    const SelectNode* const select = select_in(item);
    return select != nullptr && select->select_list.back()->GetAlias().starts_with('$');
}

std::string exported_name(const std::string& alias, const std::string& column) {
    return '$' + alias + '$' + column;
}

void pass_hidden_column(SelectNode& select, const std::string& alias, const std::string& column,
                        const std::string& as) {
    hide_from_stars(select, alias, column);
    select.select_list.emplace_back(column_named(alias, column))->SetAlias(as);
}

void for_from_items(duckdb::TableRef& from, const std::function<void(duckdb::TableRef&)>& visit) {
    if (from.type != TableReferenceType::JOIN) return visit(from);
    for_from_items(*from.Cast<duckdb::JoinRef>().left, visit);
    for_from_items(*from.Cast<duckdb::JoinRef>().right, visit);
}

const std::string& alias_of_item(const duckdb::TableRef& item) {
    const bool has_name = item.alias.empty() && item.type == TableReferenceType::BASE_TABLE;
    return has_name ? item.Cast<duckdb::BaseTableRef>().table_name : item.alias;
}

}  // namespace dlog::duck
