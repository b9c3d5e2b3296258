#include "commands/sqlfunctions/body.h"

#include <algorithm>
#include <set>
#include <utility>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>
#include <duckdb/planner/binder.hpp>

#include "base/quotes.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "pgcatalog/catalog.h"
#include "session/postgres_names.h"
#include "session/windows.h"
#include "statements/names/names.h"
#include "tables/stored_view.h"
#include "tables/transaction.h"
#include "translate/column_names.h"
#include "translate/dependencies.h"
#include "translate/hidden_columns.h"
#include "translate/operand_types.h"
#include "translate/parsing.h"

namespace dlog::duck {
namespace {

/// A name in a body is a parameter only if it is not a column (PostgreSQL 15 §38.5.1). This class
/// collects the columns of all scopes together. A name that is a column only in another scope
/// therefore fails to bind, and must be qualified with the function's name.
class BodyColumns {
  public:
    BodyColumns(duckdb::ClientContext& context, duckdb::SelectStatement& body) : context_(context) {
        add_with(*body.node);
        StatementWalk walk;
        walk.at_table = [&](const TableTree& table) { add_table(*table, walk); };
        walk.at_select = [&](duckdb::SelectNode& select) {
            add_select(select, &select == body.node.get());
        };
        walk.visit(body);
    }

    [[nodiscard]] bool has(const duckdb::ColumnRefExpression& reference) const {
        const auto& names = reference.column_names;
        return output_references_.contains(&reference) ||
               (columns_.contains(names.back()) &&
                (names.size() == 1 || tables_.contains(names[0])));
    }

  private:
    void add_names(const duckdb::vector<std::string>& names) {
        columns_.insert(names.begin(), names.end());
    }

    void add_with(const duckdb::QueryNode& query) {
        for (const auto& [name, table] : query.cte_map.map) add_names(table->aliases);
    }

    void add_select(duckdb::SelectNode& select, bool is_outermost) {
        add_with(select);
        duckdb::case_insensitive_set_t outputs;
        for (const ExpressionTree& output : select.select_list)
            if (output->HasAlias() ||
                output->GetExpressionClass() != duckdb::ExpressionClass::COLUMN_REF)
                outputs.insert(column_name(*output));
        if (!is_outermost) columns_.insert(outputs.begin(), outputs.end());
        const auto add_key = [&](const ExpressionTree& key) {
            if (key->GetExpressionClass() == duckdb::ExpressionClass::COLUMN_REF &&
                outputs.contains(key->ToString()))
                output_references_.insert(key.get());
        };
        std::ranges::for_each(select.groups.group_expressions, add_key);
        duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(select, add_key);
    }

    void add_table(const duckdb::TableRef& table, const StatementWalk& walk) {
        add_names(table.column_name_alias);
        tables_.insert(table.alias);
        if (table.type == duckdb::TableReferenceType::TABLE_FUNCTION)
            return add_function(table.Cast<duckdb::TableFunctionRef>());
        if (table.type != duckdb::TableReferenceType::BASE_TABLE) return;
        const auto& base = table.Cast<duckdb::BaseTableRef>();
        if (base.alias.empty()) tables_.insert(base.table_name);
        if (walk.is_cte_reference(base)) return;
        const auto* const system = pgcatalog::find_system_relation(
            base.schema_name.empty() ? "pg_catalog" : base.schema_name, base.table_name);
        if (system == nullptr) return add_names(bind_table_alone(context_, base.table_name).names);
        for (const pgcatalog::Attribute& column : system->columns) columns_.insert(column.name);
    }

    void add_function(const duckdb::TableFunctionRef& table) {
        if (!table.column_name_alias.empty()) return;
        const std::string name = table.function->Cast<duckdb::FunctionExpression>().function_name;
        columns_.insert(table.alias);
        if (name.starts_with("json") && name.contains("_each")) add_names({"key", "value"});
        if (name.starts_with("json") && name.contains("_elements")) add_names({"value"});
        const auto topic =
            value_or_raise(log_of(context_).find(name + std::string(names::kFunctionEnding)));
        if (!topic || topic->object_kind() != "function") return;
        const auto present = with_present_names(topic, topics_of(context_));
        for (const auto& callee :
             value_or_raise(routines::parse_overloads(present->object_definition()))) {
            for (const routines::Parameter& output : callee.outputs()) columns_.insert(output.name);
            if (!callee.result_table.empty())
                add_names(bind_table_alone(context_, callee.result_table).names);
        }
    }

    duckdb::ClientContext& context_;
    duckdb::case_insensitive_set_t columns_;
    duckdb::case_insensitive_set_t tables_;
    /// The keys of ORDER BY and GROUP BY that name an output column.
    std::set<const duckdb::ParsedExpression*> output_references_;
};

void number_parameters(duckdb::ClientContext& context, duckdb::SelectStatement& body,
                       const std::string& function,
                       const std::vector<routines::Parameter>& inputs) {
    if (std::ranges::all_of(inputs, [](const auto& input) { return input.name.empty(); })) return;
    const BodyColumns columns(context, body);
    StatementWalk walk;
    walk.at_expression = [&](ExpressionTree& part) {
        if (part->GetExpressionClass() != duckdb::ExpressionClass::COLUMN_REF) return;
        const auto& reference = part->Cast<duckdb::ColumnRefExpression>();
        const auto& names = reference.column_names;
        const auto input = std::ranges::find_if(inputs, [&](const routines::Parameter& each) {
            return equal_ignoring_case(each.name, names.back());
        });
        if (input == inputs.end() || columns.has(reference) ||
            (names.size() > 1 && !equal_ignoring_case(names[names.size() - 2], function)))
            return;
        auto parameter = duckdb::make_uniq<duckdb::ParameterExpression>();
        parameter->identifier = std::to_string(input - inputs.begin() + 1);
        parameter->SetAlias(part->GetAlias());
        part = std::move(parameter);
    };
    walk.visit(body);
}

/// Qualifies the tables, because the caller's temporary tables and common table expressions would
/// hide them. Removes the positions, which errors would apply to the caller's text.
void detach_from_caller(duckdb::SelectStatement& body) {
    StatementWalk walk;
    walk.at_expression = [](const ExpressionTree& part) {
        // Without a position, `replace_null_array` would take an unnest() for that of ANY (array).
        const bool needs_position =
            part->GetQueryLocation().IsValid() &&
            part->GetExpressionClass() == duckdb::ExpressionClass::FUNCTION &&
            part->Cast<duckdb::FunctionExpression>().function_name == "unnest";
        part->SetQueryLocation(needs_position ? duckdb::optional_idx(0) : duckdb::optional_idx());
    };
    walk.at_table = [&](const TableTree& from) {
        from->query_location = {};
        if (from->type != duckdb::TableReferenceType::BASE_TABLE) return;
        auto& table = from->Cast<duckdb::BaseTableRef>();
        if (!table.schema_name.empty() || walk.is_cte_reference(table)) return;
        const bool is_system = pgcatalog::find_system_relation("pg_catalog", table.table_name);
        table.schema_name = is_system ? "pg_catalog" : "public";
    };
    walk.visit(body);
}

}  // namespace

duckdb::unique_ptr<duckdb::SelectStatement> translated_body(duckdb::ClientContext& context,
                                                            const std::string& name,
                                                            const routines::Routine& routine) {
    const std::string text = routine.query();
    check_parse_cost(text);
    ParsedView parsed({.name = name, .view = text});
    duckdb::SelectStatement& body = *parsed.query;
    number_parameters(context, body, name, routine.inputs());
    check_tables_named(body);
    resolve_names(context, body, SqlOrigin::kStored);
    parsed.sql.translate(body);
    for (const routines::Parameter& input : routine.inputs())
        if (!input.name.empty()) expect_no_hidden_parameter(body, input.name);
    infer_literal_types(body);
    if (may_have_windows(text)) expand_windows(context, body);
    detach_from_caller(body);
    return std::move(parsed.query);
}

duckdb::BoundStatement bind_alone(duckdb::Binder& binder, const duckdb::QueryNode& query) {
    const duckdb::unique_ptr<duckdb::SQLStatement> statement = statement_of(query.Copy());
    return binder.Bind(*statement);
}

duckdb::BoundStatement bind_table_alone(duckdb::ClientContext& context, const std::string& table) {
    return bind_alone(*duckdb::Binder::CreateBinder(context),
                      *select_of("SELECT * FROM public." + in_quotes(table, '"')));
}

}  // namespace dlog::duck
