#include "commands/sqlfunctions/calls.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <set>
#include <span>
#include <utility>

#include <duckdb/catalog/catalog_entry/scalar_function_catalog_entry.hpp>
#include <duckdb/catalog/catalog_entry/scalar_macro_catalog_entry.hpp>
#include <duckdb/catalog/catalog_entry/table_macro_catalog_entry.hpp>
#include <duckdb/function/scalar_macro_function.hpp>
#include <duckdb/function/table_macro_function.hpp>
#include <duckdb/main/external_dependencies.hpp>
#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression/bound_subquery_expression.hpp>
#include <duckdb/planner/operator/logical_delete.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>
#include <duckdb/planner/operator/logical_insert.hpp>
#include <duckdb/planner/operator/logical_merge_into.hpp>
#include <duckdb/planner/operator/logical_update.hpp>
#include <duckdb/planner/planner_extension.hpp>

#include "base/parse_number.h"
#include "base/sqlstate.h"
#include "commands/sqlfunctions/body.h"
#include "duck/errors.h"
#include "duck/plain_select.h"
#include "duck/plan_expressions.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "operators/side_effects.h"
#include "schema/pipeline.h"
#include "session/postgres_names.h"
#include "session/streamsession/pinned_log.h"
#include "statements/names/names.h"
#include "tables/authors.h"
#include "tables/catalog.h"
#include "tables/plan_copies.h"
#include "tables/stored_view.h"
#include "tables/table_expressions.h"
#include "tables/transaction.h"
#include "translate/expansion_limit.h"
#include "translate/statement_rules.h"

namespace dlog::duck {
namespace {

using duckdb::CatalogType;
using duckdb::ExpressionClass;
using duckdb::ParsedExpression;

constexpr const char* kBodyFunction = "dlog_function";
constexpr const char* kArgumentFunction = "dlog_argument";
constexpr const char* kImplicitFunction = "dlog_implicit";
constexpr std::size_t kCallDepthMax = 16;
/// An expression is inlined only if that makes at most this many copies of an argument.
constexpr std::size_t kArgumentCopiesMax = 32;
/// The expression nodes that the expansions of one statement may add.
constexpr std::size_t kExpandedNodesMax = 500'000;
/// Loading a function counts as this many nodes. A load that fails is repeated for each call.
constexpr std::size_t kLoadNodes = 500;

/// One overload, ready to be expanded.
struct FunctionBody : duckdb::DependencyItem {
    std::string name;
    routines::Routine routine;
    /// In the query, `$n` stands for an argument. In a cast, `$1` stands for the operand.
    duckdb::unique_ptr<duckdb::SelectStatement> query;
    /// For each input: its cast, its default or null, and how often the expansion uses it.
    ExpressionTrees casts;
    ExpressionTrees defaults;
    std::vector<std::size_t> uses;
    /// For each input: how often the expansion would evaluate a volatile argument.
    std::vector<std::size_t> evaluations;
    /// For each result column: its cast, with its name as the alias.
    ExpressionTrees outputs;
    std::size_t node_count = 0;
    bool is_inlined = false;
};
using FunctionBodyPtr = duckdb::shared_ptr<FunctionBody>;

struct LoadedFunction {
    std::unique_ptr<duckdb::CatalogEntry> scalar;
    std::unique_ptr<duckdb::CatalogEntry> table;  ///< null if the function returns one value
    std::size_t node_count = 0;
    std::size_t argument_copies = 1;
    /// The largest `argument_copies` of the functions that it calls, or 0 if it calls none.
    std::size_t callee_copies = 0;
    /// The tables that its VOLATILE overloads read, with their catalogs.
    std::set<std::string> volatile_reads;
};

/// The functions of the current statement. The binder refers to entries without owning them.
struct LoadedFunctions : duckdb::ClientContextState {
    static LoadedFunctions& of(duckdb::ClientContext& context) {
        return *context.registered_state->GetOrCreate<LoadedFunctions>("dlog_sql_functions");
    }
    using ClientContextState::QueryEnd;
    using ClientContextState::TransactionRollback;
    void QueryBegin(duckdb::ClientContext&) override { clear(); }
    void QueryEnd() override { clear(); }
    void TransactionCommit(duckdb::MetaTransaction&, duckdb::ClientContext&) override { clear(); }
    void TransactionRollback(duckdb::MetaTransaction&, duckdb::ClientContext&) override { clear(); }

    void clear() {
        if (!callers.empty()) return;
        by_definition.clear();
        volatile_reads.clear();
        node_count = caller_node_count = 0;
    }
    /// After an error the binder still binds the other operands, so all later calls must fail too.
    void charge(std::size_t nodes) {
        if ((node_count += nodes) <= kExpandedNodesMax) return;
        raise(sqlstate::kStatementTooComplex, "the SQL functions expand to too large a statement");
    }

    std::map<std::string, LoadedFunction> by_definition;
    /// The functions that are being loaded, by topic, the outermost first.
    std::vector<std::pair<std::string, LoadedFunction*>> callers;
    std::size_t node_count = 0;
    /// The largest body that calls a function. It may be that call's argument.
    std::size_t caller_node_count = 0;
    /// The `LoadedFunction::volatile_reads` of the functions that the statement calls.
    std::set<std::string> volatile_reads;
};

// ---- Writes

std::string name_with_catalog(duckdb::CatalogEntry& table) {
    return table.ParentCatalog().GetName() + '.' + table.name;
}

duckdb::TableCatalogEntry* table_written_by(duckdb::LogicalOperator& plan) {
    switch (plan.type) {
        case Operator::LOGICAL_INSERT:
            return &plan.Cast<duckdb::LogicalInsert>().table;
        case Operator::LOGICAL_UPDATE:
            return &plan.Cast<duckdb::LogicalUpdate>().table;
        case Operator::LOGICAL_DELETE:
            return &plan.Cast<duckdb::LogicalDelete>().table;
        case Operator::LOGICAL_MERGE_INTO:
            return &plan.Cast<duckdb::LogicalMergeInto>().table;
        default:
            return nullptr;
    }
}

/// In PostgreSQL, a VOLATILE function sees the rows that its statement has already written
/// (§38.7). Here it cannot, so a write to a table that such a function reads fails at its second
/// row.
void limit_writes_to_one_row(duckdb::LogicalOperator& plan, const std::set<std::string>& tables) {
    for (const auto& child : plan.children) limit_writes_to_one_row(*child, tables);
    duckdb::TableCatalogEntry* const table = table_written_by(plan);
    if (table == nullptr || plan.children.empty() || !tables.contains(name_with_catalog(*table)))
        return;
    const auto count = std::make_shared<std::atomic<std::size_t>>();
    duckdb::ScalarFunction check(
        "dlog_one_row", {}, duckdb::LogicalType::BOOLEAN,
        [count](duckdb::DataChunk& rows, duckdb::ExpressionState&, duckdb::Vector& result) {
            if ((*count += rows.size()) > 1)
                reject(
                    "a statement cannot write several rows of a table that one of its VOLATILE "
                    "functions reads",
                    "Declare the function STABLE if it need not see the statement's own changes.");
            result.Reference(duckdb::Value::BOOLEAN(true));
        });
    check.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    check.SetVolatile();
    // The planning of a write expects a projection as its input.
    auto& written = plan.children[0];
    auto& input = written->type == Operator::LOGICAL_PROJECTION ? written->children[0] : written;
    // The arguments keep the optimizer from moving the filter below a join.
    input->ResolveOperatorTypes();
    check.arguments = input->types;
    BoundArguments columns;
    for (const duckdb::ColumnBinding& column : input->GetColumnBindings())
        columns.push_back(duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
            input->types[columns.size()], column));
    auto filter =
        duckdb::make_uniq<duckdb::LogicalFilter>(duckdb::make_uniq<duckdb::BoundFunctionExpression>(
            duckdb::LogicalType::BOOLEAN, std::move(check), std::move(columns), nullptr));
    filter->AddChild(std::move(input));
    input = std::move(filter);
}

void check_volatile_reads(duckdb::PlannerExtensionInput& input, duckdb::BoundStatement& statement) {
    const auto tables = std::exchange(LoadedFunctions::of(input.context).volatile_reads, {});
    if (!tables.empty() && statement.plan) limit_writes_to_one_row(*statement.plan, tables);
}

// ---- Arguments

/// `dlog_argument(value, function, is_moved)` is `value`, if evaluating it any number of times is
/// right. `is_moved` says that it is evaluated in another SELECT than the call. If `is_moved` is
/// NULL, the value is evaluated once and in place, so that only its size is checked.
BoundPtr bind_argument(duckdb::FunctionBindExpressionInput& input) {
    const auto constant = [&](std::size_t place) {
        if (!input.children[place]->IsFoldable()) reject("dlog_argument() is an internal function");
        return duckdb::ExpressionExecutor::EvaluateScalar(input.context, *input.children[place]);
    };
    const auto reject_argument = [&](const std::string& kind) {
        reject(kind + " cannot be an argument of the SQL function " + constant(1).ToString(),
               "Compute the value in a subquery in FROM, and pass its column.");
    };
    LoadedFunctions& state = LoadedFunctions::of(input.context);
    const duckdb::Value moved = constant(2);
    const auto check_volatility = [&](const BoundPtr& part) {
        // Each copy of an argument passes here, so this counts the growth of nested calls.
        state.charge(1);
        if (!moved.IsNull() && is_volatile_call(*part)) reject_argument("a volatile expression");
    };
    const bool is_moved = !moved.IsNull() && moved == duckdb::Value::BOOLEAN(true);
    duckdb::ExpressionIterator::EnumerateExpression(input.children[0], [&](BoundPtr& part) {
        check_volatility(part);
        if (part->GetExpressionClass() == ExpressionClass::BOUND_SUBQUERY)
            for_each_expression(*part->Cast<duckdb::BoundSubqueryExpression>().subquery.plan,
                                check_volatility);
        // Such a column is the result of an aggregate, such as count(*), over the wrong rows.
        if (is_moved && part->GetExpressionClass() == ExpressionClass::BOUND_COLUMN_REF &&
            part->Cast<duckdb::BoundColumnRefExpression>().depth == 0)
            reject_argument("an aggregate, window or set-returning function");
    });
    return std::move(input.children[0]);
}

/// Whether CAST would round or truncate a value that PostgreSQL does not convert implicitly. Other
/// differences must be accepted, because DuckDB types some expressions differently.
bool loses_information(const duckdb::LogicalType& from, const duckdb::LogicalType& to) {
    using enum duckdb::LogicalTypeId;
    if (from.id() == LIST && to.id() == LIST)
        return loses_information(duckdb::ListType::GetChildType(from),
                                 duckdb::ListType::GetChildType(to));
    if (to.id() == BOOLEAN) return from.IsNumeric();
    if (to.id() == DATE || to.id() == TIME)
        return from.id() == TIMESTAMP || from.id() == TIMESTAMP_TZ;
    return to.IsIntegral() &&
           (from.IsFloating() || (from.id() == DECIMAL && duckdb::DecimalType::GetScale(from) > 0));
}

/// `dlog_implicit(value, NULL::type, function)` is `value`, if a parameter of the type accepts it.
BoundPtr bind_implicit(duckdb::FunctionBindExpressionInput& input) {
    const duckdb::LogicalType& given = input.children[0]->return_type;
    const duckdb::LogicalType& wanted = input.children[1]->return_type;
    if (loses_information(given, wanted))
        raise(sqlstate::kUndefinedFunction,
              "function " + input.children[2]->ToString() +
                  " does not accept an argument of type " + given.ToString() +
                  " for a parameter of type " + wanted.ToString(),
              "You might need to add explicit type casts.");
    return std::move(input.children[0]);
}

/// Returns the zero-based number of a `$n`, or `npos` for another expression.
std::size_t parameter_place(const ParsedExpression& part) {
    if (part.GetExpressionClass() != ExpressionClass::PARAMETER) return std::string::npos;
    return parse_prefix<std::size_t>(part.Cast<duckdb::ParameterExpression>().identifier) - 1;
}

template <class Tree>
void substitute(Tree& tree, const ExpressionTrees& arguments) {
    StatementWalk walk;
    walk.at_expression = [&](ExpressionTree& part) {
        const std::size_t place = parameter_place(*part);
        if (place >= arguments.size()) return;
        const std::string alias = part->GetAlias();
        part = copy_of(*arguments[place]);
        part->SetAlias(alias);
    };
    walk.visit(tree);
}

/// Returns a copy of `pattern` in which `$1` is `value`.
ExpressionTree applied(const ParsedExpression& pattern, ExpressionTree value) {
    ExpressionTree result = pattern.Copy();
    ExpressionTrees arguments;
    arguments.push_back(std::move(value));
    substitute(result, arguments);
    return result;
}

ExpressionTree checked_argument(const FunctionBody& body, std::size_t place,
                                const ParsedExpression& given) {
    using duckdb::ConstantExpression;
    const ParsedExpression& cast = *body.casts.at(place);
    ExpressionTree value = applied(
        cast, call_of(kImplicitFunction, copy_of(given), applied(cast, expression_of("NULL")),
                      duckdb::make_uniq<ConstantExpression>(duckdb::Value(body.name))));
    if (body.is_inlined && body.uses[place] < 2) return value;
    const duckdb::Value is_moved = body.is_inlined && body.evaluations[place] < 2
                                       ? duckdb::Value(duckdb::LogicalType::BOOLEAN)
                                       : duckdb::Value::BOOLEAN(!body.is_inlined);
    return call_of(kArgumentFunction, std::move(value),
                   duckdb::make_uniq<ConstantExpression>(duckdb::Value(body.name)),
                   duckdb::make_uniq<ConstantExpression>(is_moved));
}

/// Returns the condition under which the function runs, or null if it needs none.
ExpressionTree strict_condition(const FunctionBody& body, const ExpressionTrees& arguments) {
    ExpressionTree condition;
    for (std::size_t i = 0; i < arguments.size(); ++i)
        if (body.routine.is_strict)
            add_condition(condition, expression_of("$1 IS NOT NULL", {arguments[i].get()}));
        else if (body.uses[i] == 0)  // It must still be bound, because it may be an aggregate.
            add_condition(condition, expression_of("$1 IS NULL OR true", {arguments[i].get()}));
    return condition;
}

// ---- Expansions

ExpressionTree inlined_call(const FunctionBody& body, const ExpressionTrees& given) {
    ExpressionTrees arguments;
    for (std::size_t i = 0; i < given.size(); ++i)
        arguments.push_back(checked_argument(body, i, *given[i]));
    ExpressionTree value = copy_of(*body.query->node->Cast<duckdb::SelectNode>().select_list[0]);
    substitute(value, arguments);
    value = applied(*body.outputs[0], std::move(value));
    value->ClearAlias();
    const ExpressionTree condition = strict_condition(body, arguments);
    if (!condition) return value;
    return expression_of("CASE WHEN $1 THEN $2 END", {condition.get(), value.get()});
}

/// Implements step 4.
SelectTree rows_of_call(duckdb::ClientContext& context, const FunctionBody& body,
                        const ExpressionTrees& given) {
    SelectTree computed = select_of("SELECT 1");
    ExpressionTrees arguments;
    for (std::size_t i = 0; i < given.size(); ++i) {
        ExpressionTree& value = arguments.emplace_back(checked_argument(body, i, *given[i]));
        bool is_constant_value = true;
        StatementWalk walk;
        walk.at_expression = [&](const ExpressionTree& part) {
            const ExpressionClass kind = part->GetExpressionClass();
            is_constant_value &= kind != ExpressionClass::COLUMN_REF &&
                                 kind != ExpressionClass::SUBQUERY &&
                                 kind != ExpressionClass::WINDOW;
            LoadedFunctions::of(context).charge(body.uses[i]);
        };
        walk.visit(value);
        if (is_constant_value) continue;
        const std::string column = '$' + std::to_string(computed->select_list.size());
        computed->select_list.push_back(std::exchange(value, column_named("dlog_given", column)));
    }
    const auto query = statement_of(body.query->node->Copy());
    substitute(*query, arguments);
    const auto columns = numbered_names("c", body.outputs.size());
    SelectTree rows = select_of("SELECT 1", as_table(std::move(query->node), "dlog_body", columns));
    if (const std::size_t count = computed->select_list.size(); count > 1) {
        auto own = std::exchange(rows->from_table, as_table(std::move(computed), "dlog_given",
                                                            numbered_names("$", count)));
        add_join(*rows, std::move(own), duckdb::JoinRefType::CROSS, duckdb::JoinType::INNER, {});
    }
    rows->where_clause = strict_condition(body, arguments);
    rows->select_list.clear();
    for (std::size_t i = 0; i < columns.size(); ++i) {
        ExpressionTree value = column_named("dlog_body", columns[i]);
        // A function that returns one row returns NULLs if its query finds none.
        if (!body.routine.returns_set && body.routine.returns_row())
            value = call_of("first", std::move(value));
        rows->select_list.push_back(applied(*body.outputs[i], std::move(value)));
    }
    return rows;
}

TableTree bind_function_body(duckdb::ClientContext& context,
                             duckdb::TableFunctionBindInput& input) {
    const auto& attached = input.ref.external_dependency;
    if (!attached) raise(sqlstate::kUndefinedFunction, "function dlog_function() does not exist");
    const auto& body = attached->GetDependency(kBodyFunction)->Cast<FunctionBody>();
    const ParsedExpression& given = *input.ref.function->Cast<duckdb::FunctionExpression>().filter;
    return as_table(rows_of_call(context, body, given.Cast<duckdb::FunctionExpression>().children),
                    "dlog_rows");
}

/// Returns `select` with a call of `dlog_function()` as its FROM clause. The arguments are in the
/// call's FILTER clause, where DuckDB substitutes macro parameters, but which it does not bind.
SelectTree select_from_body(const std::string& select, const FunctionBodyPtr& body,
                            const ExpressionTrees& given) {
    ExpressionTrees arguments;
    for (const ExpressionTree& each : given) arguments.push_back(each->Copy());
    auto call = duckdb::make_uniq<duckdb::TableFunctionRef>();
    call->alias = "dlog_rows";
    call->function = call_of(kBodyFunction);
    call->function->Cast<duckdb::FunctionExpression>().filter =
        duckdb::make_uniq<duckdb::FunctionExpression>("row", std::move(arguments));
    call->external_dependency = duckdb::make_shared_ptr<duckdb::ExternalDependency>();
    call->external_dependency->AddDependency(kBodyFunction, body);
    return select_of(select, std::move(call));
}

ExpressionTree scalar_call(const FunctionBodyPtr& body, const ExpressionTrees& given) {
    if (body->is_inlined) return inlined_call(*body, given);
    const std::string value = body->routine.returns_row() ? "dlog_rows" : "#1";
    const bool is_set = body->routine.returns_set;
    auto query = duckdb::make_uniq<duckdb::SubqueryExpression>();
    query->subquery_type = duckdb::SubqueryType::SCALAR;
    query->subquery = statement_of(
        select_from_body("SELECT " + (is_set ? "list(" + value + ')' : value), body, given));
    return is_set ? call_of("unnest", ExpressionTree(std::move(query))) : std::move(query);
}

// ---- Loading

ExpressionTree translated_expression(duckdb::ClientContext& context, const std::string& sql) {
    const auto query = translated_body(context, "", {.is_standard = true, .body = sql});
    const duckdb::SelectNode* const select = as_plain_select(*query->node);
    if (select == nullptr || select->select_list[0]->HasSubquery())
        reject("a default or type of a function must be an expression without a subquery");
    return copy_of(*select->select_list[0]);
}

void add_outputs(duckdb::ClientContext& context, FunctionBody& body) {
    if (!body.routine.result_table.empty()) {
        const auto table = bind_table_alone(context, body.routine.result_table);
        for (std::size_t i = 0; i < table.names.size(); ++i) {
            auto value = duckdb::make_uniq<duckdb::ParameterExpression>();
            value->identifier = "1";
            body.outputs.push_back(
                duckdb::make_uniq<duckdb::CastExpression>(table.types[i], std::move(value)));
            body.outputs.back()->SetAlias(table.names[i]);
        }
        return;
    }
    auto outputs = body.routine.outputs();
    if (outputs.empty()) outputs.push_back({.type = body.routine.result});
    for (const routines::Parameter& output : outputs) {
        body.outputs.push_back(translated_expression(context, "CAST($1 AS " + output.type + ')'));
        body.outputs.back()->SetAlias(!output.name.empty() ? output.name
                                      : outputs.size() == 1
                                          ? body.name
                                          : "column" + std::to_string(body.outputs.size()));
    }
}

/// Adds the copies that the binder makes, as for nullif(), to the counts of each parameter. Returns
/// the number of nodes that it adds.
std::size_t count_copies(duckdb::QueryNode& query, std::vector<std::size_t>& counts) {
    std::size_t node_count = 0;
    ExpansionMeter meter;
    meter.at_node = [&](const ParsedExpression& part, std::size_t instances) {
        node_count += instances - 1;
        if (const std::size_t place = parameter_place(part); place < counts.size())
            counts[place] += instances - 1;
    };
    meter.add(query);
    return node_count;
}

/// BETWEEN does not copy a volatile operand, so it then counts as an ordinary call.
void count_evaluations(FunctionBody& body) {
    const auto query = statement_of(body.query->node->Copy());
    StatementWalk walk;
    walk.at_expression = [](ExpressionTree& part) {
        if (part->GetExpressionClass() != ExpressionClass::BETWEEN) return;
        auto& between = part->Cast<duckdb::BetweenExpression>();
        part = call_of("between", std::move(between.input), std::move(between.lower),
                       std::move(between.upper));
    };
    walk.visit(*query);
    body.evaluations = body.uses;
    count_copies(*query->node, body.evaluations);
}

FunctionBodyPtr parse_function(duckdb::ClientContext& context, const std::string& name,
                               const routines::Routine& routine) {
    const auto body = duckdb::make_shared_ptr<FunctionBody>();
    body->name = name;
    body->routine = routine;
    body->query = translated_body(context, name, routine);
    for (const routines::Parameter& input : routine.inputs()) {
        body->casts.push_back(translated_expression(context, "CAST($1 AS " + input.type + ')'));
        body->defaults.push_back(input.default_value.empty()
                                     ? nullptr
                                     : translated_expression(context, input.default_value));
        body->uses.push_back(routine.is_strict ? 1 : 0);
    }
    add_outputs(context, *body);
    StatementWalk walk;
    walk.at_expression = [&](const ExpressionTree& part) {
        ++body->node_count;
        if (part->GetExpressionClass() != ExpressionClass::PARAMETER) return;
        if (parameter_place(*part) >= body->uses.size())
            raise("42P02", "there is no parameter " + part->ToString());  // undefined_parameter
        ++body->uses[parameter_place(*part)];
    };
    walk.visit(*body->query);
    count_evaluations(*body);
    body->node_count += count_copies(*body->query->node, body->uses);
    return body;
}

/// The LIMIT joins the query's own ORDER BY, because a correlated subquery loses its order.
void keep_first_row(duckdb::QueryNode& query) {
    auto& modifiers = query.modifiers;
    if (modifiers.empty() || modifiers.back()->type != duckdb::ResultModifierType::LIMIT_MODIFIER)
        modifiers.push_back(duckdb::make_uniq<duckdb::LimitModifier>());
    ExpressionTree& limit = modifiers.back()->Cast<duckdb::LimitModifier>().limit;
    limit = limit ? expression_of("least($1, 1)", {limit.get()}) : expression_of("1");
}

/// PostgreSQL converts a result by an assignment cast, which never parses a text.
void check_result_types(const duckdb::BoundStatement& query,
                        std::span<const duckdb::LogicalType> declared) {
    if (query.types.size() != declared.size())
        raise("42P13", "return type mismatch: the function is declared to return " +
                           std::to_string(declared.size()) + " columns, but its query has " +
                           std::to_string(query.types.size()));
    for (std::size_t i = 0; i < declared.size(); ++i) {
        const duckdb::LogicalType& type = declared[i];
        if (query.types[i] == duckdb::LogicalType::VARCHAR && !type.HasAlias() &&
            (type.IsNumeric() || type.IsTemporal() || type == duckdb::LogicalType::BOOLEAN))
            raise("42P13", "return type mismatch: the function is declared to return " +
                               type.ToString() + ", but its query returns text");
    }
}

/// Implements step 1, and decides whether the body is inlined.
void check_function(duckdb::ClientContext& context, const contract::Topic& topic,
                    FunctionBody& body, LoadedFunction& loaded) {
    SelectTree check = select_of("SELECT 1");
    ExpressionTrees nulls;
    for (std::size_t i = 0; i < body.casts.size(); ++i) {
        nulls.push_back(applied(*body.casts[i], expression_of("NULL")));
        check->select_list.push_back(body.defaults[i]
                                         ? applied(*body.casts[i], body.defaults[i]->Copy())
                                         : nulls.back()->Copy());
    }
    for (const ExpressionTree& output : body.outputs)
        check->select_list.push_back(applied(*output, expression_of("NULL")));
    bool is_volatile = false;
    const auto bind = [&](const duckdb::QueryNode& query) {
        is_volatile = false;
        const auto binder = duckdb::Binder::CreateBinder(context);
        binder->SetCatalogLookupCallback([&](duckdb::CatalogEntry& entry) {
            if (entry.type == CatalogType::TABLE_ENTRY && body.routine.volatility == 'v')
                loaded.volatile_reads.insert(name_with_catalog(entry));
            // `forbid_side_effects` rejects all other volatile functions.
            is_volatile |= entry.type == CatalogType::SCALAR_FUNCTION_ENTRY &&
                           (entry.name.contains("random") || entry.name.contains("uuid")) &&
                           entry.Cast<duckdb::ScalarFunctionCatalogEntry>()
                                   .functions.functions[0]
                                   .GetStability() == duckdb::FunctionStability::VOLATILE;
        });
        forbid_side_effects(*binder, "the function \"" + body.name + '"');
        limit_to_authors(*binder, topic.name, schema::AuthorList(topic.authors).of(topic.object));
        return bind_alone(*binder, query);
    };
    const auto types = bind(*check).types;
    const auto query = statement_of(body.query->node->Copy());
    substitute(*query, nulls);
    const duckdb::BoundStatement bound = bind(*query->node);
    check_result_types(bound, std::span(types).last(body.outputs.size()));
    if (body.routine.returns_set) return;
    const duckdb::SelectNode* const select = as_plain_select(*body.query->node);
    std::size_t copies = std::max<std::size_t>(loaded.callee_copies, 1);
    if (!body.uses.empty()) copies *= std::ranges::max(body.uses);
    body.is_inlined = select != nullptr && !body.routine.returns_row() &&
                      select->from_table->type == duckdb::TableReferenceType::EMPTY_FROM &&
                      bound.plan->type == Operator::LOGICAL_PROJECTION &&
                      select->modifiers.empty() && copies <= kArgumentCopiesMax &&
                      bound.plan->children[0]->type == Operator::LOGICAL_DUMMY_SCAN;
    if (body.is_inlined) {
        loaded.argument_copies = std::max(loaded.argument_copies, copies);
        return;
    }
    if (is_volatile)
        reject("a function that returns one row of a query cannot use random values",
               "Its query would not run again for each call. Declare it as RETURNS SETOF.");
    keep_first_row(*body.query->node);
}

void add_macros(const FunctionBodyPtr& body, duckdb::CreateMacroInfo& scalar,
                duckdb::CreateMacroInfo& table) {
    ExpressionTrees parameters;
    for (const routines::Parameter& input : body->routine.inputs())
        parameters.push_back(duckdb::make_uniq<duckdb::ColumnRefExpression>(
            input.name.empty() ? '$' + std::to_string(parameters.size() + 1) : input.name));
    scalar.macros.push_back(
        duckdb::make_uniq<duckdb::ScalarMacroFunction>(scalar_call(body, parameters)));
    table.macros.push_back(duckdb::make_uniq<duckdb::TableMacroFunction>(
        select_from_body("SELECT *", body, parameters)));
    for (duckdb::MacroFunction* const macro :
         {scalar.macros.back().get(), table.macros.back().get()})
        for (std::size_t i = 0; i < parameters.size(); ++i) {
            macro->parameters.push_back(parameters[i]->Copy());
            macro->types.emplace_back(duckdb::LogicalTypeId::UNKNOWN);
            if (body->defaults[i])
                macro->default_parameters[parameters[i]->GetName()] =
                    applied(*body->casts[i], body->defaults[i]->Copy());
        }
}

void load_function(duckdb::ClientContext& context, duckdb::SchemaCatalogEntry& parent,
                   const contract::Topic& topic, LoadedFunction& loaded) {
    duckdb::CreateMacroInfo scalar(CatalogType::MACRO_ENTRY);
    duckdb::CreateMacroInfo table(CatalogType::TABLE_MACRO_ENTRY);
    scalar.name = table.name =
        topic.name.substr(0, topic.name.size() - names::kFunctionEnding.size());
    const std::string name = scalar.name.substr(scalar.name.rfind('.') + 1);
    const auto overloads = value_or_raise(routines::parse_overloads(topic.object_definition()));
    for (const routines::Routine& routine : overloads) {
        const FunctionBodyPtr body = parse_function(context, name, routine);
        check_function(context, topic, *body, loaded);
        loaded.node_count = std::max(loaded.node_count, body->node_count);
        add_macros(body, scalar, table);
    }
    const routines::Routine& first = overloads[0];
    if (!first.returns_row() && (first.outputs().empty() || first.outputs()[0].name.empty()))
        table.tags[kColumnTakesAlias] = "";
    loaded.scalar =
        std::make_unique<duckdb::ScalarMacroCatalogEntry>(parent.catalog, parent, scalar);
    if (first.returns_set || first.returns_row() || !first.outputs().empty())
        loaded.table =
            std::make_unique<duckdb::TableMacroCatalogEntry>(parent.catalog, parent, table);
}

LoadedFunction& loaded_function(duckdb::ClientContext& context, duckdb::SchemaCatalogEntry& parent,
                                const contract::Topic& topic, const std::string& name) {
    LoadedFunctions& state = LoadedFunctions::of(context);
    if (std::ranges::any_of(state.callers, [&](auto& each) { return each.first == topic.name; }))
        reject("the SQL function " + name + " cannot be recursive", "Use WITH RECURSIVE.");
    if (state.callers.size() >= kCallDepthMax)
        raise(sqlstate::kStatementTooComplex, "SQL functions are nested too deeply");
    LoadedFunction& loaded = state.by_definition[topic.name + ' ' + topic.object];
    if (loaded.scalar) return loaded;
    state.charge(kLoadNodes);
    state.callers.emplace_back(topic.name, &loaded);
    try {
        load_function(context, parent, topic, loaded);
        state.callers.pop_back();
    } catch (const std::exception& thrown) {
        state.callers.pop_back();
        contract::Error error = error_from(duckdb::ErrorData(thrown), {});
        error.position = 0;
        if (error.detail.empty()) error.detail = "This is in the SQL function " + name + '.';
        raise(error);
    }
    if (loaded.callee_copies > 0)
        state.caller_node_count = std::max(state.caller_node_count, loaded.node_count);
    return loaded;
}

duckdb::CatalogEntry* find_sql_function(duckdb::ClientContext& context,
                                        duckdb::SchemaCatalogEntry& parent, CatalogType type,
                                        const std::string& name) {
    // DuckDB searches this catalog first, so any user could otherwise replace lower() for all.
    if (is_builtin_function(context, name)) return nullptr;
    const auto topic =
        value_or_raise(log_of(context).find(name + std::string(names::kFunctionEnding)));
    if (!topic || topic->object_kind() != "function" ||
        !topic->name.starts_with(names::database_topic(log_of(context).database())))
        return nullptr;
    // The two topics have separate ACLs, so the author of one must not capture calls of the other.
    if (const auto deployed = value_or_raise(log_of(context).find(schema::function_topic_of(name)));
        deployed && deployed->pipeline)
        raise(sqlstate::kAmbiguousFunction,
              name + " is the name of both an SQL function and a WebAssembly function",
              "Drop or rename one of them. Their topics are " + topic->name + " and " +
                  deployed->name + '.');
    value_or_raise(SessionState::of(context)->log->check_current(*topic));
    if (!topic->is_readable)
        raise(sqlstate::kInsufficientPrivilege, "permission denied for function " + name,
              "Calling it requires GRANT EXECUTE, which is Read on the topic " + topic->name + '.');
    if (dynamic_cast<PinnedLog*>(SessionState::of(context)->log.get()) != nullptr)
        reject("a live query cannot call the SQL function " + name,
               "Its definition may change. Write its expression in the query.");
    if (context.IsInterrupted()) throw duckdb::InterruptException();
    const LoadedFunction& loaded =
        loaded_function(context, parent, *with_present_names(topic, topics_of(context)), name);
    LoadedFunctions& state = LoadedFunctions::of(context);
    if (!state.callers.empty()) {
        std::size_t& copies = state.callers.back().second->callee_copies;
        copies = std::max(copies, loaded.argument_copies);
    }
    state.volatile_reads.insert_range(loaded.volatile_reads);
    state.charge(loaded.node_count + loaded.argument_copies * state.caller_node_count);
    return (type == CatalogType::TABLE_FUNCTION_ENTRY ? loaded.table : loaded.scalar).get();
}

}  // namespace

bool is_builtin_function(duckdb::ClientContext& context, const std::string& name) {
    return is_builtin_entry(context, CatalogType::MACRO_ENTRY, name) ||
           is_builtin_entry(context, CatalogType::TABLE_MACRO_ENTRY, name);
}

void reset_expansion_limit(duckdb::ClientContext& context) {
    LoadedFunctions& state = LoadedFunctions::of(context);
    state.node_count = 0;
    state.volatile_reads.clear();
}

void check_sql_function(duckdb::ClientContext& context, const std::string& name) {
    // A function that calls this one may have been loaded before this one changed.
    LoadedFunctions::of(context).clear();
    duckdb::Catalog::GetEntry(context, LogCatalog::kDatabase, DEFAULT_SCHEMA,
                              {CatalogType::SCALAR_FUNCTION_ENTRY, name});
}

void add_sql_functions(duckdb::DatabaseInstance& database) {
    duckdb::TableFunction body(kBodyFunction, {}, nullptr, nullptr);
    body.bind_replace = bind_function_body;
    add_table_function(database, std::move(body));
    duckdb::PlannerExtension extension;
    extension.post_bind_function = check_volatile_reads;
    duckdb::PlannerExtension::Register(duckdb::DBConfig::GetConfig(database), std::move(extension));
    using enum duckdb::LogicalTypeId;
    const duckdb::Connection connection(database);
    duckdb::ClientContext& context = *connection.context;
    const auto add_check = [&](const char* name, duckdb::vector<duckdb::LogicalType> types,
                               duckdb::function_bind_expression_t bind) {
        duckdb::ScalarFunction check(name, std::move(types), ANY, nullptr);
        check.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
        check.SetBindExpressionCallback(bind);
        duckdb::CreateScalarFunctionInfo info(check);
        duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
    };
    context.RunFunctionInTransaction([&] {
        add_check(kArgumentFunction, {ANY, VARCHAR, BOOLEAN}, bind_argument);
        add_check(kImplicitFunction, {ANY, ANY, VARCHAR}, bind_implicit);
        duckdb::Catalog::GetCatalog(context, LogCatalog::kDatabase)
            .Cast<LogCatalog>()
            .find_function = find_sql_function;
    });
}

}  // namespace dlog::duck
