#include "builtins/engine/builtin_signature.h"

#include <algorithm>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/numeric.h"
#include "duck/types/type_names.h"
#include "duck/types/values.h"
#include "duck/types/vector_type.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using Id = duckdb::LogicalTypeId;

// The costs of converting an argument to a parameter's type.
constexpr int kSame = 0;
constexpr int kUntypedAsText = 1;
constexpr int kUntyped = 2;
constexpr int kNear = 3;
constexpr int kFar = 4;

LogicalType type_named(std::string_view name) {
    const std::string_view inner = name.substr(0, name.size() - 2);
    if (name.ends_with("[]")) return LogicalType::LIST(type_named(inner));
    if (name.ends_with("{}"))
        return LogicalType::LIST(
            LogicalType::STRUCT({{"key", LogicalType::VARCHAR}, {"value", type_named(inner)}}));
    if (name == "json") return LogicalType::JSON();
    if (name == "jsonb") return jsonb_type();
    if (name == "numeric") return numeric_type();
    const auto* const found = std::ranges::find(kNamedTypes, name, &NamedType::name);
    DLOG_ASSERT(found != std::end(kNamedTypes), name);
    return found->id;
}

std::optional<int> cost_if(bool fits, int cost) {
    return fits ? std::optional(cost) : std::nullopt;
}

std::optional<int> cost_as(std::string_view parameter, const duckdb::Expression& argument) {
    const LogicalType& type = argument.return_type;
    const Id id = type.id();
    if (is_untyped(argument)) return parameter == "text" ? kUntypedAsText : kUntyped;
    if (parameter == "any" || parameter == "element") return kNear;
    if (is_vector(type)) return std::nullopt;
    if (parameter.ends_with("[]") && id == Id::LIST &&
        duckdb::ListType::GetChildType(type).IsNested())
        return std::nullopt;
    if (parameter == "array" || parameter.ends_with("[]"))
        return cost_if(id == Id::LIST || id == Id::ARRAY, kSame);
    if (type == type_named(parameter)) return kSame;
    if (parameter == "text")
        return cost_if((id == Id::VARCHAR && !is_jsonb(type)) || id == Id::ENUM, kNear);
    if (parameter == "json") return cost_if(id == Id::VARCHAR, kNear);
    if (parameter == "jsonb") return cost_if(id == Id::VARCHAR, kFar);
    if (parameter == "int") return cost_if(type.IsIntegral(), kSame);
    if (parameter == "numeric") return cost_if(type.IsNumeric(), kNear);
    if (parameter == "float") return cost_if(type.IsNumeric(), kFar);
    if (parameter == "timetz") return cost_if(id == Id::TIME, kNear);
    const bool is_stamp =
        id == Id::TIMESTAMP_SEC || id == Id::TIMESTAMP_MS || id == Id::TIMESTAMP_NS;
    if (parameter == "timestamp") return is_stamp ? kSame : cost_if(id == Id::DATE, kFar);
    return cost_if(parameter == "timestamptz" && (id == Id::DATE || id == Id::TIMESTAMP), kNear);
}

}  // namespace

Signature::Signature(std::string_view text) : result_(text.substr(text.rfind(' ') + 1)) {
    while (!text.starts_with("->")) {
        const std::string_view word = text.substr(0, text.find(' '));
        text.remove_prefix(word.size() + 1);
        parameters_.push_back(word.substr(0, word.find_first_of("?.")));
        is_variadic_ = word.ends_with("...");
        if (parameters_.back() == word) ++required_count_;
    }
}

std::string_view Signature::parameter(std::size_t i) const {
    return parameters_.at(std::min(i, parameters_.size() - 1));
}

std::optional<int> Signature::cost_of(const BoundArguments& arguments) const {
    if (arguments.size() < required_count_ ||
        (!is_variadic_ && arguments.size() > parameters_.size()))
        return std::nullopt;
    int sum = 0;
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        const auto cost = cost_as(parameter(i), *arguments[i]);
        if (!cost) return std::nullopt;
        sum += *cost;
    }
    return sum;
}

LogicalType Signature::element_type(duckdb::ClientContext& context,
                                    const BoundArguments& arguments) const {
    LogicalType common = LogicalType::SQLNULL;
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        const bool is_array = parameter(i) == "array";
        if ((!is_array && parameter(i) != "element") || is_untyped(*arguments[i])) continue;
        const LogicalType& type = arguments[i]->return_type;
        const LogicalType own = is_array ? element_type_of(type) : type;
        if (!LogicalType::TryGetMaxLogicalType(context, LogicalType(common), own, common))
            raise(sqlstate::kUndefinedFunction, "array elements must have a common type, but " +
                                                    postgres_name(own) +
                                                    " does not match the others");
    }
    return common.id() == Id::SQLNULL ? LogicalType::VARCHAR : common;
}

void Signature::apply(duckdb::ClientContext& context, duckdb::ScalarFunction& function,
                      BoundArguments& arguments) const {
    const LogicalType element = element_type(context, arguments);
    const auto resolved = [&](std::string_view name) {
        if (name == "array") return LogicalType::LIST(element);
        return name == "element" ? element : type_named(name == "any" ? "text" : name);
    };
    function.arguments.clear();
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        auto& argument = arguments[i];
        const bool keeps_type =
            !is_untyped(*argument) && (parameter(i) == "any" || parameter(i) == "numeric");
        const LogicalType type = keeps_type ? argument->return_type : resolved(parameter(i));
        function.arguments.push_back(type);
        // DuckDB would parse '{a,b}' and '\x6162' differently from PostgreSQL.
        const std::string* const literal = literal_in(*argument);
        if (literal != nullptr && (type.id() == Id::LIST || type.id() == Id::BLOB))
            argument = duckdb::make_uniq<duckdb::BoundConstantExpression>(
                parameter_of(context, *literal, type));
    }
    function.SetReturnType(resolved(result_));
}

duckdb::vector<LogicalType> Signature::parameter_types() const {
    duckdb::vector<LogicalType> types;
    for (const std::string_view name : parameters_) types.push_back(type_named(name));
    return types;
}

LogicalType Signature::result_type() const {
    return type_named(result_);
}

}  // namespace dlog::duck
