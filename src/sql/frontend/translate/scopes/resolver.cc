#include "translate/scopes/resolver.h"

#include <algorithm>
#include <array>
#include <deque>
#include <ranges>
#include <utility>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_data/create_view_info.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/query_node/list.hpp>
#include <duckdb/parser/statement/list.hpp>
#include <duckdb/parser/tableref/list.hpp>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/statement_walk.h"
#include "statements/names/names.h"
#include "translate/allow_list.h"
#include "translate/column_names.h"
#include "translate/hidden_columns.h"
#include "translate/scopes/scope.h"
#include "translate/scopes/stored_text.h"
#include "translate/scopes/with_queries.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::QueryNodeType;
using duckdb::StatementType;
using duckdb::TableReferenceType;

/// Limits the work for a statement such as a chain of `SELECT *, *`.
constexpr std::size_t kListedColumnsMax = 1 << 20;
/// Limits the copies of WITH queries.
constexpr std::size_t kCopiedBytesMax = 16 << 20;

bool is_bare_column(const duckdb::ParsedExpression& expression) {
    return expression.GetExpressionClass() == ExpressionClass::COLUMN_REF &&
           !expression.Cast<duckdb::ColumnRefExpression>().IsQualified();
}

/// Returns null for other expressions, and for a star with one of DuckDB's modifiers.
const duckdb::StarExpression* plain_star(const duckdb::ParsedExpression& output) {
    if (output.GetExpressionClass() != ExpressionClass::STAR) return nullptr;
    const auto& star = output.Cast<duckdb::StarExpression>();
    const bool is_plain = !star.columns && !star.expr && star.exclude_list.empty() &&
                          star.replace_list.empty() && star.rename_list.empty();
    return is_plain ? &star : nullptr;
}

/// Whether an output may be several columns.
bool is_column_list(const duckdb::ParsedExpression& output) {
    return has_part(output, [](const duckdb::ParsedExpression& part) {
        if (part.GetExpressionClass() != ExpressionClass::FUNCTION)
            return part.GetExpressionClass() == ExpressionClass::STAR;
        const auto& call = part.Cast<duckdb::FunctionExpression>();
        return call.function_name == "unnest" && call.children.size() > 1;
    });
}

bool is_aggregate_call(const duckdb::ParsedExpression& call) {
    const std::string& name = call.Cast<duckdb::FunctionExpression>().function_name;
    return name.ends_with("_agg") || name == "every" || is_listed({&kAggregates, 1}, name);
}

/// Returns null unless the expression is ROW(...).
ExpressionTrees* row_fields(duckdb::ParsedExpression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::FUNCTION) return nullptr;
    auto& call = expression.Cast<duckdb::FunctionExpression>();
    return call.function_name == "row" ? &call.children : nullptr;
}

/// Returns the columns of a table of this scope or an outer one.
ExpressionTrees row_columns(const FromItem& item, const NameScope& scope) {
    ExpressionTrees columns;
    for (const NameScope* level = &scope; level != nullptr && columns.empty(); level = level->outer)
        for (const FromColumn* const column : level->tables.star(&item))
            columns.push_back(qualified_reference(*column));
    return columns;
}

/// Returns the table's row in the form that DuckDB's binder gives a whole-row reference.
ExpressionTree whole_row(const FromItem& item, const NameScope& scope) {
    ExpressionTrees columns = row_columns(item, scope);
    for (std::size_t i = 0; i < std::min(columns.size(), item.field_names.size()); ++i)
        columns[i]->SetAlias(item.field_names[i]);
    return duckdb::make_uniq<duckdb::FunctionExpression>("struct_pack", std::move(columns));
}

bool may_select_field(const duckdb::ParsedExpression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::FUNCTION)
        return expression.GetExpressionType() == duckdb::ExpressionType::STRUCT_EXTRACT ||
               expression.GetExpressionType() == duckdb::ExpressionType::ARRAY_EXTRACT;
    const std::string& name = expression.Cast<duckdb::FunctionExpression>().function_name;
    return name.starts_with("struct_") || name == "array_extract" || name == "unnest";
}

/// Tables of different schemas may have the same name (PostgreSQL's `checkNameSpaceConflicts`).
void check_table_names(const FromList& left, const FromList& right) {
    // A table of a schema has got its own name as an alias when its name was bound.
    const auto has_own_name = [](const FromItem& item) {
        if (item.ref == nullptr || item.ref->type != TableReferenceType::BASE_TABLE) return false;
        const auto& table = item.ref->Cast<duckdb::BaseTableRef>();
        return table.alias.empty() ||
               lower_ascii(table.table_name).ends_with(lower_ascii(table.alias));
    };
    for (const FromItem* const item : right.items())
        for (const FromItem* const other : left.find_items(item->name))
            if (item->has_written_name && other->has_written_name && item->name == other->name &&
                !(has_own_name(*item) && has_own_name(*other) &&
                  (item->topic != other->topic || item->is_open)))
                raise("42712",  // duplicate_alias
                      "table name " + in_quotes(item->name, '"') + " specified more than once");
}

class ColumnResolver {
  public:
    ColumnResolver(const SourceText& source, const FindRelation& find, StoredText* stored)
        : source_(source), find_(find), stored_(stored) {}

    void resolve(duckdb::SQLStatement& statement) {
        switch (statement.type) {
            case StatementType::SELECT_STATEMENT:
                return (void)visit(*statement.Cast<duckdb::SelectStatement>().node, nullptr);
            case StatementType::INSERT_STATEMENT:
                return resolve_insert(statement.Cast<duckdb::InsertStatement>());
            case StatementType::UPDATE_STATEMENT:
                return resolve_update(statement.Cast<duckdb::UpdateStatement>());
            case StatementType::DELETE_STATEMENT:
                return resolve_delete(statement.Cast<duckdb::DeleteStatement>());
            case StatementType::MERGE_INTO_STATEMENT:
                return resolve_merge(statement.Cast<duckdb::MergeIntoStatement>());
            case StatementType::COPY_STATEMENT:
                return resolve_copy(*statement.Cast<duckdb::CopyStatement>().info);
            case StatementType::CREATE_STATEMENT:
                return resolve_created(*statement.Cast<duckdb::CreateStatement>().info);
            case StatementType::EXPLAIN_STATEMENT:
                return resolve(*statement.Cast<duckdb::ExplainStatement>().stmt);
            case StatementType::PREPARE_STATEMENT:
                return resolve(*statement.Cast<duckdb::PrepareStatement>().statement);
            default:
                return;
        }
    }

  private:
    // ---- Statements

    void resolve_created(duckdb::CreateInfo& info) {
        if (info.type == duckdb::CatalogType::VIEW_ENTRY)
            visit(*info.Cast<duckdb::CreateViewInfo>().query->node, nullptr);
        if (info.type == duckdb::CatalogType::TABLE_ENTRY)
            if (const auto& query = info.Cast<duckdb::CreateTableInfo>().query)
                visit(*query->node, nullptr);
    }

    void resolve_copy(duckdb::CopyInfo& copy) {
        if (copy.select_statement) visit(*copy.select_statement, nullptr);
        if (!copy.table.empty())
            check_assigned(named_target(copy.schema, copy.table, ""), copy.select_list);
    }

    void resolve_insert(duckdb::InsertStatement& insert) {
        visit(insert.cte_map, nullptr);
        if (insert.select_statement) visit(*insert.select_statement->node, nullptr);
        FromList tables = named_target(insert.schema, insert.table,
                                       insert.table_ref ? insert.table_ref->alias : "");
        check_assigned(tables, insert.columns);
        visit_returning(insert.returning_list, tables);
        if (!insert.on_conflict_info) return;
        check_assigned(tables, insert.on_conflict_info->indexed_columns);
        FromItem& excluded = items_.emplace_back(*tables.items()[0]);
        excluded.name = "excluded";
        FromList proposed(excluded, {});
        for (const FromColumn* const column : tables.star())
            proposed.add_column(excluded, column->name, FromColumn::Kind::kQualified);
        const FromList target = tables;
        tables.append(std::move(proposed));
        visit(insert.on_conflict_info->set_info.get(), target, {nullptr, tables});
    }

    void resolve_update(duckdb::UpdateStatement& update) {
        visit(update.cte_map, nullptr);
        const FromList target = target_of(*update.table);
        FromList tables = target;
        if (update.from_table) tables.append(visit_beside(*update.from_table, target, nullptr));
        visit(update.set_info.get(), target, {nullptr, tables});
        visit_returning(update.returning_list, tables);
    }

    void resolve_delete(duckdb::DeleteStatement& remove) {
        visit(remove.cte_map, nullptr);
        FromList tables = target_of(*remove.table);
        for (const TableTree& table : remove.using_clauses)
            tables.append(visit_beside(*table, tables, nullptr));
        visit(remove.condition, {nullptr, tables});
        visit_returning(remove.returning_list, tables);
    }

    void resolve_merge(duckdb::MergeIntoStatement& merge) {
        visit(merge.cte_map, nullptr);
        const FromList target = target_of(*merge.target);
        FromList tables = target;
        tables.append(visit(*merge.source, nullptr));
        const NameScope scope{nullptr, tables};
        visit(merge.join_condition, scope);
        for (const auto& [when, actions] : merge.actions)
            for (const auto& action : actions) {
                visit(action->condition, scope);
                visit(action->update_info.get(), target, scope);
                check_assigned(target, action->insert_columns);
                for (ExpressionTree& value : action->expressions) visit(value, scope);
            }
        visit_returning(merge.returning_list, tables);
    }

    FromList target_of(duckdb::TableRef& table) {
        return table.type == TableReferenceType::BASE_TABLE
                   ? visit_relation(table.Cast<duckdb::BaseTableRef>())
                   : item_for(table, "", {.is_open = true});
    }

    /// For a statement that names its table without a `TableRef`.
    FromList named_target(const std::string& schema, std::string& table, const std::string& alias) {
        duckdb::BaseTableRef ref;
        ref.schema_name = schema;
        ref.table_name = table;
        ref.alias = alias;
        FromList tables = visit_relation(ref);
        tables.items()[0]->ref = nullptr;
        table = ref.table_name;
        return tables;
    }

    void check_assigned(const FromList& target, const duckdb::vector<std::string>& columns) const {
        for (const std::string& column : columns) {
            const Identifier written = source_.identifier(column);
            if (written.is_quoted) (void)match_column({nullptr, target}, {&written, 1}, {});
        }
    }

    void visit(duckdb::UpdateSetInfo* assigned, const FromList& target, const NameScope& scope) {
        if (assigned == nullptr) return;
        check_assigned(target, assigned->columns);
        for (ExpressionTree& value : assigned->expressions) visit(value, scope);
        visit(assigned->condition, scope);
    }

    void visit_returning(ExpressionTrees& outputs, const FromList& tables) {
        for (ExpressionTree& output : outputs) visit_output(output, {nullptr, tables});
    }

    // ---- Queries

    void visit(duckdb::CommonTableExpressionMap& with, const NameScope* outer) {
        for (const auto& [written, table] : with.map) {
            ctes_.begin_definition({.name = source_.with_query_name(written).name,
                                    .definition = table.get(),
                                    .outer = outer});
            QueryOutputs outputs{.is_open = true};
            fold(table->aliases);
            if (table->query) outputs = visit(*table->query->node, outer);
            if (!outputs.is_open && table->aliases.size() > outputs.names.size())
                raise("42P10",  // invalid_column_reference
                      "WITH query " + in_quotes(written, '"') + " has " +
                          std::to_string(outputs.names.size()) + " columns available but " +
                          std::to_string(table->aliases.size()) + " columns specified");
            KnownWithQuery query = ctes_.end_definition();
            query.outputs = renamed(std::move(outputs), table->aliases);
            ctes_.add(std::move(query));
        }
    }

    QueryOutputs visit(duckdb::QueryNode& query, const NameScope* outer, bool is_read = true) {
        const std::size_t cte_count = ctes_.visible().size();
        const QueryLevel around = std::exchange(level_, {&query, outer});
        visit(query.cte_map, outer);
        QueryOutputs outputs{.is_open = true};
        if (query.type == QueryNodeType::SELECT_NODE) {
            outputs = visit_select(query.Cast<duckdb::SelectNode>(), outer, is_read);
        } else if (query.type == QueryNodeType::SET_OPERATION_NODE) {
            auto& operation = query.Cast<duckdb::SetOperationNode>();
            outputs = visit(*operation.children.at(0), outer);
            for (const auto& part : operation.children | std::views::drop(1)) visit(*part, outer);
            outputs.is_open |= operation.setop_type == duckdb::SetOperationType::UNION_BY_NAME;
            check_sorted_outputs(query, outputs);
        } else if (query.type == QueryNodeType::RECURSIVE_CTE_NODE) {
            auto& recursive = query.Cast<duckdb::RecursiveCTENode>();
            fold(recursive.aliases);
            outputs = renamed(visit(*recursive.left, outer), recursive.aliases);
            ctes_.add({source_.with_query_name(recursive.ctename).name, outputs});
            visit(*recursive.right, outer);
        }
        ctes_.keep_first(cte_count);
        level_ = around;
        return outputs;
    }

    /// DuckDB would also sort a set operation by the name of an output of a later operand.
    static void check_sorted_outputs(duckdb::QueryNode& operation, const QueryOutputs& outputs) {
        duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(
            operation, [&](const ExpressionTree& key) {
                if (outputs.is_open || !is_bare_column(*key) || key->HasAlias()) return;
                const std::string& name = key->Cast<duckdb::ColumnRefExpression>().GetColumnName();
                const auto is_it = [&](auto& output) { return equal_ignoring_case(output, name); };
                if (std::ranges::none_of(outputs.names, is_it))
                    raise({.sqlstate = sqlstate::kUndefinedColumn,
                           .message = "column " + in_quotes(name, '"') + " does not exist"},
                          key->GetQueryLocation());
            });
    }

    /// `is_read` is false under EXISTS, which ignores its outputs.
    QueryOutputs visit_select(duckdb::SelectNode& select, const NameScope* outer, bool is_read) {
        const FromList tables = select.from_table ? visit(*select.from_table, outer) : FromList();
        duckdb::case_insensitive_set_t aliases;
        for (const ExpressionTree& output : select.select_list)
            if (output->HasAlias()) aliases.insert(output->GetAlias());
        const NameScope scope{outer, tables, false, &select, &aliases};
        const QueryOutputs outputs = outputs_of(select, tables, is_read);
        for (ExpressionTree& output : select.select_list) {
            if (is_array_sort_key(*output))
                visit_sort_key(output, scope, outputs);
            else
                visit_output(output, scope);
        }
        if (is_read && tables.has_merged_columns()) expand_stars(select.select_list, tables);
        visit(select.where_clause, {outer, tables, false, &select, &aliases, true});
        for (ExpressionTree& key : select.groups.group_expressions)
            visit_group_key(key, scope, outputs);
        visit(select.having, scope);
        // QUALIFY is DuckDB's, and may refer to the outputs.
        visit_with_outputs(select.qualify, scope);
        duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(
            select, [&](ExpressionTree& key) { visit_sort_key(key, scope, outputs); });
        for (const auto& [query, name] : uncertain_)
            if (query == &select) expect_no_hidden_column(select, name);
        std::erase_if(uncertain_, [&](const auto& each) { return each.first == &select; });
        return outputs;
    }

    QueryOutputs outputs_of(const duckdb::SelectNode& select, const FromList& tables,
                            bool is_read) {
        QueryOutputs outputs;
        for (const ExpressionTree& output : select.select_list) {
            const duckdb::StarExpression* const star = plain_star(*output);
            if (star == nullptr && !is_column_list(*output)) {
                if (!outputs.is_open) outputs.names.push_back(output_name(*output, tables));
                continue;
            }
            const auto items = star == nullptr || star->relation_name.empty()
                                   ? std::vector<FromItem*>{nullptr}
                                   : tables.find_items(star->relation_name);
            const FromItem* const item = items.size() == 1 ? items[0] : nullptr;
            if (stored_ != nullptr && item != nullptr) stored_->keep_name(*item);
            outputs.is_open |= star == nullptr || items.size() != 1 ||
                               (item == nullptr ? tables.is_open() : item->is_open);
            count_columns(tables.size());
            for (const FromColumn* const column : tables.star(item)) {
                if (!outputs.is_open) outputs.names.push_back(column->name);
                if (stored_ != nullptr && is_read) stored_->use(*column);
            }
        }
        return outputs;
    }

    /// A column keeps the spelling that its table has.
    std::string output_name(const duckdb::ParsedExpression& output, const FromList& tables) const {
        const std::string written = column_name(output);
        if (written.empty()) return "?column?";
        std::string name = source_.identifier(written).name;
        if (output.HasAlias()) return name;
        const FromList::Columns found = tables.find(name);
        return found.empty() || std::ranges::contains(found, name, &FromColumn::name)
                   ? name
                   : found[0]->name;
    }

    static void expand_stars(ExpressionTrees& outputs, const FromList& tables) {
        ExpressionTrees expanded;
        for (ExpressionTree& output : outputs) {
            if (const auto* const star = plain_star(*output); star && star->relation_name.empty())
                std::ranges::move(tables.expand_star(), std::back_inserter(expanded));
            else
                expanded.push_back(std::move(output));
        }
        outputs = std::move(expanded);
    }

    void visit_output(ExpressionTree& output, const NameScope& scope) {
        if (output->HasAlias()) output->SetAlias(source_.identifier(output->GetAlias()).name);
        const bool is_column = output->GetExpressionClass() == ExpressionClass::COLUMN_REF;
        const std::string name = is_column ? output->GetName() : "";
        visit(output, scope);
        if (is_column && !equal_ignoring_case(output->GetName(), name)) output->SetAlias(name);
    }

    Identifier bare_name(const duckdb::ParsedExpression& key) const {
        return source_.identifiers({key.Cast<duckdb::ColumnRefExpression>().GetColumnName()},
                                   key.GetQueryLocation())[0];
    }

    /// In ORDER BY and DISTINCT ON, a bare name is first that of an output.
    void visit_sort_key(ExpressionTree& key, const NameScope& scope, const QueryOutputs& outputs) {
        if (!is_bare_column(*key)) return visit(key, scope);
        const Identifier written = bare_name(*key);
        const auto is_similar = [&](auto& name) { return equal_ignoring_case(name, written.name); };
        const auto output = std::ranges::find(outputs.names, written.name);
        const auto similar_count = std::ranges::count_if(outputs.names, is_similar);
        if (output != outputs.names.end()) {
            if (similar_count > std::ranges::count(outputs.names, written.name) && !key->HasAlias())
                key = duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value::INTEGER(
                    static_cast<std::int32_t>(output - outputs.names.begin() + 1)));
            return;
        }
        const bool has_column =
            std::ranges::contains(scope.tables.find(written.name), written.name, &FromColumn::name);
        if (similar_count == 0 && !(outputs.is_open && scope.aliases->contains(written.name)))
            return visit(key, scope);
        if (similar_count > 0 && has_column) visit_column(key, scope, true);
    }

    /// In GROUP BY, a bare name is first that of an input column, and then that of an output.
    void visit_group_key(ExpressionTree& key, const NameScope& scope, const QueryOutputs& outputs) {
        if (!is_bare_column(*key)) return visit(key, scope);
        const Identifier written = bare_name(*key);
        if (!scope.aliases->contains(written.name) || !scope.tables.find(written.name).empty())
            return visit(key, scope);
        const auto output = std::ranges::find(outputs.names, written.name);
        if (stored_ != nullptr && output != outputs.names.end() && !scope.tables.is_open())
            stored_->replace_name(key->GetQueryLocation(),
                                  std::to_string(output - outputs.names.begin() + 1));
    }

    void visit_with_outputs(ExpressionTree& condition, const NameScope& scope) {
        const std::size_t count = bound_names_.size();
        for (const std::string& alias : *scope.aliases)
            if (condition && scope.tables.find(alias).empty()) bound_names_.push_back(alias);
        visit(condition, scope);
        bound_names_.resize(count);
    }

    // ---- FROM

    FromList visit(duckdb::TableRef& table, const NameScope* outer) {
        switch (table.type) {
            case TableReferenceType::BASE_TABLE:
                return visit_named(table.Cast<duckdb::BaseTableRef>());
            case TableReferenceType::JOIN:
                return visit_join(table.Cast<duckdb::JoinRef>(), outer);
            case TableReferenceType::SUBQUERY:
                return visit_derived(table.Cast<duckdb::SubqueryRef>(), outer);
            case TableReferenceType::TABLE_FUNCTION:
                return visit_function(table.Cast<duckdb::TableFunctionRef>(), outer);
            case TableReferenceType::EXPRESSION_LIST:
                return visit_values(table.Cast<duckdb::ExpressionListRef>(), outer);
            case TableReferenceType::EMPTY_FROM:
                return {};
            case TableReferenceType::PIVOT: {
                // The walk does not enter its clauses, which may name any column.
                const FromList source = visit(*table.Cast<duckdb::PivotRef>().source, outer);
                use_all(source, nullptr);
                break;
            }
            case TableReferenceType::SHOW_REF:
                if (const auto& query = table.Cast<duckdb::ShowRef>().query) visit(*query, outer);
                break;
            default:
                break;
        }
        return item_for(table, "", {.is_open = true});
    }

    FromList visit_beside(duckdb::TableRef& table, const FromList& left, const NameScope* outer) {
        const NameScope before{outer, left, true};
        ++sibling_count_;
        FromList tables = visit(table, &before);
        --sibling_count_;
        check_table_names(left, tables);
        return tables;
    }

    FromList visit_join(duckdb::JoinRef& join, const NameScope* outer) {
        FromList tables = visit(*join.left, outer);
        FromList right = visit_beside(*join.right, tables, outer);
        const bool is_filter =
            join.type == duckdb::JoinType::SEMI || join.type == duckdb::JoinType::ANTI;
        const FromList left = is_filter ? tables : FromList();
        std::vector<Identifier> names;
        for (const std::string& name : join.using_columns)
            names.push_back(source_.identifier(name));
        check_assigned(tables, join.using_columns);
        check_assigned(right, join.using_columns);
        if (join.ref_type == duckdb::JoinRefType::NATURAL)
            names = natural_names(join, tables, right);
        for (const Identifier& name : stored_ != nullptr ? names : std::vector<Identifier>())
            for (const FromList* const side : {&tables, &right})
                for (const FromColumn* const column : side->find(name.name)) stored_->use(*column);
        count_columns(right.size() + (names.empty() ? 0 : tables.size()));
        if (names.empty())
            tables.append(std::move(right));
        else
            tables.merge(std::move(right), names, join.type);
        visit(join.condition, {.outer = outer, .tables = tables, .is_filter = true});
        if (is_filter) return left;
        return tables;
    }

    /// Replaces NATURAL, because DuckDB orders its columns by their hashes, and needs at least one.
    std::vector<Identifier> natural_names(duckdb::JoinRef& join, FromList& left,
                                          const FromList& right) {
        if (left.is_open() || right.is_open()) {
            left.lose_order();
            use_all(left, nullptr);
            use_all(right, nullptr);
            return {};
        }
        std::vector<Identifier> names = left.common_names(right);
        join.ref_type = duckdb::JoinRefType::REGULAR;
        for (const Identifier& name : names) join.using_columns.push_back(name.name);
        if (names.empty())
            join.condition =
                duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value::BOOLEAN(true));
        if (stored_ != nullptr) stored_->replace_natural(join);
        return names;
    }

    /// Calls `visit` with the scope of a FROM item. A lateral item also sees the tables before it.
    template <class Visit>
    void enter_item(const NameScope* outer, bool is_lateral, const Visit& visit) {
        std::deque<NameScope> siblings;
        for (std::size_t i = 0; is_lateral && i < sibling_count_; ++i, outer = outer->outer)
            siblings.push_back({nullptr, outer->tables});
        for (NameScope& scope : std::views::reverse(siblings))
            scope.outer = std::exchange(outer, &scope);
        const std::size_t count = std::exchange(sibling_count_, 0);
        visit(outer);
        sibling_count_ = count;
    }

    FromList visit_derived(duckdb::SubqueryRef& table, const NameScope* outer) {
        QueryOutputs outputs;
        // The parser wraps a join that has an alias, whose items may be lateral.
        const bool is_join = table.query_location.IsValid();
        const duckdb::optional_idx lateral =
            is_join ? duckdb::optional_idx() : source_.find_lateral(*table.subquery, lateral_from_);
        const std::size_t from = lateral_from_;
        if (lateral.IsValid()) lateral_from_ = lateral.GetIndex() + 1;
        enter_item(outer, is_join || lateral.IsValid(),
                   [&](const NameScope* scope) { outputs = visit(*table.subquery->node, scope); });
        lateral_from_ = from;
        return item_for(table, "", std::move(outputs), true);
    }

    FromList visit_values(duckdb::ExpressionListRef& values, const NameScope* outer) {
        const FromList none;
        for (ExpressionTrees& row : values.values)
            for (ExpressionTree& value : row) visit(value, {outer, none});
        QueryOutputs outputs;
        for (std::size_t i = 0; i < values.values.at(0).size(); ++i)
            outputs.names.push_back("column" + std::to_string(i + 1));
        return item_for(values, "", std::move(outputs));
    }

    FromList visit_function(duckdb::TableFunctionRef& table, const NameScope* outer) {
        if (table.function->GetExpressionClass() != ExpressionClass::FUNCTION)
            return item_for(table, "", {.is_open = true});
        auto& call = table.function->Cast<duckdb::FunctionExpression>();
        const std::string name = lower_ascii(call.function_name);
        // The arguments of these are names of tables and columns.
        const bool takes_names = name == "query_table" || name.starts_with("histogram");
        enter_item(outer, true, [&](const NameScope* scope) {
            const FromList none;
            for (ExpressionTree& argument : call.children)
                if (!takes_names) visit(argument, {scope, none});
        });
        if (takes_names && !call.children.empty() && is_bare_column(*call.children[0])) {
            std::string& named =
                call.children[0]->Cast<duckdb::ColumnRefExpression>().column_names[0];
            use_all(named_target("", named, ""), nullptr);
        }
        QueryOutputs outputs{.is_open = true};
        if (name == "generate_series" || (name == "unnest" && call.children.size() == 1)) {
            outputs = {{table.alias.empty() ? name : source_.identifier(table.alias).name}};
            if (table.with_ordinality == duckdb::OrdinalityType::WITH_ORDINALITY)
                outputs.names.emplace_back("ordinality");
        }
        FromList tables = item_for(table, column_name(call), std::move(outputs));
        tables.items()[0]->has_exact_names = false;
        tables.items()[0]->has_written_name = !table.alias.empty();
        return tables;
    }

    FromList visit_with_query(duckdb::BaseTableRef& table, const KnownWithQuery& query) {
        FromList tables = item_for(table, query.name, query.outputs, true);
        ctes_.note_relation(query.name, &query);
        if (stored_ != nullptr || level_.query == nullptr) return tables;
        // No definition is longer than the statement.
        if (ctes_.copy_for(query, table, *level_.query, level_.outer) * source_.size() >
            kCopiedBytesMax)
            raise(sqlstate::kStatementTooComplex,
                  "too many subqueries read a WITH query that refers to an outer query");
        return tables;
    }

    FromList visit_named(duckdb::BaseTableRef& table) {
        if (!table.schema_name.empty()) return visit_relation(table);
        const Identifier written = source_.identifiers({table.table_name}, table.query_location)[0];
        const KnownWithQuery* similar = nullptr;
        for (const KnownWithQuery& query : std::views::reverse(ctes_.visible())) {
            if (query.name == written.name) return visit_with_query(table, query);
            if (similar == nullptr && equal_ignoring_case(query.name, written.name))
                similar = &query;
        }
        ctes_.note_relation(written.name, nullptr);
        if (similar == nullptr) return visit_relation(table);
        // DuckDB would prefer a WITH query whose name differs in case.
        const auto known = find_(table, written.name);
        if (!written.is_quoted && !(known && known->name == written.name))
            return item_for(table, written.name, similar->outputs, true);
        table.schema_name = known && !known->is_topic ? TEMP_CATALOG : "public";
        return visit_relation(table);
    }

    FromList visit_relation(duckdb::BaseTableRef& table) {
        std::vector<std::string> parts = {table.catalog_name, table.schema_name, table.table_name};
        std::erase(parts, "");
        if (parts.empty()) return item_for(table, "", {.is_open = true});
        const Identifier written = source_.table_name(parts, table.query_location);
        auto known = find_(table, written.name);
        if (written.name != table.table_name && !(known && known->name == written.name))
            known = find_(table, table.table_name);
        if (stored_ != nullptr && (!known || known->is_open)) stored_->note_unresolved();
        if (!known) return item_for(table, written.name, {.is_open = true});
        if (written.is_quoted && known->name != written.name &&
            (known->is_topic || lower_ascii(known->name) != written.name))
            raise({.sqlstate = sqlstate::kUndefinedTable,
                   .message = "relation " + in_quotes(written.name, '"') + " does not exist",
                   .hint = "Did you mean " + in_quotes(known->name, '"') +
                           "? Quoted names are case-sensitive."},
                  table.query_location);
        table.table_name = known->name;
        FromList tables = item_for(table, known->name, {known->columns, known->is_open});
        FromItem& item = *tables.items()[0];
        item.has_exact_names = known->is_topic;
        if (!table.column_name_alias.empty() && !known->is_open) item.field_names = known->columns;
        for (const std::string& column : known->system_columns)
            tables.add_column(item, column, FromColumn::Kind::kSystem);
        if (known->is_topic) item.topic = known->name;
        if (known->is_topic && stored_ != nullptr)
            stored_->add_topic(item, known->columns, table.column_name_alias.size());
        return tables;
    }

    /// `name` applies unless the table has an alias.
    FromList item_for(duckdb::TableRef& table, const std::string& name, QueryOutputs outputs,
                      bool is_derived = false) {
        fold(table.column_name_alias);
        outputs = renamed(std::move(outputs), table.column_name_alias);
        count_columns(outputs.names.size());
        FromItem& item = items_.emplace_back(&table);
        item.name = table.alias.empty() ? name : source_.identifier(table.alias).name;
        item.has_written_name = !item.name.empty();
        if (item.name.empty()) item.name = "dlog_unnamed_" + std::to_string(items_.size());
        item.is_open = outputs.is_open;
        item.is_derived = is_derived;
        return {item, outputs.names};
    }

    static QueryOutputs renamed(QueryOutputs outputs, const duckdb::vector<std::string>& aliases) {
        outputs.names.resize(std::max(outputs.names.size(), aliases.size()));
        std::ranges::copy(aliases, outputs.names.begin());
        return outputs;
    }

    void fold(duckdb::vector<std::string>& names) const {
        for (std::string& name : names) name = source_.identifier(name).name;
    }

    void count_columns(std::size_t count) {
        if ((column_count_ += count) > kListedColumnsMax)
            raise(sqlstate::kStatementTooComplex,
                  "the tables and subqueries of this statement have too many columns in all");
    }

    void use_all(const FromList& tables, const FromItem* item) {
        if (stored_ == nullptr) return;
        for (const FromColumn* const column : tables.star(item)) stored_->use(*column);
    }

    // ---- Expressions

    void visit(ExpressionTree& expression, const NameScope& scope) {
        if (!expression) return;
        if (stored_ != nullptr && may_select_field(*expression)) stored_->note_field();
        const std::size_t bound_count = bound_names_.size();
        switch (expression->GetExpressionClass()) {
            case ExpressionClass::COLUMN_REF:
                return visit_column(expression, scope, false);
            case ExpressionClass::SUBQUERY: {
                auto& subquery = expression->Cast<duckdb::SubqueryExpression>();
                enter_item(&scope, false, [&](const NameScope* outer) {
                    visit(*subquery.subquery->node, outer,
                          subquery.subquery_type != duckdb::SubqueryType::EXISTS);
                });
                break;
            }
            case ExpressionClass::COMPARISON:
                expand_row(expression->Cast<duckdb::ComparisonExpression>().left, scope);
                expand_row(expression->Cast<duckdb::ComparisonExpression>().right, scope);
                break;
            case ExpressionClass::LAMBDA:
                duckdb::ParsedExpressionIterator::VisitExpression<duckdb::ColumnRefExpression>(
                    *expression->Cast<duckdb::LambdaExpression>().lhs, [&](const auto& parameter) {
                        bound_names_.push_back(parameter.GetColumnName());
                    });
                break;
            case ExpressionClass::FUNCTION: {
                // It may be DuckDB's `column.method()`.
                const std::string& schema = expression->Cast<duckdb::FunctionExpression>().schema;
                if (stored_ != nullptr && !schema.empty() && schema != DEFAULT_SCHEMA)
                    stored_->note_unresolved();
                if (scope.outer != nullptr && is_aggregate_call(*expression) &&
                    (scope.is_filter || expression->HasSubquery()))
                    return visit_aggregate(*expression, scope);
                break;
            }
            default:
                break;
        }
        duckdb::ParsedExpressionIterator::EnumerateChildren(
            *expression, [&](ExpressionTree& child) { visit(child, scope); });
        bound_names_.resize(bound_count);
    }

    /// Returns the table of `t.*`, or null if the expression is something else.
    const FromItem* starred_item(const duckdb::ParsedExpression& part, const NameScope& scope) {
        const duckdb::StarExpression* const star = plain_star(part);
        for (const NameScope* level = &scope; star && level != nullptr; level = level->outer) {
            const auto items = level->tables.find_items(star->relation_name);
            if (level->is_hidden || items.empty()) continue;
            if (stored_ != nullptr || items.size() > 1 || items[0]->is_open)
                reject("cannot compare " + star->ToString() + " here", "List its columns.");
            count_columns(level->tables.size());
            return items[0];
        }
        return nullptr;
    }

    /// As an operand, `t.*` is the table's row. Within ROW(...), it stands for its columns.
    void expand_row(ExpressionTree& operand, const NameScope& scope) {
        if (const FromItem* const item = starred_item(*operand, scope))
            operand = whole_row(*item, scope);
        ExpressionTrees* const fields = row_fields(*operand);
        if (fields == nullptr) return;
        if (fields->empty())
            if (const auto table = source_.starred_table(operand->GetQueryLocation()))
                fields->push_back(duckdb::make_uniq<duckdb::StarExpression>(*table));
        for (ExpressionTree& field : std::exchange(*fields, {})) {
            if (const FromItem* const item = starred_item(*field, scope))
                std::ranges::move(row_columns(*item, scope), std::back_inserter(*fields));
            else
                fields->push_back(std::move(field));
        }
    }

    /// An aggregate of only outer columns belongs to the outer query (PostgreSQL 15 §4.2.7). DuckDB
    /// does not look for them in subqueries.
    void visit_aggregate(duckdb::ParsedExpression& call, const NameScope& scope) {
        const std::size_t first = used_items_.size();
        ++aggregate_depth_;
        duckdb::ParsedExpressionIterator::EnumerateChildren(
            call, [&](ExpressionTree& child) { visit(child, scope); });
        const auto is_used_in = [&](const NameScope& level) {
            return std::ranges::any_of(used_items_ | std::views::drop(first), [&](auto* item) {
                return item == nullptr ? &level == &scope
                                       : std::ranges::contains(level.tables.items(), item);
            });
        };
        const auto is_own = [&](auto* item) {
            return std::ranges::contains(scope.tables.items(), item);
        };
        for (const NameScope* level = scope.outer; level != nullptr; level = level->outer) {
            if (!is_used_in(*level)) continue;
            if (!is_used_in(scope) && call.HasSubquery())
                reject("an aggregate of an outer query's columns cannot contain a subquery",
                       "Compute the aggregate in the outer query.");
            // DuckDB would move it to the outer query, with the columns of this one.
            if (scope.is_filter &&
                std::ranges::any_of(used_items_ | std::views::drop(first), is_own))
                raise(sqlstate::kGroupingError,
                      "aggregate functions are not allowed in WHERE or in JOIN conditions");
        }
        if (--aggregate_depth_ == 0) used_items_.clear();
    }

    /// Returns whether the reference must be qualified.
    bool note_use(const ColumnMatch& match) {
        if (aggregate_depth_ > 0)
            used_items_.push_back(match.column != nullptr ? &match.column->item() : match.row);
        if (match.row != nullptr) ctes_.note_use(*match.row);
        if (match.column == nullptr) return false;
        bool is_outer = false;
        for (const FromColumn::Source& source : match.column->sources)
            is_outer |= ctes_.note_use(*source.item);
        return is_outer;
    }

    void visit_column(ExpressionTree& expression, const NameScope& scope, bool is_captured) {
        const duckdb::optional_idx at = expression->GetQueryLocation();
        const auto written = expression->Cast<duckdb::ColumnRefExpression>().column_names;
        const auto is_first = [&](auto& name) { return equal_ignoring_case(name, written[0]); };
        if (std::ranges::any_of(bound_names_, is_first)) return;
        std::vector<Identifier> parts = source_.identifiers(written, at);
        const bool has_schema = written.size() > 2 && (parts[0].name == names::kPublic ||
                                                       names::is_system_schema(parts[0].name));
        const std::size_t first = has_schema ? 1 : 0;
        const ColumnMatch match = match_column(scope, std::span(parts).subspan(first), at);
        if (match.uncertain != nullptr) uncertain_.emplace(match.uncertain, written[0]);
        if (stored_ != nullptr) store(match, scope, at);
        if (stored_ != nullptr && written.size() > first + match.part_count) stored_->note_field();
        is_captured |= note_use(match);
        if (match.row != nullptr && written.size() == 1 && !match.row->field_names.empty()) {
            const std::string alias = expression->GetAlias();
            expression = whole_row(*match.row, scope);
            expression->SetAlias(alias);
        }
        if (match.column == nullptr || !(match.is_captured || is_captured)) return;
        ExpressionTree column = qualified_reference(*match.column);
        for (const std::string& field : written | std::views::drop(first + match.part_count)) {
            ExpressionTrees operands;
            operands.push_back(std::move(column));
            operands.push_back(duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(field)));
            column = duckdb::make_uniq<duckdb::OperatorExpression>(
                duckdb::ExpressionType::STRUCT_EXTRACT, std::move(operands));
        }
        column->SetAlias(expression->GetAlias());
        column->SetQueryLocation(at);
        expression = std::move(column);
    }

    void store(const ColumnMatch& match, const NameScope& scope, duckdb::optional_idx at) {
        for (const NameScope* level = &scope; match.row != nullptr && level != nullptr;
             level = level->outer)
            use_all(level->tables, match.row);
        if (match.row != nullptr) {
            stored_->keep_name(*match.row);
            stored_->use_row(*match.row);
        }
        if (match.column == nullptr && match.row == nullptr) stored_->note_unresolved();
        if (match.column == nullptr) return;
        stored_->use(*match.column);
        if (match.part_count > 1) stored_->keep_name(match.column->item());
        if (match.is_fragile) stored_->qualify(*match.column, at);
    }

    const SourceText& source_;
    const FindRelation& find_;
    StoredText* const stored_;
    std::deque<FromItem> items_;
    WithScope ctes_;
    /// The innermost query, and the scope around it.
    struct QueryLevel {
        duckdb::QueryNode* query = nullptr;
        const NameScope* outer = nullptr;
    } level_;
    /// The tables of the names within `visit_aggregate`; null for an unknown one.
    std::vector<const FromItem*> used_items_;
    std::size_t aggregate_depth_ = 0;
    /// The parameters of the enclosing lambdas, and in QUALIFY the outputs.
    std::vector<std::string> bound_names_;
    /// The names that only DuckDB's binder can tell from an alias, and the queries that have them.
    std::set<std::pair<duckdb::SelectNode*, std::string>> uncertain_;
    /// How many of the innermost scopes have tables that precede the current one in its FROM.
    std::size_t sibling_count_ = 0;
    /// An earlier LATERAL belongs to an enclosing table.
    std::size_t lateral_from_ = 0;
    std::size_t column_count_ = 0;
};

/// True for most small statements: one table, and no quote, alias or `t.*`.
bool has_only_plain_names(duckdb::SQLStatement& statement) {
    if (statement.query.contains('"') || statement.query.contains(".*")) return false;
    std::size_t source_count = statement.type == StatementType::SELECT_STATEMENT ? 0 : 1;
    bool is_plain = true;
    const auto check_case = [&](std::string_view name) { is_plain &= name == lower_ascii(name); };
    const auto check_target = [&](const TableTree& table) {
        if (table->type == TableReferenceType::BASE_TABLE)
            check_case(table->Cast<duckdb::BaseTableRef>().table_name);
    };
    StatementWalk walk;
    walk.at_expression = [&](const ExpressionTree& part) {
        is_plain &= !part->HasAlias() && part->GetExpressionClass() != ExpressionClass::SUBQUERY;
    };
    walk.at_table = [&](const TableTree& table) {
        check_target(table);
        source_count += table->type != TableReferenceType::EXPRESSION_LIST;
        is_plain &= table->column_name_alias.empty();
    };
    walk.visit(statement);
    if (statement.type == StatementType::INSERT_STATEMENT)
        check_case(statement.Cast<duckdb::InsertStatement>().table);
    else if (statement.type == StatementType::UPDATE_STATEMENT)
        check_target(statement.Cast<duckdb::UpdateStatement>().table);
    else if (statement.type == StatementType::DELETE_STATEMENT)
        check_target(statement.Cast<duckdb::DeleteStatement>().table);
    else if (statement.type != StatementType::SELECT_STATEMENT)
        return false;
    return is_plain && source_count <= 1;
}

}  // namespace

void resolve_columns(duckdb::SQLStatement& statement, const FindRelation& find) {
    if (has_only_plain_names(statement)) return;
    const SourceText source(statement.query);
    ColumnResolver(source, find, nullptr).resolve(statement);
}

ResolvedQuery resolve_for_storing(duckdb::SQLStatement& query, const FindRelation& find) {
    const SourceText source(query.query);
    StoredText stored(source);
    ColumnResolver resolver(source, find, &stored);
    resolver.resolve(query);
    return std::move(stored).finish(query.query);
}

}  // namespace dlog::duck
