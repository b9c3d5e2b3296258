#include "session/postgres_names.h"

#include <algorithm>
#include <array>
#include <utility>

#include <duckdb/function/table_macro_function.hpp>
#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_data/create_macro_info.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/query_node/select_node.hpp>
#include <duckdb/parser/statement/explain_statement.hpp>
#include <duckdb/parser/statement/insert_statement.hpp>
#include <duckdb/parser/statement/prepare_statement.hpp>
#include <duckdb/parser/tableref/emptytableref.hpp>
#include <duckdb/parser/tableref/joinref.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "base/ascii.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "operators/ctid.h"
#include "pgcatalog/engine/namespaces/client_names.h"
#include "pgcatalog/engine/pg_catalog.h"
#include "pgcatalog/engine/session_catalog.h"
#include "session/known_relations.h"
#include "session/row_ids.h"
#include "statements/parser/fragments.h"
#include "tables/transaction.h"
#include "translate/column_names.h"
#include "translate/operand_types.h"
#include "translate/replaced_functions.h"
#include "translate/usertypes/type_lookup.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::FunctionExpression;
using duckdb::ParsedExpression;
using duckdb::TableReferenceType;

// ---- Parts of statements

bool is_schema(const std::string& name) {
    constexpr std::array<std::string_view, 5> kSchemas = {
        "public", "pg_catalog", "information_schema", "pg_temp", "pg_temp_1"};
    return std::ranges::any_of(kSchemas,
                               [&](auto schema) { return equal_ignoring_case(name, schema); });
}

/// Removes the schema qualifiers that binding has left, which the engine does not need.
void leave_out_schema(ParsedExpression& expression) {
    if (expression.GetExpressionClass() == ExpressionClass::FUNCTION) {
        auto& function = expression.Cast<FunctionExpression>();
        if (function.catalog.empty() && is_schema(function.schema)) function.schema.clear();
    } else if (expression.GetExpressionClass() == ExpressionClass::COLUMN_REF) {
        auto& names = expression.Cast<duckdb::ColumnRefExpression>().column_names;
        const std::size_t place = names.size() > 3 && names[0] == pgcatalog::kDatabase ? 1 : 0;
        if (names.size() > 2 && is_schema(names[place]))
            names.erase(names.begin(), names.begin() + static_cast<std::ptrdiff_t>(place) + 1);
    }
}

/// DuckDB turns `x = ANY (list)` into a subquery, which must not reference both sides of an outer
/// join.
void write_any_as_call(ExpressionTree& expression) {
    ExpressionTree* const list = list_of_any(*expression);
    if (list == nullptr) return;
    auto& any = expression->Cast<duckdb::SubqueryExpression>();
    bool has_column = false;
    duckdb::ParsedExpressionIterator::VisitExpressionClass(
        **list, ExpressionClass::COLUMN_REF, [&](const ParsedExpression&) { has_column = true; });
    // A list of parameters or literals has no type yet.
    if (!has_column || any.comparison_type != ExpressionType::COMPARE_EQUAL) return;
    auto call = call_of("dlog_any", std::move(any.child), std::move(*list));
    call->SetAlias(any.GetAlias());
    expression = std::move(call);
}

/// Returns an expression that is 1 if `list` is a catalog column whose subscripts start at 0, such
/// as an `oidvector`. Returns null if `list` is not a column.
ExpressionTree vector_shift(const ParsedExpression& list) {
    if (list.GetExpressionClass() == ExpressionClass::CAST)
        return vector_shift(*list.Cast<duckdb::CastExpression>().child);
    if (list.GetExpressionClass() != ExpressionClass::COLUMN_REF) return nullptr;
    return call_of("dlog_is_vector", list.Copy());
}

void shift_subscripts(duckdb::OperatorExpression& subscript) {
    for (std::size_t i = 1; i < std::min<std::size_t>(subscript.children.size(), 3); ++i) {
        ExpressionTree& place = subscript.children[i];
        // Skip a member name or an omitted slice bound.
        if (place->GetExpressionClass() == ExpressionClass::CONSTANT &&
            !place->Cast<duckdb::ConstantExpression>().value.type().IsIntegral())
            continue;
        if (auto shift = vector_shift(*subscript.children[0]))
            place = call_of("+", std::move(place), std::move(shift));
    }
}

void count_vectors_from_zero(ExpressionTree& expression) {
    const ExpressionType type = expression->GetExpressionType();
    if (type == ExpressionType::ARRAY_EXTRACT || type == ExpressionType::ARRAY_SLICE)
        return shift_subscripts(expression->Cast<duckdb::OperatorExpression>());
    if (expression->GetExpressionClass() != ExpressionClass::FUNCTION) return;
    constexpr std::array<std::string_view, 4> kSubscriptFunctions = {
        "array_lower", "array_upper", "array_position", "generate_subscripts"};
    const auto& function = expression->Cast<FunctionExpression>();
    if (function.children.empty() ||
        std::ranges::count(kSubscriptFunctions, function.function_name) == 0)
        return;
    auto shift = vector_shift(*function.children[0]);
    if (!shift) return;
    const std::string alias = function.GetAlias();
    expression->ClearAlias();
    expression = call_of("-", std::move(expression), std::move(shift));
    expression->SetAlias(alias);
}

TableTree subquery_of(duckdb::vector<ExpressionTree> outputs, TableTree from) {
    auto select = duckdb::make_uniq<duckdb::SelectNode>();
    select->select_list = std::move(outputs);
    select->from_table = std::move(from);
    auto statement = duckdb::make_uniq<duckdb::SelectStatement>();
    statement->node = std::move(select);
    return duckdb::make_uniq<duckdb::SubqueryRef>(std::move(statement));
}

/// Replaces a table function with `rows`, keeping its aliases and WITH ORDINALITY.
TableTree in_place_of(const duckdb::TableFunctionRef& function, TableTree rows) {
    rows = with_ordinality_of(function, std::move(rows));
    rows->alias = function.alias;
    rows->column_name_alias = function.column_name_alias;
    return rows;
}

/// Rewrites `f(x)` as `(SELECT f(x))`, and `unnest(a, b)` as `(SELECT unnest(a), unnest(b))`.
TableTree as_subquery(duckdb::TableFunctionRef& ref) {
    auto& function = ref.function->Cast<FunctionExpression>();
    const std::string name = function.function_name;
    duckdb::vector<ExpressionTree> outputs;
    if (name == "unnest") {
        for (ExpressionTree& list : function.children)
            outputs.push_back(call_of("unnest", std::move(list)));
    } else {
        outputs.push_back(std::move(ref.function));
    }
    for (ExpressionTree& output : outputs) output->SetAlias(outputs.size() == 1 ? ref.alias : name);
    return in_place_of(ref,
                       subquery_of(std::move(outputs), duckdb::make_uniq<duckdb::EmptyTableRef>()));
}

/// Returns the output of a scalar subquery, or else the expression itself.
const ParsedExpression& selected_value(const ParsedExpression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::SUBQUERY) return expression;
    const auto& subquery = expression.Cast<duckdb::SubqueryExpression>();
    const duckdb::QueryNode& query = *subquery.subquery->node;
    if (subquery.subquery_type != duckdb::SubqueryType::SCALAR ||
        query.type != duckdb::QueryNodeType::SELECT_NODE)
        return expression;
    return *query.Cast<duckdb::SelectNode>().select_list.at(0);
}

/// DuckDB's parser drops the alias of an INSERT's target unless the statement has ON CONFLICT.
void restore_insert_alias(duckdb::InsertStatement& insert, std::string_view text) {
    auto target = duckdb::make_uniq<duckdb::BaseTableRef>();
    target->catalog_name = insert.catalog;
    target->schema_name = insert.schema;
    target->table_name = insert.table;
    target->alias = parser::insert_alias(text).value_or("");
    insert.table_ref = std::move(target);
}

/// `array_agg(attname)` has the type `name[]`. Node.js drivers leave that type as a string, and
/// Sequelize relies on it. Inside a statement names are plain strings, so only the outermost output
/// columns are cast.
void type_lists_of_names(duckdb::SQLStatement& statement,
                         const duckdb::case_insensitive_set_t& name_columns) {
    if (statement.type != duckdb::StatementType::SELECT_STATEMENT) return;
    duckdb::QueryNode& query = *statement.Cast<duckdb::SelectStatement>().node;
    if (query.type != duckdb::QueryNodeType::SELECT_NODE) return;
    duckdb::LogicalType name = duckdb::LogicalType::VARCHAR;
    name.SetAlias("name");
    for (ExpressionTree& output : query.Cast<duckdb::SelectNode>().select_list) {
        const ParsedExpression& value = selected_value(*output);
        if (value.GetExpressionClass() != ExpressionClass::FUNCTION) continue;
        const auto& call = value.Cast<FunctionExpression>();
        if (call.function_name != "array_agg" || call.children.size() != 1 ||
            call.children[0]->GetExpressionClass() != ExpressionClass::COLUMN_REF ||
            !name_columns.contains(
                call.children[0]->Cast<duckdb::ColumnRefExpression>().GetColumnName()))
            continue;
        const std::string alias = column_name(*output);
        output->ClearAlias();
        output = duckdb::make_uniq<duckdb::CastExpression>(duckdb::LogicalType::LIST(name),
                                                           std::move(output));
        output->SetAlias(alias);
    }
}

class Resolver {
  public:
    explicit Resolver(duckdb::ClientContext& context) : context_(context) {}

    void resolve(duckdb::SQLStatement& statement) {
        walk_.at_expression = [this](ExpressionTree& expression) {
            leave_out_schema(*expression);
            has_row_places_ |= is_ctid(*expression);
        };
        walk_.at_table = [this](TableTree& table) {
            if (table->type == TableReferenceType::BASE_TABLE)
                resolve_table(table);
            else if (table->type == TableReferenceType::TABLE_FUNCTION)
                resolve_function(table);
            else if (table->type == TableReferenceType::JOIN)
                resolve_join(table->Cast<duckdb::JoinRef>());
        };
        walk_.visit(statement);
        if (statement.type == duckdb::StatementType::CREATE_STATEMENT)
            resolve_macro_bodies(*statement.Cast<duckdb::CreateStatement>().info);
        if (has_row_places_) in_transaction(context_, [&] { rewrite_ctids(context_, statement); });
        if (!name_columns_.empty()) type_lists_of_names(statement, name_columns_);
        if (!has_vectors_) return;
        StatementWalk walk;
        walk.at_expression = count_vectors_from_zero;
        walk.visit(statement);
    }

  private:
    void resolve_table(TableTree& ref) {
        auto& table = ref->Cast<duckdb::BaseTableRef>();
        const std::string schema = lower_ascii(table.schema_name);
        if (schema.starts_with("pg_temp") && is_schema(schema)) table.schema_name = TEMP_CATALOG;
        if (!(schema.empty() || schema == "pg_catalog" || schema == "information_schema") ||
            !(table.catalog_name.empty() || table.catalog_name == pgcatalog::kDatabase) ||
            table.at_clause || walk_.is_cte_reference(table))
            return;
        const auto* const relation = pgcatalog::find_system_relation(
            schema.empty() ? "pg_catalog" : schema, table.table_name);
        if (relation == nullptr) return;
        table.catalog_name.clear();
        has_vectors_ = true;
        for (const pgcatalog::Attribute& column : relation->columns)
            if (column.type.oid == pgcatalog::kName) name_columns_.insert(column.name);
        TableTree scan = scan_of(*relation);
        if (!scan) return;
        scan->alias = table.alias.empty() ? table.table_name : table.alias;
        scan->column_name_alias = table.column_name_alias;
        scan->sample = std::move(table.sample);
        ref = std::move(scan);
    }

    /// Returns the catalog type of the function or macro, or INVALID if it does not exist.
    duckdb::CatalogType find_function(duckdb::CatalogType type, const std::string& name,
                                      bool* takes_alias = nullptr) {
        auto found = duckdb::CatalogType::INVALID;
        in_transaction(context_, [&] {
            if (const auto entry =
                    duckdb::Catalog::GetEntry(context_, INVALID_CATALOG, INVALID_SCHEMA,
                                              {type, name}, duckdb::OnEntryNotFound::RETURN_NULL)) {
                found = entry->type;
                if (takes_alias != nullptr) *takes_alias = entry->tags.contains(kColumnTakesAlias);
            }
        });
        return found;
    }

    void resolve_function(TableTree& table) {
        auto& ref = table->Cast<duckdb::TableFunctionRef>();
        if (ref.function->GetExpressionClass() != ExpressionClass::FUNCTION) return;
        leave_out_schema(*ref.function);
        const auto& function = ref.function->Cast<FunctionExpression>();
        const std::string& name = function.function_name;
        if (!function.schema.empty()) return number_macro_rows(table);
        const bool is_of_lists = name == "unnest" && function.children.size() > 1 &&
                                 std::ranges::none_of(function.children, [](const auto& list) {
                                     return list->HasAlias();
                                 });
        // DuckDB has no default alias for a table macro.
        if (ref.alias.empty()) ref.alias = column_name(function);
        using enum duckdb::CatalogType;
        bool takes_alias = false;
        const duckdb::CatalogType kind = find_function(TABLE_FUNCTION_ENTRY, name, &takes_alias);
        if (takes_alias && ref.column_name_alias.empty()) ref.column_name_alias = {ref.alias};
        // DuckDB also has a table function `repeat`.
        if (is_of_lists || name == "repeat" ||
            (kind == INVALID && find_function(SCALAR_FUNCTION_ENTRY, name) != INVALID)) {
            table = as_subquery(ref);
        } else {
            number_macro_rows(table);
        }
    }

    /// DuckDB ignores WITH ORDINALITY for a table macro.
    void number_macro_rows(TableTree& table) {
        if (table->type != TableReferenceType::TABLE_FUNCTION) return;
        auto& ref = table->Cast<duckdb::TableFunctionRef>();
        if (ref.with_ordinality != duckdb::OrdinalityType::WITH_ORDINALITY ||
            ref.function->GetExpressionClass() != ExpressionClass::FUNCTION ||
            find_function(duckdb::CatalogType::TABLE_FUNCTION_ENTRY,
                          ref.function->Cast<FunctionExpression>().function_name) !=
                duckdb::CatalogType::TABLE_MACRO_ENTRY)
            return;
        auto macro = duckdb::make_uniq<duckdb::TableFunctionRef>();
        macro->function = std::move(ref.function);
        table = in_place_of(ref, std::move(macro));
    }

    /// `StatementWalk` does not visit the body of a temporary table macro.
    void resolve_macro_bodies(duckdb::CreateInfo& created) {
        if (created.type != duckdb::CatalogType::TABLE_MACRO_ENTRY) return;
        StatementWalk walk;
        walk.at_table = [this](TableTree& table) { number_macro_rows(table); };
        for (const auto& macro : created.Cast<duckdb::CreateMacroInfo>().macros) {
            if (macro->type != duckdb::MacroType::TABLE_MACRO) continue;
            QueryTree& body = macro->Cast<duckdb::TableMacroFunction>().query_node;
            const auto statement = statement_of(std::move(body));
            walk.visit(*statement);
            body = std::move(statement->node);
        }
    }

    static void resolve_join(duckdb::JoinRef& join) {
        if (join.type == duckdb::JoinType::INNER) return;
        StatementWalk walk;
        walk.at_expression = write_any_as_call;
        walk.visit(join.condition);
    }

    duckdb::ClientContext& context_;
    StatementWalk walk_;
    /// The columns of type `name` in the catalog tables that the statement reads.
    duckdb::case_insensitive_set_t name_columns_;
    bool has_vectors_ = false;
    bool has_row_places_ = false;
};

}  // namespace

void resolve_names(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                   SqlOrigin origin, ClientNames* names) {
    // RETURNING needs the target's alias, which it may also get with its full name.
    duckdb::SQLStatement& write = innermost_statement(statement);
    auto* const insert = write.type == duckdb::StatementType::INSERT_STATEMENT
                             ? &write.Cast<duckdb::InsertStatement>()
                             : nullptr;
    const bool lacks_target = insert && !insert->table_ref && !insert->returning_list.empty();
    if (lacks_target) restore_insert_alias(*insert, statement.query);
    if (names != nullptr) names->bind(statement);
    if (lacks_target && insert->table_ref->alias.empty()) insert->table_ref.reset();
    if (origin != SqlOrigin::kEngine)
        resolve_columns(statement, relations_of(context, origin == SqlOrigin::kStored));
    Resolver(context).resolve(statement);
    translate_domain_casts(context, log_of, statement);
}

}  // namespace dlog::duck
