#include "builtins/engine/builtin_operators.h"

#include <algorithm>
#include <array>
#include <utility>

#include <duckdb/catalog/catalog_entry/scalar_function_catalog_entry.hpp>
#include <duckdb/function/function_binder.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>

#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "builtins/engine/float_errors.h"
#include "builtins/engine/numeric_operators.h"
#include "builtins/engine/vector_functions.h"
#include "duck/replaced_bind.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/values.h"
#include "duck/types/vector_type.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::ScalarFunction;

constexpr std::array<std::string_view, 3> kDivisions = {"/", "//", "%"};

/// Throws on a zero divisor, unless the dividend is NULL, as in `sum(x) / count(x)` over no rows.
void expect_no_zero(duckdb::DataChunk& operands, const duckdb::Value& zero) {
    duckdb::Vector zeros(zero);
    duckdb::SelectionVector rows(operands.size());
    const duckdb::idx_t count = duckdb::VectorOperations::Equals(operands.data[1], zeros, nullptr,
                                                                 operands.size(), &rows, nullptr);
    for (duckdb::idx_t i = 0; i < count; ++i)
        if (!operands.GetValue(0, rows.get_index(i)).IsNull()) raise_division_by_zero();
}

/// DuckDB reports an overflow for the remainder of the least integer and -1, which is 0.
void allow_remainder_of_minimum(ScalarFunction& function) {
    function.SetFunctionCallback(
        [run = function.GetFunctionCallback()](
            duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
            try {
                run(input, state, result);
            } catch (const duckdb::OutOfRangeException&) {
                duckdb::Vector remainders(result.GetType(), input.size());
                for (duckdb::idx_t row = 0; row < input.size(); ++row) {
                    duckdb::Value value = input.GetValue(1, row);
                    if (const duckdb::Value dividend = input.GetValue(0, row); dividend.IsNull())
                        value = dividend;
                    else if (!value.IsNull())
                        value = duckdb::Value::HUGEINT(dividend.GetValue<duckdb::hugeint_t>() %
                                                       value.GetValue<duckdb::hugeint_t>());
                    remainders.SetValue(row, value);
                }
                if (input.AllConstant())
                    remainders.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
                result.Reference(remainders);
            }
        });
}

duckdb::unique_ptr<duckdb::FunctionData> bind_division(ClientContext& context,
                                                       ScalarFunction& function,
                                                       BoundArguments& operands) {
    if (bind_decimal_division(plain_name(function.name), function, operands)) return nullptr;
    // DuckDB's own / converts integers to DOUBLE.
    const std::string name = function.name.ends_with('%') ? "%" : "//";
    duckdb::ScalarFunctionSet& all = functions_named(context, name);
    duckdb::ErrorData error;
    const auto place = duckdb::FunctionBinder(context).BindFunction(name, all, operands, error);
    if (!place.IsValid()) error.Throw();
    ScalarFunction own = all.GetFunctionByOffset(place.GetIndex());
    auto data = own.HasBindCallback() ? own.GetBindCallback()(context, own, operands) : nullptr;
    if (name == "%" && own.GetReturnType().IsIntegral()) allow_remainder_of_minimum(own);
    function.arguments = own.arguments;
    function.SetReturnType(own.GetReturnType());
    function.SetFunctionCallback(
        [divide = own.GetFunctionCallback(),
         zero = duckdb::Value::INTEGER(0).DefaultCastAs(own.arguments.at(1))](
            duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
            expect_no_zero(input, zero);
            divide(input, state, result);
        });
    if (name != "%") check_float_results(function);
    return data;
}

bool is_list(const duckdb::Expression& operand) {
    return (operand.return_type.id() == LogicalTypeId::LIST && !is_vector(operand.return_type)) ||
           operand.return_type.id() == LogicalTypeId::ARRAY;
}

/// Converts an operand to a list, so that it can be concatenated with a list.
void make_list(ClientContext& context, duckdb::unique_ptr<duckdb::Expression>& operand,
               const LogicalType& list) {
    const std::string* const literal = literal_in(*operand);
    if (literal != nullptr && literal->starts_with('{')) {
        operand = duckdb::make_uniq<duckdb::BoundConstantExpression>(
            parameter_of(context, *literal, list));
    } else if (literal != nullptr || !is_untyped(*operand)) {
        BoundArguments element;
        element.push_back(std::move(operand));
        operand = bind_function(context, "list_value", std::move(element));
    }
}

duckdb::unique_ptr<duckdb::FunctionData> bind_joining(ClientContext& context,
                                                      ScalarFunction& function,
                                                      BoundArguments& operands) {
    for (std::size_t i = 0; i < 2; ++i) {
        const duckdb::Expression& one = *operands.at(i);
        auto& other = operands.at(1 - i);
        if (is_jsonb(one.return_type) && (holds_json(other->return_type) || is_untyped(*other)))
            return bind_builtin(context, *find_builtin("jsonb_concat"), function, operands);
        if (is_vector(one.return_type) && (is_vector(other->return_type) || is_untyped(*other)))
            return bind_vector_concat(context, function, operands);
        if (const auto* literal = literal_in(*other);
            literal && one.return_type == LogicalType::BLOB)
            other = duckdb::make_uniq<duckdb::BoundConstantExpression>(
                parameter_of(context, *literal, one.return_type));
        if (is_list(one) && !is_list(*other)) make_list(context, other, one.return_type);
    }
    if (is_list(*operands[0]) || is_list(*operands[1]))
        return bind_builtin(context, *find_builtin("array_cat"), function, operands);
    for (auto& operand : operands) {
        if (operand->return_type.id() != LogicalTypeId::STRUCT) continue;
        BoundArguments row;
        row.push_back(std::move(operand));
        operand = bind_function(context, builtin_name("nested_text"), std::move(row));
    }
    function.SetNullHandling(duckdb::FunctionNullHandling::DEFAULT_NULL_HANDLING);
    return bind_as_duckdb(context, function, operands);
}

}  // namespace

duckdb::ScalarFunctionSet& functions_named(ClientContext& context, const std::string& name) {
    return duckdb::Catalog::GetSystemCatalog(context)
        .GetEntry<duckdb::ScalarFunctionCatalogEntry>(context, DEFAULT_SCHEMA, name)
        .functions;
}

void raise_division_by_zero() {
    raise(sqlstate::kDivisionByZero, "division by zero");
}

bool is_division(std::string_view name) {
    return std::ranges::find(kDivisions, name) != kDivisions.end();
}

void add_builtin_operators(ClientContext& context) {
    // With the setting integer_division, DuckDB's parser writes // for each /.
    for (const ScalarFunction& quotient : functions_named(context, "/").functions)
        if (quotient.arguments.at(0).id() == LogicalTypeId::INTERVAL)
            functions_named(context, "//").AddFunction(quotient);
    for (const std::string_view name : kDivisions) {
        ScalarFunction function(builtin_name(name), {LogicalType::ANY, LogicalType::ANY},
                                LogicalType::ANY, ScalarFunction::NopFunction, bind_division);
        function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
        function.SetFallible();
        duckdb::CreateScalarFunctionInfo info(std::move(function));
        info.internal = true;
        duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
    }
    for (ScalarFunction& function : functions_named(context, "||").functions) {
        // Concatenation ignores a NULL array.
        function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
        replace_bind(function, bind_joining);
    }
}

}  // namespace dlog::duck
