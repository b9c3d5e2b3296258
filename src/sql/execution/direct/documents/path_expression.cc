#include "direct/documents/path_expression.h"

#include <algorithm>
#include <string_view>

#include <duckdb/planner/expression/list.hpp>

#include "direct/documents/containment_path.h"
#include "duck/plan_expressions.h"
#include "duck/types/jsonb_type.h"
#include "tables/keyed_table.h"

namespace dlog::duck {
namespace {

using duckdb::Expression;
using duckdb::ExpressionClass;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;

constexpr std::size_t kPathNameBytesMax = 2048;

/// The functions that take a document as their first argument, and return NULL for NULL.
// clang-format off
constexpr std::string_view kPathFunctions[] = {
    "->", "->>", "#>", "#>>", "<@", "?", "?|", "?&", kProjectionFunction,
    "jsonpath", "jsonpath_exists", "xpath", "json_exists", "json_extract", "json_extract_string",
    "json_extract_path", "json_extract_path_text", "jsonb_extract_path", "jsonb_extract_path_text",
    "json_array_elements", "json_array_elements_text", "json_array_length", "json_typeof",
    "jsonb_array_elements", "jsonb_array_elements_text", "jsonb_array_length", "jsonb_typeof"};
// clang-format on

/// Casts between these types depend on no setting and no catalog, unlike those of times and enums.
bool is_path_type(const LogicalType& type) {
    if (type.HasAlias()) return holds_json(type);
    if (type.id() == LogicalTypeId::LIST) return is_path_type(duckdb::ListType::GetChildType(type));
    return type.IsNumeric() || type.id() == LogicalTypeId::BOOLEAN ||
           type.id() == LogicalTypeId::VARCHAR;
}

/// Appends a description of a chain of functions and casts to a name.
class PathNamer {
  public:
    PathNamer(duckdb::ClientContext& context, std::string& name) : context_(context), name_(name) {}

    /// Returns the column at the start of the chain, or null if the expression is not a chain.
    const duckdb::BoundColumnRefExpression* add_chain(const Expression& expression) {
        return add(expression) ? column_ : nullptr;
    }
    [[nodiscard]] bool has_call() const { return has_call_; }

  private:
    bool add(const Expression& expression) {
        return is_path_type(expression.return_type) && add_step(expression) &&
               add_word(expression.return_type.ToString());
    }

    bool add_step(const Expression& expression) {
        switch (expression.GetExpressionClass()) {
            case ExpressionClass::BOUND_COLUMN_REF:
                column_ = &expression.Cast<duckdb::BoundColumnRefExpression>();
                return expression.return_type.id() == LogicalTypeId::VARCHAR;
            case ExpressionClass::BOUND_CAST: {
                const auto& cast = expression.Cast<duckdb::BoundCastExpression>();
                return add(*cast.child) && add_word(cast.try_cast ? "try_cast" : "cast");
            }
            case ExpressionClass::BOUND_FUNCTION:
                return add_call(expression.Cast<duckdb::BoundFunctionExpression>());
            default:
                return false;
        }
    }

    bool add_call(const duckdb::BoundFunctionExpression& call) {
        if (call.children.empty() ||
            std::ranges::count(kPathFunctions, plain_name(call.function.name)) == 0 ||
            !add(*call.children[0]))
            return false;
        has_call_ = true;
        return add_word(call.function.name) && add_word(std::to_string(call.children.size())) &&
               std::all_of(call.children.begin() + 1, call.children.end(),
                           [&](const BoundPtr& argument) { return add_constant(*argument); });
    }

    bool add_constant(const Expression& argument) {
        duckdb::Value value;
        return argument.IsFoldable() && is_path_type(argument.return_type) &&
               duckdb::ExpressionExecutor::TryEvaluateScalar(context_, argument, value) &&
               add_word(argument.return_type.ToString()) && add_value(value);
    }

    bool add_value(const duckdb::Value& value) {
        if (value.IsNull()) return add_word("null");
        if (value.type().id() != LogicalTypeId::LIST) return add_word('=' + value.ToString());
        const auto& elements = duckdb::ListValue::GetChildren(value);
        return add_word(std::to_string(elements.size())) &&
               std::ranges::all_of(elements, [&](const auto& each) { return add_value(each); });
    }

    /// The length prefix keeps the names of different expressions apart.
    bool add_word(const std::string& word) {
        name_ += std::to_string(word.size()) + ':' + word;
        return name_.size() <= kPathNameBytesMax;
    }

    duckdb::ClientContext& context_;
    std::string& name_;
    const duckdb::BoundColumnRefExpression* column_ = nullptr;
    bool has_call_ = false;
};

}  // namespace

std::optional<PathExpression> as_path_expression(duckdb::ClientContext& context,
                                                 const Expression& expression,
                                                 const duckdb::LogicalGet& scan) {
    PathExpression path{.name = {}, .expression = &expression};
    PathNamer namer(context, path.name);
    const auto* const document = namer.add_chain(expression);
    if (document == nullptr || !namer.has_call() ||
        document->binding.table_index != scan.table_index)
        return std::nullopt;
    path.column = scan.GetColumnIds().at(document->binding.column_index).GetPrimaryIndex();
    if (path.column >= scan.bind_data->Cast<KeyedScanData>().table.sources().size())
        return std::nullopt;
    path.name += " of " + std::to_string(path.column);
    return path;
}

std::optional<PathExpression> as_element_path(duckdb::ClientContext& context,
                                              const Expression& expression,
                                              duckdb::ColumnBinding element, PathExpression list) {
    list.name += " each ";
    const auto* const column = PathNamer(context, list.name).add_chain(expression);
    if (column == nullptr || column == &expression || column->binding != element)
        return std::nullopt;
    list.of_element = &expression;
    return list;
}

}  // namespace dlog::duck
