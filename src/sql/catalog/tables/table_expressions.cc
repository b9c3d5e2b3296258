#include "tables/table_expressions.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <vector>

#include <duckdb/catalog/catalog_entry/scalar_function_catalog_entry.hpp>
#include <duckdb/catalog/catalog_entry/scalar_macro_catalog_entry.hpp>
#include <duckdb/function/scalar_macro_function.hpp>
#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/constant_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/expression/subquery_expression.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/planner/binder.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "ddl/column_types.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "duck/plain_select.h"
#include "duck/sql_trees.h"
#include "duck/types/json_comparisons.h"
#include "duck/types/literals.h"
#include "duck/types/postgres_casts.h"
#include "pgcatalog/object_names.h"
#include "schema/pipeline.h"
#include "statements/names/names.h"
#include "statements/parser/fragments.h"
#include "tables/authors.h"
#include "tables/char_padding.h"
#include "tables/table.h"
#include "tables/transaction.h"
#include "translate/nested_nulls.h"
#include "translate/operand_types.h"
#include "translate/parsing.h"
#include "translate/postgres_sql.h"
#include "translate/row_comparisons.h"
#include "translate/type_modifiers.h"
#include "translate/userfunctions/user_functions.h"
#include "translate/usertypes/type_lookup.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ParsedExpression;

/// Functions that return the current time or user.
constexpr std::array kCircumstances = {"now",
                                       "today",
                                       "current_date",
                                       "get_current_time",
                                       "get_current_timestamp",
                                       "transaction_timestamp",
                                       "statement_timestamp",
                                       "clock_timestamp",
                                       "current_user"};
/// Functions that return a different value for each row.
constexpr std::array kGenerators = {"nextval",          "random",       "gen_random_uuid",
                                    "uuid_generate_v4", "uuid",         "uuidv4",
                                    "uuidv7",           "snowflake_id", "hybrid_timestamp"};
/// Name prefixes of the functions that read the catalog or session state.
constexpr std::array kCatalogReaders = {
    "pg_",         "dlog_",         "has_",        "to_reg",          "current_",
    "format_type", "inet_",         "getvariable", "obj_description", "col_description",
    "shobj_",      "in_search_path"};
/// The maximum nesting depth of macros.
constexpr int kMacrosMax = 16;

/// Whether this is one of DLog's built-in PostgreSQL functions and is volatile.
bool acts(const std::string& name) {
    const Builtin* const builtin = find_builtin(name);
    return builtin != nullptr && (builtin->traits & Builtin::kVolatile) != 0;
}

duckdb::optional_ptr<duckdb::CatalogEntry> find_system_function(duckdb::ClientContext& context,
                                                                const std::string& name) {
    const duckdb::EntryLookupInfo lookup(duckdb::CatalogType::SCALAR_FUNCTION_ENTRY, name);
    auto& system = duckdb::Catalog::GetSystemCatalog(context);
    const auto entry =
        system.GetEntry(context, DEFAULT_SCHEMA, lookup, duckdb::OnEntryNotFound::RETURN_NULL);
    return entry ? entry
                 : system.GetEntry(context, "pg_catalog", lookup,
                                   duckdb::OnEntryNotFound::RETURN_NULL);
}

class Judge {
  public:
    Judge(duckdb::ClientContext& context, bool is_default, bool is_generation = false)
        : context_(context), is_default_(is_default), is_generation_(is_generation) {}

    /// `macros` is the number of built-in macros that the expression is nested in.
    void check(const ParsedExpression& expression, int macros = 0) {
        switch (expression.GetExpressionClass()) {
            case ExpressionClass::FUNCTION:
                check_function(expression.Cast<duckdb::FunctionExpression>(), macros);
                break;
            case ExpressionClass::CAST:
                // A cast to `regclass` or a similar type performs a catalog lookup.
                for (const std::string_view name : pgcatalog::kObjectTypes)
                    if (lower_ascii(expression.Cast<duckdb::CastExpression>().cast_type.ToString())
                            .contains(name))
                        reject_part("a cast to an object identifier type");
                break;
            case ExpressionClass::BETWEEN:
            case ExpressionClass::CASE:
            case ExpressionClass::COLLATE:
            case ExpressionClass::COLUMN_REF:
            case ExpressionClass::COMPARISON:
            case ExpressionClass::CONJUNCTION:
            case ExpressionClass::CONSTANT:
            case ExpressionClass::LAMBDA:
            case ExpressionClass::OPERATOR:
                break;
            case ExpressionClass::SUBQUERY:
                return check_list_search(expression.Cast<duckdb::SubqueryExpression>(), macros);
            default:
                reject_part(expression.ToString());
        }
        duckdb::ParsedExpressionIterator::EnumerateChildren(
            expression, [&](const ParsedExpression& child) { check(child, macros); });
    }

    [[nodiscard]] const std::vector<std::string>& sequences() const { return sequences_; }

    [[noreturn]] void reject_part(const std::string& part) const {
        if (is_generation_ && part.starts_with("the function")) reject_mutable(part);
        if (is_generation_) reject("cannot use " + part + " in a column generation expression");
        reject(std::string(is_default_ ? "a default" : "a constraint") + " cannot have " + part,
               "Other users evaluate it with their own privileges, so it may read only its row.");
    }

  private:
    /// DuckDB reads `x = ANY (list)` as `x = ANY (SELECT unnest(list))`. No other query is allowed.
    void check_list_search(const duckdb::SubqueryExpression& search, int macros) {
        const duckdb::SelectNode* const select = as_plain_select(*search.subquery->node);
        const bool is_one_value =
            select != nullptr && search.child && select->select_list.size() == 1 &&
            select->from_table->type == duckdb::TableReferenceType::EMPTY_FROM &&
            !select->where_clause && select->modifiers.empty() &&
            select->select_list[0]->GetExpressionClass() == ExpressionClass::FUNCTION;
        if (!is_one_value) reject_part("a subquery");
        const auto& call = select->select_list[0]->Cast<duckdb::FunctionExpression>();
        if (!equal_ignoring_case(call.function_name, "unnest")) reject_part("a subquery");
        check(*search.child, macros);
        duckdb::ParsedExpressionIterator::EnumerateChildren(
            call, [&](const ParsedExpression& child) { check(child, macros); });
    }

    void add_sequence(const duckdb::FunctionExpression& call) {
        const ParsedExpression* name = call.children.size() == 1 ? call.children[0].get() : nullptr;
        if (name == nullptr || !is_constant(*name)) reject_part("nextval of a computed name");
        const std::string text = name->Cast<duckdb::ConstantExpression>().value.ToString();
        sequences_.push_back(value_or_raise(parser::parse_relation(text)));
    }

    void check_function(const duckdb::FunctionExpression& call, int macros) {
        const std::string& written = call.function_name;
        const std::string name = lower_ascii(plain_name(written));
        const auto is_name = [&](const char* other) { return name == other; };
        if (std::ranges::any_of(kCircumstances, is_name))
            return is_generation_ ? reject_part("the function " + name) : void();
        if (is_default_ && name == "nextval") add_sequence(call);
        if (is_default_ && std::ranges::any_of(kGenerators, is_name)) return;
        const bool reads_catalog = std::ranges::any_of(
            kCatalogReaders, [&](const char* start) { return name.starts_with(start); });
        if (reads_catalog || acts(name) || macros > kMacrosMax) reject_part("the function " + name);
        const auto entry = find_system_function(context_, written);
        if (!entry && SessionState::of(context_) &&
            value_or_raise(log_of(context_).find(name + std::string(names::kFunctionEnding))))
            reject("a default, constraint or generated column cannot call the SQL function " + name,
                   "Its definition may change. Write its expression instead.");
        if (!entry && is_generation_)
            raise(sqlstate::kUndefinedFunction, "function " + name + " does not exist",
                  "A generated column can call only built-in functions.");
        if (!entry && !value_or_raise(log_of(context_).find(schema::function_topic_of(name))))
            raise(sqlstate::kUndefinedFunction, "function " + name + " does not exist");
        if (!entry) reject_user_function(is_default_ ? "a default" : "a constraint", name);
        if (entry->type == duckdb::CatalogType::MACRO_ENTRY) {
            for (const auto& macro : entry->Cast<duckdb::ScalarMacroCatalogEntry>().macros)
                check(*macro->Cast<duckdb::ScalarMacroFunction>().expression, macros + 1);
            return;
        }
        const auto is_pure = [](const duckdb::ScalarFunction& function) {
            return function.GetStability() == duckdb::FunctionStability::CONSISTENT;
        };
        if (entry->type != duckdb::CatalogType::SCALAR_FUNCTION_ENTRY ||
            !std::ranges::all_of(
                entry->Cast<duckdb::ScalarFunctionCatalogEntry>().functions.functions, is_pure))
            reject_part("the function " + name);
    }

    duckdb::ClientContext& context_;
    const bool is_default_;
    const bool is_generation_;
    std::vector<std::string> sequences_;
};

duckdb::unique_ptr<ParsedExpression> read_checked(duckdb::ClientContext& context,
                                                  std::string_view sql, Judge& judge) {
    check_parse_cost(sql);
    // Other statements embed the text. Parsing it alone rejects unbalanced parentheses.
    duckdb::Parser parser(context.GetParserOptions());
    const std::string query = "SELECT " + std::string(sql) + "\nAS checked";
    const PostgresSql written(query);
    parse_with_keyword_retry(parser, written.for_parser());
    auto* const statement = parser.statements.size() == 1 ? parser.statements[0].get() : nullptr;
    const bool is_select = statement && statement->type == duckdb::StatementType::SELECT_STATEMENT;
    const duckdb::SelectNode* const select =
        is_select ? as_plain_select(*statement->Cast<duckdb::SelectStatement>().node) : nullptr;
    if (select == nullptr || select->select_list.size() != 1 || select->where_clause ||
        !select->modifiers.empty() ||
        select->from_table->type != duckdb::TableReferenceType::EMPTY_FROM ||
        select->select_list[0]->GetAlias() != "checked")
        raise(sqlstate::kSyntaxError, "expected a single expression: " + std::string(sql));
    auto expression = select->select_list[0]->Copy();
    expression->ClearAlias();
    PostgresSql(written.located_text(*statement)).translate(expression);
    judge.check(*expression);
    if (SessionState::of(context)) translate_domain_casts(context, log_of, expression);
    return expression;
}

/// Macros need no check: the binder resolves each function in their bodies.
bool has_side_effects(const duckdb::CatalogEntry& entry, const std::string& name) {
    // query() takes computed SQL, so the tables that it reads are unknown.
    if (entry.type == duckdb::CatalogType::TABLE_FUNCTION_ENTRY) return name == "query";
    if (entry.type != duckdb::CatalogType::SCALAR_FUNCTION_ENTRY) return false;
    const auto is_name = [&](const char* other) { return name == other; };
    const bool is_harmless = std::ranges::any_of(kCircumstances, is_name) ||
                             (std::ranges::any_of(kGenerators, is_name) && name != "nextval") ||
                             name == "error" || name == "sparql_random_value" ||
                             name == "cypher_budget";
    const auto is_volatile = [](const duckdb::ScalarFunction& function) {
        return function.GetStability() == duckdb::FunctionStability::VOLATILE;
    };
    const auto& overloads = entry.Cast<duckdb::ScalarFunctionCatalogEntry>().functions.functions;
    return !is_harmless && (acts(name) || std::ranges::any_of(overloads, is_volatile));
}

/// Returns a row of NULLs with the table's columns. Unlike the table, it needs no privilege.
TableTree null_row(duckdb::ClientContext& context, const contract::Topic& table) {
    SelectTree row = select_of("SELECT 1");
    for (const contract::Field& field : table.fields) {
        row->select_list.push_back(
            duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(type_of(context, field))));
        row->select_list.back()->SetAlias(field.name);
    }
    return as_table(std::move(row), table.name);
}

/// For a default, `row` is null and `type` is the column's.
void bind_checked(duckdb::ClientContext& context, std::string_view sql, Judge& judge, TableTree row,
                  const duckdb::LogicalType& type = {}) {
    SelectTree select = select_of("SELECT 1", std::move(row));
    ExpressionTree& value = select->select_list[0] = read_checked(context, sql, judge);
    if (type.IsTemporal())
        value = duckdb::make_uniq<duckdb::CastExpression>(type, std::move(value));
    const auto binder = duckdb::Binder::CreateBinder(context);
    binder->SetCatalogLookupCallback([&](duckdb::CatalogEntry& entry) {
        using enum duckdb::CatalogType;
        const std::string name = lower_ascii(plain_name(entry.name));
        const bool is_relation = entry.type == TABLE_ENTRY || entry.type == VIEW_ENTRY;
        if (is_relation || (entry.temporary && !entry.internal))
            judge.reject_part("a reference to " + name);
        if (name == "nextval" ? judge.sequences().empty() : has_side_effects(entry, name))
            judge.reject_part("the function " + name);
    });
    const duckdb::unique_ptr<duckdb::SQLStatement> statement = statement_of(std::move(select));
    reject_relative_times(*binder->Bind(*statement).plan);
}

/// Implements `Generation::Bind`.
duckdb::unique_ptr<duckdb::LogicalOperator> bind_generation(
    duckdb::ClientContext& context, const contract::Topic& table, const contract::Field& column,
    const std::vector<std::size_t>& inputs) {
    const auto fitted = [](ExpressionTree value, const contract::Field& field) {
        if (!ddl::has_modifier(field.type)) return value;
        return call_of(builtin_name(kFitFunction).c_str(), std::move(value),
                       duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(field.type)));
    };
    // The inputs are not constants, because the binder would fold the calls that take them.
    duckdb::vector<duckdb::LogicalType> types;
    for (const std::size_t input : inputs) types.push_back(type_of(context, table.fields[input]));
    types.emplace_back(duckdb::LogicalTypeId::BOOLEAN);
    duckdb::ColumnDataCollection no_rows(duckdb::Allocator::DefaultAllocator(), types);
    const auto names = numbered_names("c", types.size());
    SelectTree row = select_of("SELECT 1", as_table(no_rows, "inputs", names));
    if (!inputs.empty()) row->select_list.clear();
    for (std::size_t i = 0; i < inputs.size(); ++i) {
        const contract::Field& input = table.fields[inputs[i]];
        row->select_list.push_back(fitted(column_named("inputs", names[i]), input));
        row->select_list.back()->SetAlias(input.name);
    }
    Judge judge(context, false, true);
    SelectTree select = select_of("SELECT 1", as_table(std::move(row), "dlog_generation"));
    select->select_list[0] =
        fitted(duckdb::make_uniq<duckdb::CastExpression>(
                   type_of(context, column), read_checked(context, column.generation, judge)),
               column);
    const duckdb::unique_ptr<duckdb::SQLStatement> statement = statement_of(std::move(select));
    infer_literal_types(*statement);
    const auto binder = duckdb::Binder::CreateBinder(context);
    // Keywords such as CURRENT_USER are parsed as columns, so only the binder finds their function.
    binder->SetCatalogLookupCallback([&](duckdb::CatalogEntry& entry) {
        const std::string name = lower_ascii(plain_name(entry.name));
        if (name.starts_with("current_") || name.ends_with("user") || name == "version" ||
            std::ranges::count(kCircumstances, name) > 0 || has_side_effects(entry, name))
            reject_mutable("the function " + name);
    });
    auto plan = binder->Bind(*statement).plan;
    check_immutable(*plan);
    // These passes give every statement PostgreSQL's semantics.
    apply_char_padding(context, plan);
    correct_nested_nulls(*binder, *plan);
    cast_row_fields(context, *plan);
    read_literals(context, *plan);
    correct_json_order(context, *plan);
    correct_text_casts(context, *plan);
    return plan;
}

/// Caches a session's passed checks. A change of settings or ACLs invalidates the entry.
class PassedChecks : public duckdb::ClientContextState {
  public:
    static void run_once(duckdb::ClientContext& context, const contract::TopicPtr& table,
                         const std::string& expression, const std::function<void()>& check) {
        constexpr std::size_t kPassedMax = 256;
        auto& passed = context.registered_state->GetOrCreate<PassedChecks>("dlog_passed")->passed_;
        if (passed.size() >= kPassedMax) passed.clear();
        auto& checked = passed[table->name + ' ' + expression];
        if (checked.lock() == table) return;
        const TenantTypesOnly scope(*table);
        check();
        checked = table;
    }

  private:
    std::map<std::string, std::weak_ptr<const contract::Topic>> passed_;
};

}  // namespace

void forbid_side_effects(duckdb::Binder& binder, const std::string& subject) {
    binder.SetCatalogLookupCallback(
        [subject, outer = binder.EntryRetriever().GetCallback()](duckdb::CatalogEntry& entry) {
            const std::string name = lower_ascii(plain_name(entry.name));
            if (is_user_function(entry)) reject_user_function(subject, name);
            if (has_side_effects(entry, name))
                raise(sqlstate::kInsufficientPrivilege, subject + " may not call " + name,
                      "It runs with the privileges of the querying user, so it must be read-only.");
            if (outer) outer(entry);
        });
}

void check_row_expression(duckdb::ClientContext& context, const contract::TopicPtr& table,
                          const std::string& sql) {
    PassedChecks::run_once(context, table, "CHECK " + sql, [&] {
        Judge judge(context, false);
        bind_checked(context, sql, judge, null_row(context, *table));
    });
}

GenerationPtr generation_of(duckdb::ClientContext& context, const contract::Topic& table,
                            std::size_t field) {
    const contract::Field& column = table.fields.at(field);
    const TenantTypesOnly scope(table);
    try {
        return Generation::of(context, table, field, [&](auto& own_context, const auto& inputs) {
            return bind_generation(own_context, table, column, inputs);
        });
    } catch (const std::exception& thrown) {
        contract::Error error = error_from(duckdb::ErrorData(thrown), {});
        error.position = 0;
        error.detail += (error.detail.empty() ? "" : " ") +
                        ("Change the expression of column " + ddl::quoted(column.name) + '.');
        raise(error);
    }
}

std::vector<GenerationPtr> generations_of(duckdb::ClientContext& context,
                                          const contract::Topic& table) {
    std::vector<GenerationPtr> generations;
    for (std::size_t i = 0; i < table.fields.size(); ++i)
        generations.push_back(table.fields[i].is_generated() ? generation_of(context, table, i)
                                                             : nullptr);
    return generations;
}

void check_default(duckdb::ClientContext& context, const contract::TopicPtr& table,
                   const contract::Field& column) {
    if (column.is_generated())
        generation_of(context, *table,
                      static_cast<std::size_t>(table->find_field(column.name) - &table->fields[0]));
    if (column.default_value.empty()) return;
    try {
        PassedChecks::run_once(context, table, "DEFAULT " + column.default_value, [&] {
            Judge judge(context, true);
            bind_checked(context, column.default_value, judge, nullptr, type_of(context, column));
            for (const std::string& sequence : judge.sequences())
                check_sequence_use(context, *table, column, sequence);
        });
    } catch (const std::exception& thrown) {
        contract::Error error = error_from(duckdb::ErrorData(thrown), {});
        error.detail = "Change or drop the default of column " + ddl::quoted(column.name) + '.';
        raise(error);
    }
}

duckdb::unique_ptr<ParsedExpression> default_of(duckdb::ClientContext& context,
                                                const contract::Field& field) {
    if (field.default_value.empty()) return nullptr;
    try {
        Judge judge(context, true);
        return read_checked(context, field.default_value, judge);
    } catch (const std::exception&) {
        return expression_of("NULL");
    }
}

}  // namespace dlog::duck
