#include "session/declared_types.h"

#include <algorithm>

#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/constant_expression.hpp>
#include <duckdb/parser/expression/parameter_expression.hpp>

#include "base/sql_words.h"
#include "builtins/engine/builtin.h"
#include "ddl/column_types.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "pgtypes/types.h"
#include "tables/column_origins.h"
#include "translate/column_names.h"
#include "translate/type_modifiers.h"

namespace dlog::duck {
namespace {

using contract::Type;

/// PostgreSQL adds the varlena header size to the type modifiers of string and numeric types.
constexpr std::int32_t kHeaderBytes = 4;

std::int32_t modifier_of(const DeclaredType& declared) {
    const std::string_view name = declared.type->name;
    if (declared.first < 0) return -1;
    if (name == "varchar" || name == "bpchar") return declared.first + kHeaderBytes;
    if (name != "numeric") return declared.first;
    return (std::min(declared.first, 1000) << 16 | std::max(declared.second, 0)) + kHeaderBytes;
}

bool can_say_more(const contract::Column& column) {
    return column.type == Type::kText || column.type == Type::kInt32 ||
           column.type == Type::kInt64 ||
           (column.type >= Type::kTime && column.type <= Type::kNumeric);
}

}  // namespace

void declare(contract::Column& column, std::string_view declared) {
    if (!can_say_more(column)) return;
    const DeclaredType read = parse_declared_type(declared);
    if (read.type == nullptr) return;
    const bool is_of_catalog =
        read.type->form == pgtypes::Form::kUnsigned && column.type == Type::kInt32;
    if (read.type->stored != column.type && !is_of_catalog) return;
    if (read.type != &pgtypes::type_of(column.type)) column.oid = read.type->oid;
    column.modifier = modifier_of(read);
}

void declare_columns(std::span<contract::Column> columns, const duckdb::SQLStatement& statement,
                     duckdb::LogicalOperator* plan) {
    if (std::ranges::none_of(columns, can_say_more)) return;
    const auto expressions = column_expressions(statement, columns.size());
    std::vector<std::string> found(columns.size());
    if (plan != nullptr && statement.type != duckdb::StatementType::EXPLAIN_STATEMENT) {
        ColumnOrigins origins(*plan);
        const auto bindings = plan->GetColumnBindings();
        for (std::size_t i = 0; i < columns.size() && bindings.size() == columns.size(); ++i)
            found[i] = origins.type_of(bindings[i]);
    }
    for (std::size_t i = 0; i < columns.size(); ++i) {
        // The plan omits a cast that leaves DuckDB's type unchanged. It does have a cast to
        // `bpchar`, which keeps the length of its operand.
        const std::string_view cast = cast_type_text(statement, expressions[i]);
        const bool is_bpchar = postgres_name(cast) == "bpchar" && ddl::is_padded(found[i]);
        declare(columns[i], cast.empty() || is_bpchar ? found[i] : cast);
    }
}

std::vector<std::size_t> padded_lengths(std::span<const contract::Column> columns) {
    static const std::int32_t bpchar = pgtypes::find_type("bpchar")->oid;
    std::vector<std::size_t> lengths;
    for (std::size_t i = 0; i < columns.size(); ++i) {
        if (columns[i].oid != bpchar || columns[i].modifier <= kHeaderBytes) continue;
        lengths.resize(columns.size());
        lengths[i] = static_cast<std::size_t>(columns[i].modifier - kHeaderBytes);
    }
    return lengths;
}

std::vector<std::size_t> columns_without_length(std::span<const contract::Column> columns,
                                                std::span<const duckdb::LogicalType> types) {
    static const std::int32_t bpchar = pgtypes::find_type("bpchar")->oid;
    std::vector<std::size_t> places;
    for (std::size_t i = 0; i < columns.size(); ++i)
        if ((columns[i].oid == bpchar && columns[i].modifier <= kHeaderBytes) ||
            contains_rows(types[i]))
            places.push_back(i);
    return places;
}

duckdb::unique_ptr<duckdb::SQLStatement> with_text_parameters(
    const duckdb::SQLStatement& statement, std::span<const duckdb::Value> parameters) {
    const auto ends_with_space = [](const duckdb::Value& value) {
        return value.type() == duckdb::LogicalType::VARCHAR && !value.IsNull() &&
               duckdb::StringValue::Get(value).ends_with(' ');
    };
    if (std::ranges::none_of(parameters, ends_with_space)) return nullptr;
    auto typed = statement.Copy();
    bool is_changed = false;
    StatementWalk walk;
    walk.at_expression = [&](const StatementWalk::ExpressionPtr& expression) {
        if (!starts_with_keywords(cast_type_text(statement, expression.get()), {"text"})) return;
        auto& child = expression->Cast<duckdb::CastExpression>().child;
        if (child->GetExpressionClass() != duckdb::ExpressionClass::PARAMETER) return;
        const auto& name = child->Cast<duckdb::ParameterExpression>().identifier;
        if (!ends_with_space(parameters[statement.named_param_map.at(name) - 1])) return;
        child = call_of(builtin_name(kFitFunction).c_str(), std::move(child),
                        duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value("TEXT")));
        is_changed = true;
    };
    walk.visit(*typed);
    return is_changed ? std::move(typed) : nullptr;
}

void declare_parameters(std::span<contract::Column> parameters, duckdb::SQLStatement& statement) {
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

}  // namespace dlog::duck
