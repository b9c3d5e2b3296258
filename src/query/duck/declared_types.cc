#include "duck/declared_types.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/parameter_expression.hpp>
#include <duckdb/planner/expression/bound_case_expression.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression/bound_operator_expression.hpp>
#include <duckdb/planner/operator/logical_cteref.hpp>

#include "base/sql_lexer.h"
#include "duck/column_names.h"
#include "duck/plan_expressions.h"
#include "duck/statement_walk.h"
#include "duck/table.h"
#include "forms/fields.h"
#include "forms/types.h"
#include "pgcatalog/catalog.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalOperator;
using engine::Type;
using Expressions = duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>;

/// PostgreSQL adds the size of a value's header to the lengths of texts and numbers.
constexpr std::int32_t kHeaderBytes = 4;

struct Declared {
    const forms::PgType* type = nullptr;
    /// The numbers in parentheses behind its name; -1 for those that are not there.
    std::int32_t first = -1;
    std::int32_t second = -1;
};

Declared read_type(std::string_view text) {
    SqlLexer lexer(text);
    const SqlToken word = lexer.next();
    SqlToken next = lexer.next();
    const bool is_varying = next.is("varying");
    if (is_varying) next = lexer.next();
    Declared declared;
    std::string name = word.value();
    if (word.is("char") || word.is("character")) name = is_varying ? "varchar" : "bpchar";
    if (word.is("bit") && is_varying) name = "varbit";
    if (word.is("decimal") || word.is("dec")) name = "numeric";
    if (word.is("char") || word.is("character") || word.is("bit"))
        declared.first = is_varying ? -1 : 1;
    const auto take_number = [&] {
        const auto number = forms::number_in<std::uint32_t>(lexer.next().text).value_or(0);
        next = lexer.next();
        return static_cast<std::int32_t>(std::min(number, 1U << 24));
    };
    if (next.is_sign('(')) {
        declared.first = take_number();
        if (next.is_sign(',')) declared.second = take_number();
        next = lexer.next();
    }
    if ((word.is("time") || word.is("timestamp")) && next.is("with")) name += "tz";
    declared.type = forms::find_type(name);
    return declared;
}

std::int32_t modifier_of(const Declared& declared) {
    const std::string_view name = declared.type->name;
    if (declared.first < 0) return -1;
    if (name == "varchar" || name == "bpchar") return declared.first + kHeaderBytes;
    if (name != "numeric") return declared.first;
    return (std::min(declared.first, 1000) << 16 | std::max(declared.second, 0)) + kHeaderBytes;
}

/// Follows the columns of a plan to the topics and the tables of the catalog that they are read
/// from. Its functions return a declared type, which is empty for what is computed.
class Origins {
  public:
    explicit Origins(LogicalOperator& plan) { add(plan); }

    std::string_view type_of(duckdb::ColumnBinding binding) {
        const auto [known, is_new] =
            types_.try_emplace({binding.table_index, binding.column_index});
        const auto source = by_index_.find(binding.table_index);
        if (is_new && source != by_index_.end()) known->second = type_in(*source->second, binding);
        return known->second;
    }

  private:
    void add(LogicalOperator& plan) {
        for (const duckdb::idx_t index : plan.GetTableIndex()) by_index_[index] = &plan;
        for (const auto& child : plan.children) add(*child);
    }

    std::string_view type_in(LogicalOperator& source, duckdb::ColumnBinding binding) {
        const duckdb::idx_t column = binding.column_index;
        switch (source.type) {
            case Operator::LOGICAL_GET:
                return type_in(source.Cast<duckdb::LogicalGet>(), column);
            case Operator::LOGICAL_INSERT: {
                const auto& insert = source.Cast<duckdb::LogicalInsert>();
                return insert.return_chunk ? field_type(&insert.table, column) : "";
            }
            case Operator::LOGICAL_PROJECTION:
                return type_at(source.expressions, column);
            case Operator::LOGICAL_AGGREGATE_AND_GROUP_BY: {
                const auto& aggregate = source.Cast<duckdb::LogicalAggregate>();
                if (binding.table_index == aggregate.group_index)
                    return type_at(aggregate.groups, column);
                return binding.table_index == aggregate.aggregate_index
                           ? type_at(source.expressions, column)
                           : "";
            }
            case Operator::LOGICAL_CTE_REF:
                return type_of({source.Cast<duckdb::LogicalCTERef>().cte_index, column});
            case Operator::LOGICAL_MATERIALIZED_CTE:
            case Operator::LOGICAL_RECURSIVE_CTE: {
                // As in PostgreSQL, the part that is not recursive gives the types.
                const auto bindings = source.children.at(0)->GetColumnBindings();
                return column < bindings.size() ? type_of(bindings[column]) : "";
            }
            default:
                return {};
        }
    }

    static std::string_view type_in(const duckdb::LogicalGet& get, duckdb::idx_t place) {
        if (place >= get.GetColumnIds().size()) return {};
        const duckdb::column_t column = get.GetColumnIds()[place].GetPrimaryIndex();
        if (get.function.name != "dlog_catalog") return field_type(get.GetTable().get(), column);
        const auto* const table = pgcatalog::find_system_relation(get.parameters.at(0).ToString(),
                                                                  get.parameters.at(1).ToString());
        if (table == nullptr || column >= table->columns.size()) return {};
        // asyncpg cannot read the catalog unless these two have their types.
        const forms::PgType* const type = forms::find_type(table->columns[column].type.oid);
        return type == nullptr        ? ""
               : type->name == "oid"  ? "oid"
               : type->name == "char" ? "\"char\""
                                      : "";
    }

    static std::string_view field_type(const duckdb::TableCatalogEntry* entry,
                                       duckdb::column_t column) {
        const auto* const table = dynamic_cast<const LogTable*>(entry);
        if (table == nullptr || table->source(column) < Source::kField) return {};
        return table->topic()->fields.at(field_index(table->source(column))).type;
    }

    std::string_view type_at(const Expressions& expressions, duckdb::idx_t place) {
        return place < expressions.size() ? type_of(*expressions[place]) : "";
    }

    std::string_view type_of(const duckdb::Expression& expression) {
        using enum duckdb::ExpressionType;
        switch (expression.GetExpressionType()) {
            case BOUND_COLUMN_REF:
                return type_of(expression.Cast<duckdb::BoundColumnRefExpression>().binding);
            case BOUND_AGGREGATE: {
                // DuckDB puts first() around a subquery that gives one value.
                const auto& call = expression.Cast<duckdb::BoundAggregateExpression>();
                const bool keeps =
                    call.function.name == "array_agg" || call.function.name == "first";
                return keeps ? type_at(call.children, 0) : "";
            }
            case CASE_EXPR: {
                const auto& choice = expression.Cast<duckdb::BoundCaseExpression>();
                std::vector<const duckdb::Expression*> results = {choice.else_expr.get()};
                for (const auto& check : choice.case_checks)
                    results.push_back(check.then_expr.get());
                return common_type(results);
            }
            case OPERATOR_COALESCE: {
                std::vector<const duckdb::Expression*> results;
                for (const auto& child :
                     expression.Cast<duckdb::BoundOperatorExpression>().children)
                    results.push_back(child.get());
                return common_type(results);
            }
            default:
                return {};
        }
    }

    std::string_view common_type(const std::vector<const duckdb::Expression*>& results) {
        std::optional<std::string_view> common;
        for (const duckdb::Expression* const result : results) {
            if (has_no_value(*result)) continue;
            const std::string_view type = type_of(*result);
            if (common.value_or(type) != type) return {};
            common = type;
        }
        return common.value_or("");
    }

    /// NULL, or a call of error().
    static bool has_no_value(const duckdb::Expression& expression) {
        using enum duckdb::ExpressionClass;
        switch (expression.GetExpressionClass()) {
            case BOUND_CAST:
                return has_no_value(*expression.Cast<duckdb::BoundCastExpression>().child);
            case BOUND_CONSTANT:
                return expression.Cast<duckdb::BoundConstantExpression>().value.IsNull();
            case BOUND_FUNCTION:
                return expression.Cast<duckdb::BoundFunctionExpression>().function.name == "error";
            default:
                return false;
        }
    }

    std::map<duckdb::idx_t, LogicalOperator*> by_index_;
    std::map<std::pair<duckdb::idx_t, duckdb::idx_t>, std::string_view> types_;
};

bool can_say_more(const engine::Column& column) {
    return column.type == Type::kText || column.type == Type::kInt32 ||
           column.type == Type::kInt64 ||
           (column.type >= Type::kTime && column.type <= Type::kNumeric);
}

}  // namespace

void declare(engine::Column& column, std::string_view declared) {
    if (!can_say_more(column)) return;
    const Declared read = read_type(declared);
    if (read.type == nullptr) return;
    const bool is_of_catalog =
        read.type->form == forms::Form::kUnsigned && column.type == Type::kInt32;
    if (read.type->stored != column.type && !is_of_catalog) return;
    if (read.type != &forms::type_of(column.type)) column.oid = read.type->oid;
    column.modifier = modifier_of(read);
}

void declare_columns(std::span<engine::Column> columns, const duckdb::SQLStatement& statement,
                     LogicalOperator* plan) {
    if (std::ranges::none_of(columns, can_say_more)) return;
    const auto expressions = column_expressions(statement, columns.size());
    const bool has_rows = statement.type == duckdb::StatementType::SELECT_STATEMENT ||
                          statement.type == duckdb::StatementType::INSERT_STATEMENT;
    if (plan != nullptr && has_rows) {
        Origins origins(*plan);
        const auto bindings = plan->GetColumnBindings();
        for (std::size_t i = 0; i < columns.size() && bindings.size() == columns.size(); ++i) {
            // A cast to the same type of DuckDB's is not in the plan.
            if (cast_type_text(statement, expressions[i]).empty())
                declare(columns[i], origins.type_of(bindings[i]));
        }
    }
    for (std::size_t i = 0; i < columns.size(); ++i)
        if (const auto type = cast_type_text(statement, expressions[i]); !type.empty())
            declare(columns[i], type);
}

void declare_parameters(std::span<engine::Column> parameters, duckdb::SQLStatement& statement) {
    if (std::ranges::none_of(parameters, can_say_more)) return;
    StatementWalk walk;
    walk.at_expression = [&](const StatementWalk::ExpressionPtr& expression) {
        const std::string_view type = cast_type_text(statement, expression.get());
        if (type.empty()) return;
        const duckdb::ParsedExpression& child = *expression->Cast<duckdb::CastExpression>().child;
        if (child.GetExpressionClass() != duckdb::ExpressionClass::PARAMETER) return;
        const auto named =
            statement.named_param_map.find(child.Cast<duckdb::ParameterExpression>().identifier);
        if (named != statement.named_param_map.end() && named->second - 1 < parameters.size())
            declare(parameters[named->second - 1], type);
    };
    walk.visit(statement);
}

std::string_view postgres_name(std::string_view declared) {
    const forms::PgType* const type = read_type(declared).type;
    return type == nullptr ? std::string_view() : type->name;
}

}  // namespace dlog::duck
