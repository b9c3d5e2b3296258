#include "duck/types/sort_key.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/function/create_sort_key.hpp>
#include <duckdb/planner/collation_binding.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>

#include "builtins/jsonb.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/json_fields.h"
#include "duck/types/jsonb_type.h"
#include "duck/vectors.h"
#include "pgtypes/network.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Vector;

bool is_network_address(const LogicalType& type) {
    return type.id() == LogicalTypeId::VARCHAR && type.HasAlias() &&
           (type.GetAlias() == "INET" || type.GetAlias() == "CIDR");
}

/// DuckDB calls this for each comparison operand, sort key and grouping key.
bool compare_by_key(duckdb::ClientContext& context, duckdb::unique_ptr<duckdb::Expression>& operand,
                    const LogicalType& type, duckdb::CollationType wanted) {
    if (!needs_sort_key(type) || wanted != duckdb::CollationType::ALL_COLLATIONS) return false;
    if (type == LogicalType::INTERVAL) return false;  // DuckDB calls normalized_interval().
    operand = bind_sort_key(
        context, duckdb::BoundCastExpression::AddCastToType(context, std::move(operand), type));
    return true;
}

/// A shorter array sorts before a longer one, and NULL after all values (PostgreSQL 15 §9.19).
void append_sort_key(std::string& key, const duckdb::Value& value) {
    using duckdb::Value;
    const LogicalType& type = value.type();
    key += value.IsNull() ? '\2' : '\1';
    if (value.IsNull()) return;
    if (type.IsNested()) {
        for (const Value& part : parts_of(value)) append_sort_key(key, part);
        key += '\0';
        return;
    }
    // No DuckDB sort key is a prefix of another, so they can be concatenated.
    Vector scalar(is_jsonb(type)
                      ? Value::BLOB_RAW(builtins::sort_key(duckdb::StringValue::Get(value)))
                  : is_network_address(type)
                      ? Value::BLOB_RAW(pgtypes::address_sort_key(duckdb::StringValue::Get(value)))
                  : type == LogicalType::INTERVAL
                      ? Value::INTERVAL(normalized(duckdb::IntervalValue::Get(value)))
                      : value);
    Vector bytes(LogicalType::BLOB, 1);
    duckdb::CreateSortKeyHelpers::CreateSortKey(
        scalar, 1, {duckdb::OrderType::ASCENDING, duckdb::OrderByNullType::NULLS_LAST}, bytes);
    key += *Texts(bytes, 1).at(0);
}

/// JSONB numbers have no exponent and no negative zero.
std::string without_fraction_zeros(std::string_view jsonb) {
    std::string text;
    bool is_string = false;
    for (std::size_t at = 0; at < jsonb.size();) {
        if (!is_string && jsonb[at] == '.') {
            const auto fraction =
                jsonb.substr(at, jsonb.find_first_not_of("0123456789", at + 1) - at);
            if (const std::size_t last = fraction.find_last_not_of('0'); last > 0)
                text += fraction.substr(0, last + 1);
            at += fraction.size();
            continue;
        }
        if (jsonb[at] == '"') is_string = !is_string;
        const std::size_t size = jsonb[at] == '\\' ? 2 : 1;
        text += jsonb.substr(at, size);
        at += size;
    }
    return text;
}

}  // namespace

const duckdb::vector<duckdb::Value>& parts_of(const duckdb::Value& nested) {
    const duckdb::PhysicalType layout = nested.type().InternalType();
    return layout == duckdb::PhysicalType::STRUCT ? duckdb::StructValue::GetChildren(nested)
           : layout == duckdb::PhysicalType::LIST ? duckdb::ListValue::GetChildren(nested)
                                                  : duckdb::ArrayValue::GetChildren(nested);
}

duckdb::interval_t normalized(duckdb::interval_t interval) {
    constexpr std::int64_t kDay = duckdb::Interval::MICROS_PER_DAY;
    __int128_t rest = (__int128_t{interval.months} * 30 + interval.days) * kDay + interval.micros;
    const auto take = [&](std::int64_t unit) {
        const __int128_t count = std::clamp<__int128_t>(rest / unit, INT32_MIN, INT32_MAX);
        rest -= count * unit;
        return static_cast<std::int32_t>(count);
    };
    return {take(30 * kDay), take(kDay), static_cast<std::int64_t>(rest)};
}

bool needs_sort_key(const LogicalType& type) {
    return duckdb::TypeVisitor::Contains(type, [](const LogicalType& part) {
        return is_jsonb(part) || part.id() == LogicalTypeId::INTERVAL || is_network_address(part);
    });
}

std::string sort_key_of(const duckdb::Value& value) {
    if (is_jsonb(value.type())) return builtins::sort_key(duckdb::StringValue::Get(value));
    std::string key;
    append_sort_key(key, value);
    return key;
}

duckdb::unique_ptr<duckdb::Expression> bind_sort_key(duckdb::ClientContext& context,
                                                     duckdb::unique_ptr<duckdb::Expression> value) {
    BoundArguments arguments;
    arguments.push_back(std::move(value));
    return bind_function(context, builtin_name("jsonb_sort_key"), std::move(arguments));
}

duckdb::Value comparable_value(duckdb::Value value) {
    if (value.IsNull() || !needs_sort_key(value.type())) return value;
    return duckdb::Value::BLOB_RAW(sort_key_of(value));
}

void add_sort_keys(duckdb::ClientContext& context) {
    duckdb::CollationBinding::Get(context).RegisterCollation(
        duckdb::CollationCallback(compare_by_key));
}

bool has_inexact_equality(const LogicalType& type) {
    return duckdb::TypeVisitor::Contains(type, [](const LogicalType& part) {
        return part.IsFloating() || part.id() == LogicalTypeId::INTERVAL;
    });
}

duckdb::Value canonical_value(const duckdb::Value& value) {
    using duckdb::Value;
    const LogicalType& type = value.type();
    if (value.IsNull() || !(contains_jsonb(type) || has_inexact_equality(type))) return value;
    if (is_jsonb(type)) {
        Value canonical(without_fraction_zeros(duckdb::StringValue::Get(value)));
        canonical.Reinterpret(type);
        return canonical;
    }
    if (type.id() == LogicalTypeId::INTERVAL)
        return Value::INTERVAL(normalized(duckdb::IntervalValue::Get(value)));
    if (type.IsFloating()) {
        const auto number = value.GetValue<double>();
        if (number != 0 && !std::isnan(number)) return value;
        return Value::DOUBLE(std::abs(number)).DefaultCastAs(type);
    }
    const bool is_row = type.InternalType() == duckdb::PhysicalType::STRUCT;
    if (type.id() == LogicalTypeId::UNION || type.id() == LogicalTypeId::MAP) return value;
    duckdb::vector<Value> parts = parts_of(value);
    for (Value& part : parts) part = canonical_value(part);
    if (is_row) return Value::STRUCT(type, std::move(parts));
    return type.id() == LogicalTypeId::LIST
               ? Value::LIST(duckdb::ListType::GetChildType(type), std::move(parts))
               : Value::ARRAY(duckdb::ArrayType::GetChildType(type), std::move(parts));
}

bool is_canonical_key(const duckdb::Value& value) {
    return canonical_value(value).ToString() == value.ToString();
}

void expect_canonical_key(const duckdb::Value& value) {
    if (is_canonical_key(value)) return;
    if (contains_jsonb(value.type()))
        reject("a jsonb number with trailing zeros in its fraction is not supported in a key",
               "Write 1 for 1.0, and 1.5 for 1.50.");
    reject("the primary key value '" + shortened(value.ToString()) + "' is not in canonical form",
           "Write the equal value '" + shortened(canonical_value(value).ToString()) +
               "'. A UNIQUE column accepts every form.");
}

}  // namespace dlog::duck
