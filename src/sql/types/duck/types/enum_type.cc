#include "duck/types/enum_type.h"

#include <set>
#include <string>

#include <duckdb/catalog/catalog_entry/scalar_function_catalog_entry.hpp>
#include <duckdb/common/extra_type_info.hpp>
#include <duckdb/common/type_visitor.hpp>
#include <duckdb/function/cast/cast_function_set.hpp>
#include <duckdb/parser/parsed_data/create_type_info.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/json_fields.h"
#include "duck/types/type_names.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Vector;

/// Values then have at most two bytes.
constexpr std::size_t kEnumLabelsMax = 10'000;

LogicalType bind_enum(duckdb::BindLogicalTypeInput& input) {
    schema::UserType type;
    for (const duckdb::TypeArgument& argument : input.modifiers) {
        const duckdb::Value& text = argument.GetValue();
        if (text.IsNull() || text.type() != LogicalType::VARCHAR)
            raise(sqlstate::kInvalidParameterValue, "DLOG_ENUM takes only strings");
        (type.name.empty() ? type.name : type.labels.emplace_back()) = text.ToString();
    }
    if (type.name.empty()) raise(sqlstate::kInvalidParameterValue, "DLOG_ENUM needs a name");
    return enum_type(type);
}

bool cast_to_enum(Vector& source, Vector& result, duckdb::idx_t count,
                  duckdb::CastParameters& parameters) {
    const bool is_constant = source.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    if (is_constant) count = 1;
    const Texts texts(source, count);
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    bool all_fit = true;
    for (duckdb::idx_t row = 0; row < count; ++row) {
        const auto text = texts.at(row);
        const bool fits = text && store_label(*text, result, row);
        duckdb::FlatVector::SetNull(result, row, !fits);
        if (fits || !text || !std::exchange(all_fit, false)) continue;
        const std::string message = "invalid input value for enum " +
                                    postgres_name(result.GetType()) + ": \"" +
                                    shortened(std::string(*text)) + '"';
        // `error_message` is set only for TRY_CAST.
        if (parameters.error_message == nullptr)
            raise({.sqlstate = sqlstate::kInvalidTextRepresentation, .message = message},
                  parameters.query_location);
        *parameters.error_message = message;
    }
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
    return all_fit;
}

/// Without a function, DuckDB uses its own cast.
duckdb::BoundCastInfo bind_enum_cast(duckdb::BindCastInput& /*input*/,
                                     const LogicalType& /*source*/, const LogicalType& target) {
    return {is_stored_enum(target) ? cast_to_enum : nullptr};
}

/// DuckDB's `enum_first`, `enum_last` and `enum_range` return text, which sorts differently.
template <bool kWantsFirst, bool kWantsLast>
BoundPtr bind_enum_bounds(duckdb::FunctionBindExpressionInput& input) {
    const LogicalType& type = input.children.at(0)->return_type;
    if (!is_stored_enum(type)) return nullptr;
    duckdb::vector<duckdb::Value> all;
    for (duckdb::idx_t i = 0; i < duckdb::EnumType::GetSize(type); ++i)
        all.push_back(duckdb::Value::ENUM(i, type));
    duckdb::Value result(type);
    if (kWantsFirst && kWantsLast)
        result = duckdb::Value::LIST(type, std::move(all));
    else if (!all.empty())
        result = kWantsFirst ? all.front() : all.back();
    return duckdb::make_uniq<duckdb::BoundConstantExpression>(std::move(result));
}

}  // namespace

LogicalType enum_type(const schema::UserType& type) {
    const auto& labels = type.labels;
    if (labels.size() > kEnumLabelsMax ||
        std::set(labels.begin(), labels.end()).size() < labels.size())
        raise(sqlstate::kInvalidParameterValue, "an enum has at most 10000 distinct labels");
    Vector texts(LogicalType::VARCHAR, labels.size() + 1);
    for (std::size_t i = 0; i < labels.size(); ++i) set_text(texts, i, labels[i]);
    LogicalType result = LogicalType::ENUM(texts, labels.size());
    result.SetAlias(schema::enum_text(type));
    return result;
}

bool is_stored_enum(const LogicalType& type) {
    return type.id() == LogicalTypeId::ENUM && type.HasAlias() &&
           type.AuxInfo()->alias.starts_with(schema::kEnumType);
}

std::optional<schema::UserType> enum_in(const LogicalType& type) {
    return is_stored_enum(type) ? schema::enum_of(type.GetAlias()) : std::nullopt;
}

LogicalType with_plain_enums(const LogicalType& type) {
    if (!duckdb::TypeVisitor::Contains(type, is_stored_enum)) return type;
    return duckdb::TypeVisitor::VisitReplace(type, [](const LogicalType& part) {
        return is_stored_enum(part) ? LogicalType(LogicalType::VARCHAR) : part;
    });
}

bool store_label(std::string_view label, Vector& vector, std::size_t row) {
    const std::int64_t place = duckdb::EnumType::GetPos(
        vector.GetType(), duckdb::string_t(label.data(), static_cast<std::uint32_t>(label.size())));
    if (place < 0) return false;
    if (vector.GetType().InternalType() == duckdb::PhysicalType::UINT8)
        duckdb::FlatVector::GetData<std::uint8_t>(vector)[row] = static_cast<std::uint8_t>(place);
    else
        duckdb::FlatVector::GetData<std::uint16_t>(vector)[row] = static_cast<std::uint16_t>(place);
    return true;
}

void check_compared_labels(duckdb::LogicalOperator& plan) {
    for_each_expression(plan, [](const BoundPtr& expression) {
        if (expression->GetExpressionClass() != duckdb::ExpressionClass::BOUND_CAST) return;
        auto& cast = expression->Cast<duckdb::BoundCastExpression>();
        // Unlike a TRY_CAST, a cast that the binder has added has the location of its operand.
        if (cast.try_cast && is_stored_enum(cast.return_type) &&
            cast.GetQueryLocation() == cast.child->GetQueryLocation())
            cast.try_cast = false;
    });
}

void add_enum_type(duckdb::ClientContext& context) {
    duckdb::CreateTypeInfo info(std::string(schema::kEnumType), LogicalType::VARCHAR, bind_enum);
    info.temporary = true;
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateType(context, info);
    auto& casts = duckdb::CastFunctionSet::Get(context);
    casts.RegisterCastFunction(LogicalType::VARCHAR, LogicalTypeId::ENUM, bind_enum_cast);
    for (const auto& [name, bind] : {std::pair("enum_first", &bind_enum_bounds<true, false>),
                                     std::pair("enum_last", &bind_enum_bounds<false, true>),
                                     std::pair("enum_range", &bind_enum_bounds<true, true>)}) {
        auto& entry = duckdb::Catalog::GetEntry<duckdb::ScalarFunctionCatalogEntry>(
            context, SYSTEM_CATALOG, DEFAULT_SCHEMA, name);
        for (auto& function : entry.functions.functions) function.SetBindExpressionCallback(bind);
    }
}

}  // namespace dlog::duck
