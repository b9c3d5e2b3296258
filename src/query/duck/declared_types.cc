#include "duck/declared_types.h"

#include <algorithm>
#include <map>

#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/parameter_expression.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>

#include "base/sql_lexer.h"
#include "duck/column_names.h"
#include "duck/statement_walk.h"
#include "duck/table.h"
#include "forms/fields.h"
#include "forms/types.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalOperator;
using engine::Type;
using Operator = duckdb::LogicalOperatorType;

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

/// Follows the columns of a plan to the topics that they are read from.
class Origins {
  public:
    explicit Origins(const LogicalOperator& plan) { add(plan); }

    /// Returns null for a column that is computed.
    const engine::Field* field_of(duckdb::ColumnBinding binding) const {
        const auto found = by_index_.find(binding.table_index);
        if (found == by_index_.end()) return nullptr;
        const LogicalOperator& source = *found->second;
        if (source.type == Operator::LOGICAL_INSERT)
            return field_in(&source.Cast<duckdb::LogicalInsert>().table, binding.column_index);
        if (source.type == Operator::LOGICAL_GET) {
            const auto& get = source.Cast<duckdb::LogicalGet>();
            if (binding.column_index >= get.GetColumnIds().size()) return nullptr;
            return field_in(get.GetTable().get(),
                            get.GetColumnIds()[binding.column_index].GetPrimaryIndex());
        }
        const auto& expressions = source.type == Operator::LOGICAL_PROJECTION
                                      ? source.expressions
                                      : source.Cast<duckdb::LogicalAggregate>().groups;
        if (binding.column_index >= expressions.size()) return nullptr;
        const duckdb::Expression& expression = *expressions[binding.column_index];
        if (expression.GetExpressionClass() != duckdb::ExpressionClass::BOUND_COLUMN_REF)
            return nullptr;
        return field_of(expression.Cast<duckdb::BoundColumnRefExpression>().binding);
    }

  private:
    void add(const LogicalOperator& plan) {
        if (plan.type == Operator::LOGICAL_PROJECTION)
            by_index_[plan.Cast<duckdb::LogicalProjection>().table_index] = &plan;
        if (plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY)
            by_index_[plan.Cast<duckdb::LogicalAggregate>().group_index] = &plan;
        if (plan.type == Operator::LOGICAL_GET)
            by_index_[plan.Cast<duckdb::LogicalGet>().table_index] = &plan;
        if (plan.type == Operator::LOGICAL_INSERT &&
            plan.Cast<duckdb::LogicalInsert>().return_chunk)
            by_index_[plan.Cast<duckdb::LogicalInsert>().table_index] = &plan;
        for (const auto& child : plan.children) add(*child);
    }

    static const engine::Field* field_in(const duckdb::TableCatalogEntry* entry,
                                         duckdb::column_t column) {
        const auto* const table = dynamic_cast<const LogTable*>(entry);
        if (table == nullptr || table->source(column) < Source::kField) return nullptr;
        return &table->topic()->fields.at(field_index(table->source(column)));
    }

    std::map<duckdb::idx_t, const LogicalOperator*> by_index_;
};

bool can_say_more(const engine::Column& column) {
    return column.type == Type::kText || column.type == Type::kInt64 ||
           (column.type >= Type::kTime && column.type <= Type::kNumeric);
}

}  // namespace

void declare(engine::Column& column, std::string_view declared) {
    if (!can_say_more(column)) return;
    const Declared read = read_type(declared);
    if (read.type == nullptr || read.type->stored != column.type) return;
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
        const Origins origins(*plan);
        const auto bindings = plan->GetColumnBindings();
        for (std::size_t i = 0; i < columns.size() && bindings.size() == columns.size(); ++i) {
            const engine::Field* const field = origins.field_of(bindings[i]);
            // A cast to the same type of DuckDB's is not in the plan.
            if (field != nullptr && cast_type_text(statement, expressions[i]).empty())
                declare(columns[i], field->type);
        }
    }
    for (std::size_t i = 0; i < columns.size(); ++i)
        if (const auto type = cast_type_text(statement, expressions[i]); !type.empty())
            declare(columns[i], type);
}

void declare_parameters(std::span<engine::Column> parameters, duckdb::SQLStatement& statement) {
    if (std::ranges::count(parameters, Type::kInt64, &engine::Column::type) == 0) return;
    StatementWalk walk;
    walk.at_expression = [&](StatementWalk::ExpressionPtr& expression) {
        const std::string_view type = cast_type_text(statement, expression.get());
        if (type.empty() || postgres_name(type) != "oid") return;
        const duckdb::ParsedExpression& value = *expression->Cast<duckdb::CastExpression>().child;
        if (value.GetExpressionClass() != duckdb::ExpressionClass::PARAMETER) return;
        const auto number =
            statement.named_param_map.at(value.Cast<duckdb::ParameterExpression>().identifier);
        if (number > 0 && number <= parameters.size()) declare(parameters[number - 1], type);
    };
    walk.visit(statement);
}

std::string_view postgres_name(std::string_view declared) {
    const forms::PgType* const type = read_type(declared).type;
    return type == nullptr ? std::string_view() : type->name;
}

}  // namespace dlog::duck
