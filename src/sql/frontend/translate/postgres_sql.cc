#include "translate/postgres_sql.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include <duckdb/function/scalar_macro_function.hpp>
#include <duckdb/function/table_macro_function.hpp>
#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_data/create_macro_info.hpp>
#include <duckdb/parser/parsed_data/create_view_info.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/query_node/list.hpp>
#include <duckdb/parser/statement/list.hpp>
#include <duckdb/parser/tableref/list.hpp>

#include "base/ascii.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "duck/types/decimals.h"
#include "duck/types/literals.h"
#include "pgcatalog/facts.h"
#include "statements/parser/placeholders.h"
#include "translate/chain_limit.h"
#include "translate/clauses.h"
#include "translate/column_names.h"
#include "translate/expansion_limit.h"
#include "translate/hidden_columns.h"
#include "translate/operand_types.h"
#include "translate/parsing.h"
#include "translate/postgres_calls.h"
#include "translate/recursion_rules.h"
#include "translate/row_constructors.h"
#include "translate/set_functions.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::QueryNodeType;
using duckdb::StatementType;
using duckdb::TableReferenceType;

/// Translates all expressions of a statement, innermost first.
class Translator {
  public:
    explicit Translator(std::string_view text) : text_(text) {}

    void visit(duckdb::SQLStatement& statement) {
        switch (statement.type) {
            case StatementType::SELECT_STATEMENT:
                return visit(*statement.Cast<duckdb::SelectStatement>().node);
            case StatementType::INSERT_STATEMENT:
                return visit_insert(statement.Cast<duckdb::InsertStatement>());
            case StatementType::UPDATE_STATEMENT: {
                auto& update = statement.Cast<duckdb::UpdateStatement>();
                visit(update.cte_map);
                visit(update.from_table);
                visit(update.set_info.get());
                return visit_outputs(update.returning_list);
            }
            case StatementType::DELETE_STATEMENT: {
                auto& remove = statement.Cast<duckdb::DeleteStatement>();
                visit(remove.cte_map);
                for (auto& table : remove.using_clauses) visit(table);
                visit(remove.condition, Place::kFilter);
                return visit_outputs(remove.returning_list);
            }
            case StatementType::MERGE_INTO_STATEMENT:
                return visit_merge(statement.Cast<duckdb::MergeIntoStatement>());
            case StatementType::CREATE_STATEMENT:
                return visit_created(*statement.Cast<duckdb::CreateStatement>().info);
            case StatementType::EXPLAIN_STATEMENT:
                return visit(*statement.Cast<duckdb::ExplainStatement>().stmt);
            case StatementType::PREPARE_STATEMENT:
                return visit(*statement.Cast<duckdb::PrepareStatement>().statement);
            case StatementType::EXECUTE_STATEMENT:
                for (auto& [name, value] : statement.Cast<duckdb::ExecuteStatement>().named_values)
                    visit(value);
                return;
            case StatementType::SET_STATEMENT:
                if (statement.Cast<duckdb::SetStatement>().set_type == duckdb::SetType::SET)
                    visit(statement.Cast<duckdb::SetVariableStatement>().value);
                return;
            default:
                return;
        }
    }

    void visit(ParsedPtr& expression, Place place = Place::kElsewhere) {
        if (!expression) return;
        if (expression->GetExpressionClass() == ExpressionClass::CONSTANT) {
            auto& literal = expression->Cast<duckdb::ConstantExpression>();
            make_literal_exact(literal.value);
            return translate_bit_string(literal, text_);
        }
        if (expression->GetExpressionClass() == ExpressionClass::COLUMN_REF)
            return name_value(expression->Cast<duckdb::ColumnRefExpression>());
        const std::size_t beside = std::exchange(growth_, 1);
        ++depth_;
        if (expression->GetExpressionClass() == ExpressionClass::SUBQUERY)
            visit_subquery(expression->Cast<duckdb::SubqueryExpression>());
        if (expression->GetExpressionClass() == ExpressionClass::WINDOW)
            translate_frame(expression->Cast<duckdb::WindowExpression>());
        const Place inner = child_context(*expression, place);
        const ParsedPtr* const filter =
            expression->GetExpressionClass() == ExpressionClass::FUNCTION
                ? &expression->Cast<duckdb::FunctionExpression>().filter
                : nullptr;
        duckdb::ParsedExpressionIterator::EnumerateChildren(*expression, [&](ParsedPtr& child) {
            visit(child, &child == filter ? Place::kElsewhere : inner);
        });
        const std::string alias = expression->GetAlias();
        std::size_t growth = translate_row_comparison(expression, place == Place::kFilter);
        if (growth == 0) growth = translate_hypothetical_set(expression);
        if (growth == 0)
            growth = unnest_set_function(expression, place, text_)
                         ? 1
                         : translate_expression(expression, text_);
        if (growth > 0) ++change_count_;
        if (growth > 0 && !alias.empty()) expression->SetAlias(alias);
        growth_ = std::max(beside, growth_ * std::max<std::size_t>(growth, 1));
        expect_growth(growth_);
        if (--depth_ == 0) expansion_.add(*expression);
    }

  private:
    /// The column aliases of a derived table, as in `(SELECT ...) AS t(a, b)`.
    using ColumnAliases = duckdb::vector<std::string>;

    void visit(ParsedArguments& expressions, Place place = Place::kElsewhere) {
        for (ParsedPtr& expression : expressions) visit(expression, place);
    }

    void visit_subquery(duckdb::SubqueryExpression& subquery) {
        split_array_literal(subquery);
        duckdb::QueryNode& query = *subquery.subquery->node;
        if (subquery.subquery_type == duckdb::SubqueryType::EXISTS) fill_select_list(query, true);
        visit_correlated(query);
    }

    /// A star that the text lacks is the placeholder of an empty select list.
    void fill_select_list(duckdb::QueryNode& query, bool is_whole) const {
        if (query.type == QueryNodeType::SET_OPERATION_NODE)
            return fill_select_list(*query.Cast<duckdb::SetOperationNode>().children.at(0), false);
        ParsedPtr& output = query.Cast<duckdb::SelectNode>().select_list.at(0);
        const duckdb::optional_idx at = output->GetQueryLocation();
        if (output->GetExpressionClass() != ExpressionClass::STAR || !at.IsValid() ||
            at.GetIndex() >= text_.size() || !is_space(text_[at.GetIndex()]))
            return;
        if (!is_whole) reject("an operand of a set operation must have a select list");
        output = expression_of("1");
    }

    /// A result column keeps the name of the function as the user wrote it. `aliases` is set for a
    /// derived table, whose outputs all need PostgreSQL's names: a reference to the `a` of
    /// `(SELECT a::INT ...)` would otherwise bind to a column of an outer query.
    void visit_outputs(ParsedArguments& outputs, ColumnAliases* aliases = nullptr) {
        const auto is_named = [](const ParsedPtr& output) {
            return output->HasAlias() ||
                   output->GetExpressionClass() == ExpressionClass::COLUMN_REF;
        };
        duckdb::case_insensitive_set_t taken;
        for (const ParsedPtr& output : outputs)
            if (aliases != nullptr && is_named(output)) taken.insert(output->GetName());
        bool has_position = true;
        for (ParsedPtr& output : outputs) {
            const std::string name = is_named(output) ? "" : column_name(*output);
            const std::size_t before = change_count_;
            visit(output, Place::kOutput);
            has_position = has_position && aliases != nullptr && !may_expand(*output);
            const bool is_changed = change_count_ > before;
            if (name.empty() || name == "regexp_full_match") continue;
            if (!is_changed && (aliases == nullptr || taken.contains(name))) continue;
            call_keyword(output, name);
            // Unlike a positional alias, an output's alias hides an outer column from its query.
            const bool may_hide =
                is_changed ? may_hide_outer_column(*output, name) : may_be_correlated_;
            if (may_hide && has_position)
                name_last({outputs.data(), &output + 1}, name, *aliases);
            else if (!may_hide || aliases != nullptr)
                output->SetAlias(name);
        }
    }

    /// In ORDER BY and DISTINCT ON, the name of an output hides an input column (PostgreSQL 15
    /// §7.5), as in `SELECT a::INT ... ORDER BY a`. DuckDB knows only explicit aliases.
    void name_sorted_outputs(duckdb::SelectNode& select) {
        duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(select, [&](ParsedPtr& key) {
            if (key->GetExpressionClass() != ExpressionClass::COLUMN_REF) return;
            const auto& names = key->Cast<duckdb::ColumnRefExpression>().column_names;
            if (names.size() != 1) return;
            const auto has_name = [&](const ParsedPtr& output) {
                return duckdb::StringUtil::CIEquals(column_name(*output), names[0]);
            };
            if (std::ranges::count_if(select.select_list, has_name) != 1) return;
            const auto output = std::ranges::find_if(select.select_list, has_name);
            if ((*output)->HasAlias() ||
                (*output)->GetExpressionClass() == ExpressionClass::COLUMN_REF)
                return;
            ++change_count_;
            const auto is_open = [](const ParsedPtr& one) { return may_expand(*one); };
            if (std::any_of(select.select_list.begin(), output, is_open))
                return (*output)->SetAlias(column_name(**output));
            key = duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value::INTEGER(
                static_cast<std::int32_t>(output - select.select_list.begin() + 1)));
        });
    }

    /// Returns whether an output may expand to several columns.
    static bool may_expand(const duckdb::ParsedExpression& output) {
        return has_part(output, [](const duckdb::ParsedExpression& part) {
            return part.GetExpressionClass() == ExpressionClass::STAR ||
                   (part.GetExpressionClass() == ExpressionClass::FUNCTION &&
                    part.Cast<duckdb::FunctionExpression>().function_name == "unnest");
        });
    }

    /// Names the last of these outputs through the positional `aliases`. Each must be one column.
    void name_last(std::span<const ParsedPtr> outputs, const std::string& name,
                   ColumnAliases& aliases) const {
        for (std::size_t i = aliases.size(); i < outputs.size(); ++i) {
            const duckdb::optional_idx at = outputs[i]->GetQueryLocation();
            std::string own = i + 1 == outputs.size() ? name : outputs[i]->GetName();
            if (outputs[i]->GetExpressionClass() == ExpressionClass::COLUMN_REF &&
                !outputs[i]->HasAlias() && at.IsValid() && at.GetIndex() < text_.size())
                own = written_column(text_.substr(at.GetIndex()), own);
            aliases.push_back(std::move(own));
        }
    }

    /// Returns `name` in lower case, unless the column reference at the start of `text` quotes it.
    static std::string written_column(std::string_view text, const std::string& name) {
        SqlReader reader(text);
        bool is_quoted = false;
        do {
            is_quoted = reader.peek().kind != SqlToken::Kind::kWord;
            reader.skip();
        } while (reader.take_sign('.'));
        return is_quoted ? name : lower_ascii(name);
    }

    /// DuckDB rejects `(SELECT a::TEXT AS a)` if `a` is a column of an outer query.
    bool may_hide_outer_column(const duckdb::ParsedExpression& output,
                               const std::string& alias) const {
        const duckdb::ColumnRefExpression column(alias);
        return may_be_correlated_ &&
               has_part(output, [&](const auto& part) { return part.Equals(column); });
    }

    template <class Part>
    void visit_correlated(Part& part) {
        const bool was_correlated = std::exchange(may_be_correlated_, true);
        visit(part);
        may_be_correlated_ = was_correlated;
    }

    /// DuckDB names the columns of VALUES `col0`, `col1` and so on.
    static void name_values(const duckdb::SelectNode& select, ColumnAliases& aliases) {
        if (!select.from_table || select.from_table->type != TableReferenceType::EXPRESSION_LIST)
            return;
        const auto& rows = select.from_table->Cast<duckdb::ExpressionListRef>().values;
        while (aliases.size() < rows.at(0).size())
            aliases.push_back("column" + std::to_string(aliases.size() + 1));
    }

    /// DuckDB parses CURRENT_DATE as a column, which an alias of that name would hide. Without an
    /// `alias`, all such keywords are replaced by calls.
    void call_keyword(ParsedPtr& output, const std::string& alias = {}) const {
        static const duckdb::case_insensitive_map_t<const char*> functions = {
            {"current_catalog", "current_catalog"},
            {"current_date", "current_date"},
            {"current_role", "current_role"},
            {"current_schema", "current_schema"},
            {"current_time", "get_current_time"},
            {"current_timestamp", "get_current_timestamp"},
            {"current_user", "current_user"},
            {"localtime", "current_localtime"},
            {"localtimestamp", "current_localtimestamp"},
            {"session_user", "session_user"},
            {"user", "user"}};
        if (!alias.empty() && !functions.contains(alias)) return;
        replace_parts(output, [&](const duckdb::ParsedExpression& part) -> ParsedPtr {
            if (part.GetExpressionClass() != ExpressionClass::COLUMN_REF) return nullptr;
            const auto& names = part.Cast<duckdb::ColumnRefExpression>().column_names;
            const duckdb::optional_idx at = part.GetQueryLocation();
            const bool is_quoted =
                at.IsValid() && at.GetIndex() < text_.size() && text_[at.GetIndex()] == '"';
            const auto function = functions.find(names[0]);
            if (is_quoted || names.size() != 1 || function == functions.end() ||
                (!alias.empty() && !duckdb::StringUtil::CIEquals(names[0], alias)))
                return nullptr;
            return call_of(function->second);
        });
    }

    /// After `FROM jsonb_array_elements(x) AS e`, a reference to `e` means `e.value`.
    void name_value(duckdb::ColumnRefExpression& column) const {
        const auto is_it = [&](const std::string& table) {
            return duckdb::StringUtil::CIEquals(table, column.column_names[0]);
        };
        if (column.IsQualified() || std::ranges::none_of(value_tables_, is_it)) return;
        if (!column.HasAlias()) column.SetAlias(column.column_names[0]);
        column.column_names.emplace_back("value");
    }

    void visit(duckdb::CommonTableExpressionMap& tables) {
        for (const auto& [name, table] : tables.map) {
            if (!table->query) continue;
            check_recursion(*table->query);
            visit(*table->query->node, &table->aliases);
            chains_.add_cte(name, *table->query->node);
        }
    }

    void visit(duckdb::QueryNode& query, ColumnAliases* aliases = nullptr) {
        const std::size_t outer_count = value_tables_.size();
        visit(query.cte_map);
        if (query.type == QueryNodeType::SELECT_NODE) {
            auto& select = query.Cast<duckdb::SelectNode>();
            visit(select.from_table);
            name_sorted_outputs(select);
            visit_outputs(select.select_list, aliases);
            visit(select.groups.group_expressions);
            for (ParsedPtr* const condition :
                 {&select.where_clause, &select.having, &select.qualify})
                visit(*condition, Place::kFilter);
            chains_.add_select(select);
            if (aliases != nullptr) name_values(select, *aliases);
        } else if (query.type == QueryNodeType::SET_OPERATION_NODE) {
            auto& operation = query.Cast<duckdb::SetOperationNode>();
            // BY NAME matches the names of all operands, so the first must not get other ones.
            if (operation.setop_type == duckdb::SetOperationType::UNION_BY_NAME) aliases = nullptr;
            for (const auto& part : operation.children)
                visit(*part, std::exchange(aliases, nullptr));
        } else if (query.type == QueryNodeType::RECURSIVE_CTE_NODE) {
            auto& recursive = query.Cast<duckdb::RecursiveCTENode>();
            visit(*recursive.left, &recursive.aliases);
            visit(*recursive.right);
        }
        // A set-returning function in a key multiplies the rows, as it does in an output.
        duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(
            query, [this](ParsedPtr& key) { visit(key, Place::kOutput); });
        if (query.type == QueryNodeType::SELECT_NODE)
            check_distinct_sets(query.Cast<duckdb::SelectNode>());
        translate_ties(query);
        value_tables_.resize(outer_count);
    }

    void visit(duckdb::unique_ptr<duckdb::TableRef>& table) {
        if (!table) return;
        switch (table->type) {
            case TableReferenceType::JOIN: {
                auto& join = table->Cast<duckdb::JoinRef>();
                visit(join.left);
                // DuckDB makes the right side of every join lateral.
                visit_correlated(join.right);
                return visit(join.condition, Place::kFilter);
            }
            case TableReferenceType::SUBQUERY:
                return visit(*table->Cast<duckdb::SubqueryRef>().subquery->node,
                             &table->column_name_alias);
            case TableReferenceType::EXPRESSION_LIST:
                for (auto& row : table->Cast<duckdb::ExpressionListRef>().values)
                    visit(row, Place::kSingleValue);
                return;
            case TableReferenceType::PIVOT:
                visit(table->Cast<duckdb::PivotRef>().source);
                for (const auto& pivot : table->Cast<duckdb::PivotRef>().pivots) {
                    for (const auto& value : pivot.pivot_expressions) expansion_.add(*value);
                    for (const auto& entry : pivot.entries)
                        if (entry.expr) expansion_.add(*entry.expr);
                }
                return visit(table->Cast<duckdb::PivotRef>().aggregates);
            case TableReferenceType::SHOW_REF:
                if (const auto& query = table->Cast<duckdb::ShowRef>().query) visit(*query);
                return;
            case TableReferenceType::BASE_TABLE:
                if (const auto& at = table->Cast<duckdb::BaseTableRef>().at_clause)
                    visit(at->ExpressionMutable());
                return;
            case TableReferenceType::TABLE_FUNCTION:
                duckdb::ParsedExpressionIterator::EnumerateChildren(
                    *table->Cast<duckdb::TableFunctionRef>().function,
                    [this](ParsedPtr& argument) { visit(argument); });
                if (translate_table_function(table, text_)) value_tables_.push_back(table->alias);
                return;
            default:
                return;
        }
    }

    void visit(duckdb::UpdateSetInfo* assigned) {
        if (assigned == nullptr) return;
        split_row_assignments(*assigned);
        visit(assigned->expressions);
        visit(assigned->condition, Place::kFilter);
    }

    void visit_insert(duckdb::InsertStatement& insert) {
        if (!insert.columns.empty() && parser::inserts_into_part(text_))
            reject("INSERT cannot assign to an element or a field of a column",
                   "Insert the whole value.");
        visit(insert.cte_map);
        if (insert.select_statement) visit(*insert.select_statement->node);
        if (insert.on_conflict_info) {
            duckdb::UpdateSetInfo* const assigned = insert.on_conflict_info->set_info.get();
            if (assigned != nullptr && insert.on_conflict_info->indexed_columns.empty())
                raise(sqlstate::kSyntaxError,
                      "ON CONFLICT DO UPDATE requires inference specification or constraint name",
                      "For example, ON CONFLICT (column_name).");
            if (insert.on_conflict_info->condition)
                reject("ON CONFLICT does not support the WHERE of a partial index");
            visit(assigned);
            // DuckDB would qualify the keywords with the table's name.
            if (assigned != nullptr) {
                for (ParsedPtr& value : assigned->expressions) call_keyword(value);
                if (assigned->condition) call_keyword(assigned->condition);
            }
        }
        visit_outputs(insert.returning_list);
    }

    void visit_merge(duckdb::MergeIntoStatement& merge) {
        visit(merge.cte_map);
        visit(merge.source);
        visit(merge.join_condition);
        for (const auto& [when, actions] : merge.actions) {
            for (const auto& action : actions) {
                if (action->action_type == duckdb::MergeActionType::MERGE_INSERT &&
                    when != duckdb::MergeActionCondition::WHEN_NOT_MATCHED_BY_TARGET)
                    raise(sqlstate::kSyntaxError, "only WHEN NOT MATCHED can have INSERT");
                visit(action->condition);
                visit(action->update_info.get());
                visit(action->expressions);
            }
        }
        visit_outputs(merge.returning_list);
    }

    /// Gives the outputs of a new table or temporary view PostgreSQL's names. Where PostgreSQL
    /// would reject a duplicate name, DuckDB's remains.
    void visit_stored(duckdb::QueryNode& query) {
        duckdb::QueryNode* first = &query;
        while (first->type == QueryNodeType::SET_OPERATION_NODE)
            first = first->Cast<duckdb::SetOperationNode>().children.at(0).get();
        if (first->type != QueryNodeType::SELECT_NODE) return visit(query);
        ParsedArguments& outputs = first->Cast<duckdb::SelectNode>().select_list;
        const auto name_of = [](const ParsedPtr& output) {
            const std::string name = column_name(*output);
            return name.empty() && !may_expand(*output) ? "?column?" : name;
        };
        duckdb::case_insensitive_map_t<std::size_t> counts;
        for (const ParsedPtr& output : outputs) ++counts[name_of(output)];
        const bool has_star = counts.contains("");
        for (ParsedPtr& output : outputs) {
            const std::string name = name_of(output);
            if (output->HasAlias() || output->GetExpressionClass() == ExpressionClass::COLUMN_REF ||
                name.empty() || name == "regexp_full_match" || counts[name] > 1 ||
                (has_star && output->GetExpressionClass() == ExpressionClass::CAST))
                continue;
            call_keyword(output, name);
            output->SetAlias(name);
        }
        visit(query);
    }

    void visit_created(duckdb::CreateInfo& info) {
        using duckdb::CatalogType;
        if (info.type == CatalogType::VIEW_ENTRY)
            return visit_stored(*info.Cast<duckdb::CreateViewInfo>().query->node);
        if (info.type == CatalogType::TABLE_ENTRY) {
            if (const auto& query = info.Cast<duckdb::CreateTableInfo>().query)
                visit_stored(*query->node);
            return;
        }
        if (info.type != CatalogType::MACRO_ENTRY && info.type != CatalogType::TABLE_MACRO_ENTRY)
            return;
        for (const auto& macro : info.Cast<duckdb::CreateMacroInfo>().macros) {
            if (macro->type == duckdb::MacroType::SCALAR_MACRO)
                visit(macro->Cast<duckdb::ScalarMacroFunction>().expression);
            else
                visit(*macro->Cast<duckdb::TableMacroFunction>().query_node);
        }
    }

    std::string_view text_;
    /// The table aliases in scope that also refer to their column `value`.
    std::vector<std::string> value_tables_;
    std::size_t change_count_ = 0;
    bool may_be_correlated_ = false;
    /// The largest factor by which rewriting has enlarged an expression visited so far at this
    /// level.
    std::size_t growth_ = 1;
    /// The number of expressions around the one that is being visited.
    std::size_t depth_ = 0;
    ExpansionMeter expansion_;
    ChainMeter chains_;
};

}  // namespace

PostgresSql::PostgresSql(const std::string& text)
    : text_(normalized(text)), spelt_(parser::with_placeholders(text_)) {}

std::string PostgresSql::located_text(const duckdb::SQLStatement& statement) const {
    return with_quotes_of(statement.query, text_);
}

void PostgresSql::translate(duckdb::SQLStatement& statement) const {
    statement.query = located_text(statement);
    Translator(statement.query).visit(statement);
}

void PostgresSql::translate(ParsedPtr& expression) const {
    Translator(text_).visit(expression);
}

bool is_postgres_function(const std::string& name) {
    return find_builtin(name) != nullptr || has_sql_expansion(name) || parser::makes_records(name);
}

bool is_in_pg_proc(const std::string& name) {
    return pgcatalog::find_fact("pg_proc", "proname", name).has_value();
}

}  // namespace dlog::duck
