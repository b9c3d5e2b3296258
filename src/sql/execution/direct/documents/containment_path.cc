#include "direct/documents/containment_path.h"

#include <string>
#include <utility>

#include <duckdb/planner/expression/bound_constant_expression.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>

#include "builtins/containment.h"
#include "duck/types/jsonb_type.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

/// Collecting the keys of an object takes quadratic time.
constexpr std::size_t kContainedBytesMax = 64 << 10;

/// The second argument is the constant `KeyPaths::text`.
void project_documents(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/,
                       duckdb::Vector& result) {
    const Texts documents(input.data[0], input.size());
    const builtins::KeyPaths paths(Texts(input.data[1], 1).at(0).value());
    std::string projected;
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    fill(input, result, [&](std::size_t row) {
        const auto document = documents.at(row);
        if (!document) return false;
        projected.clear();
        paths.project(*document, projected);
        set_text(result, row, projected);
        return true;
    });
}

}  // namespace

std::optional<ContainmentPath> as_containment_path(duckdb::ClientContext& context,
                                                   duckdb::Expression& expression) {
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::BOUND_FUNCTION)
        return std::nullopt;
    auto& call = expression.Cast<duckdb::BoundFunctionExpression>();
    const std::string_view name = plain_name(call.function.name);
    if ((name != "@>" && name != "<@") || call.children.size() != 2) return std::nullopt;
    BoundPtr& whole = call.children[name == "@>" ? 0 : 1];
    const duckdb::Expression& part = *call.children[name == "@>" ? 1 : 0];
    duckdb::Value constant;
    if (!is_jsonb(whole->return_type) || !is_jsonb(part.return_type) || whole->HasSubquery() ||
        !part.IsFoldable() ||
        !duckdb::ExpressionExecutor::TryEvaluateScalar(context, part, constant) ||
        constant.IsNull() || duckdb::StringValue::Get(constant).size() > kContainedBytesMax)
        return std::nullopt;
    BoundArguments arguments;
    arguments.push_back(whole->Copy());
    arguments.push_back(duckdb::make_uniq<duckdb::BoundConstantExpression>(
        duckdb::Value(builtins::KeyPaths(duckdb::StringValue::Get(constant)).text())));
    duckdb::ScalarFunction function(kProjectionFunction,
                                    {jsonb_type(), duckdb::LogicalType::VARCHAR}, jsonb_type(),
                                    project_documents);
    return ContainmentPath{.operand = &whole,
                           .projection = duckdb::make_uniq<duckdb::BoundFunctionExpression>(
                               jsonb_type(), std::move(function), std::move(arguments), nullptr)};
}

}  // namespace dlog::duck
