#include "types/jsonb_type.h"

#include <algorithm>
#include <utility>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/function/cast/cast_function_set.hpp>
#include <duckdb/function/create_sort_key.hpp>
#include <duckdb/parser/parsed_data/create_type_info.hpp>
#include <duckdb/planner/collation_binding.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>

#include "base/text.h"
#include "builtins/jsonb.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Vector;

constexpr const char* kJsonbName = "JSONB";

bool cast_text(Vector& source, Vector& result, duckdb::idx_t count,
               duckdb::CastParameters& parameters) {
    const bool is_constant = source.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    const Texts texts(source, count);
    bool fits = true;
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    for (std::size_t row = 0; row < (is_constant ? 1 : count); ++row) {
        const auto text = texts.at(row);
        const auto jsonb = builtins::to_jsonb(text.value_or("null"));
        duckdb::FlatVector::SetNull(result, row, !text || !jsonb);
        if (jsonb) {
            set_text(result, row, *jsonb);
            continue;
        }
        // `error_message` is set only for TRY_CAST.
        if (parameters.error_message == nullptr) raise(jsonb.error(), parameters.query_location);
        *parameters.error_message = jsonb.error().message;
        fits = false;
    }
    if (is_constant) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
    return fits;
}

/// Non-string values are first converted by DuckDB's cast to JSON.
struct JsonCast : duckdb::BoundCastData {
    explicit JsonCast(duckdb::BoundCastInfo cast) : to_json(std::move(cast)) {}
    [[nodiscard]] duckdb::unique_ptr<duckdb::BoundCastData> Copy() const override {
        return duckdb::make_uniq<JsonCast>(to_json.Copy());
    }
    duckdb::BoundCastInfo to_json;
};

bool cast_other(Vector& source, Vector& result, duckdb::idx_t count,
                duckdb::CastParameters& parameters) {
    const auto& to_json = parameters.cast_data->Cast<JsonCast>().to_json;
    duckdb::CastParameters inner(parameters, to_json.cast_data.get(), parameters.local_state);
    Vector json(LogicalType::JSON(), count);
    const bool fits = to_json.function(source, json, count, inner);
    return cast_text(json, result, count, parameters) && fits;
}

duckdb::BoundCastInfo bind_other(duckdb::BindCastInput& input, const LogicalType& source,
                                 const LogicalType& /*target*/) {
    const auto start = [](duckdb::CastLocalStateParameters& parameters) {
        const auto& to_json = parameters.cast_data->Cast<JsonCast>().to_json;
        duckdb::CastLocalStateParameters inner(parameters, to_json.cast_data.get());
        return to_json.init_local_state == nullptr ? nullptr : to_json.init_local_state(inner);
    };
    return {cast_other,
            duckdb::make_uniq<JsonCast>(input.GetCastFunction(source, LogicalType::JSON())), start};
}

void add_casts(duckdb::CastFunctionSet& casts) {
    const LogicalType jsonb = jsonb_type();
    casts.RegisterCastFunction(LogicalType::VARCHAR, jsonb, cast_text);
    casts.RegisterCastFunction(LogicalType::JSON(), jsonb, cast_text);
    // This cast is implicit, so that DuckDB's JSON functions accept JSONB.
    casts.RegisterCastFunction(jsonb, LogicalType::JSON(), duckdb::DefaultCasts::ReinterpretCast,
                               1);
    // Without a dedicated cast, other types would produce their text form, which is not JSON.
    for (LogicalType type : LogicalType::AllTypes()) {
        const LogicalType any = LogicalType::ANY;
        if (type.id() == LogicalTypeId::VARCHAR || type.id() == LogicalTypeId::SQLNULL) continue;
        if (type.id() == LogicalTypeId::STRUCT) type = LogicalType::STRUCT({{"any", any}});
        if (type.id() == LogicalTypeId::UNION) type = LogicalType::UNION({{"any", any}});
        if (type.id() == LogicalTypeId::LIST) type = LogicalType::LIST(any);
        if (type.id() == LogicalTypeId::MAP) type = LogicalType::MAP(any, any);
        if (type.id() == LogicalTypeId::ARRAY) type = LogicalType::ARRAY(any, {});
        casts.RegisterCastFunction(type, jsonb, bind_other);
    }
}

/// DuckDB calls this for each comparison operand, sort key and grouping key.
bool compare_by_key(duckdb::ClientContext& context, duckdb::unique_ptr<duckdb::Expression>& operand,
                    const LogicalType& type, duckdb::CollationType wanted) {
    if (!needs_sort_key(type) || wanted != duckdb::CollationType::ALL_COLLATIONS) return false;
    if (type == LogicalType::INTERVAL) return false;  // DuckDB calls normalized_interval().
    operand = bind_jsonb_sort_key(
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
        const duckdb::PhysicalType layout = type.InternalType();
        for (const Value& part :
             layout == duckdb::PhysicalType::STRUCT ? duckdb::StructValue::GetChildren(value)
             : layout == duckdb::PhysicalType::LIST ? duckdb::ListValue::GetChildren(value)
                                                    : duckdb::ArrayValue::GetChildren(value))
            append_sort_key(key, part);
        key += '\0';
        return;
    }
    // No DuckDB sort key is a prefix of another, so they can be concatenated.
    Vector scalar(is_jsonb(type)
                      ? Value::BLOB_RAW(builtins::sort_key(duckdb::StringValue::Get(value)))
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

LogicalType jsonb_type() {
    LogicalType type(LogicalTypeId::VARCHAR);
    type.SetAlias(kJsonbName);
    return type;
}

bool is_jsonb(const LogicalType& type) {
    return type.id() == LogicalTypeId::VARCHAR && type.HasAlias() && type.GetAlias() == kJsonbName;
}

bool contains_jsonb(const LogicalType& type) {
    return duckdb::TypeVisitor::Contains(type, is_jsonb);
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
    return contains_jsonb(type) || duckdb::TypeVisitor::Contains(type, LogicalTypeId::INTERVAL);
}

std::string jsonb_sort_key(const duckdb::Value& value) {
    if (is_jsonb(value.type())) return builtins::sort_key(duckdb::StringValue::Get(value));
    std::string key;
    append_sort_key(key, value);
    return key;
}

duckdb::unique_ptr<duckdb::Expression> bind_jsonb_sort_key(
    duckdb::ClientContext& context, duckdb::unique_ptr<duckdb::Expression> value) {
    BoundArguments arguments;
    arguments.push_back(std::move(value));
    return bind_function(context, builtin_name("jsonb_sort_key"), std::move(arguments));
}

duckdb::Value comparable_value(duckdb::Value value) {
    if (value.IsNull() || !needs_sort_key(value.type())) return value;
    return duckdb::Value::BLOB_RAW(jsonb_sort_key(value));
}

duckdb::Value with_canonical_numbers(const duckdb::Value& value) {
    using duckdb::Value;
    const LogicalType& type = value.type();
    if (value.IsNull() || !contains_jsonb(type)) return value;
    if (is_jsonb(type)) {
        Value canonical(without_fraction_zeros(duckdb::StringValue::Get(value)));
        canonical.Reinterpret(type);
        return canonical;
    }
    const bool is_list = type.id() == LogicalTypeId::LIST;
    if (!is_list && type.id() != LogicalTypeId::STRUCT) return value;
    duckdb::vector<Value> parts =
        is_list ? duckdb::ListValue::GetChildren(value) : duckdb::StructValue::GetChildren(value);
    for (Value& part : parts) part = with_canonical_numbers(part);
    return is_list ? Value::LIST(duckdb::ListType::GetChildType(type), std::move(parts))
                   : Value::STRUCT(type, std::move(parts));
}

bool is_canonical_key(const duckdb::Value& value) {
    return with_canonical_numbers(value).ToString() == value.ToString();
}

void expect_canonical_key(const duckdb::Value& value) {
    if (!is_canonical_key(value))
        reject("a jsonb number with trailing zeros in its fraction is not supported in a key",
               "Write 1 for 1.0, and 1.5 for 1.50.");
}

LogicalType with_plain_json(const LogicalType& type) {
    return duckdb::TypeVisitor::VisitReplace(
        type, [](const LogicalType& part) { return is_jsonb(part) ? LogicalType::JSON() : part; });
}

bool store_jsonb(std::string_view json, Vector& vector, std::size_t row) {
    const auto jsonb = builtins::to_jsonb(json);
    if (!jsonb || !is_utf8(*jsonb)) return false;
    set_text(vector, row, *jsonb);
    return true;
}

void read_as_jsonb(Vector& json, Vector& result, std::size_t count) {
    std::string reason;
    duckdb::CastParameters parameters(false, &reason);
    cast_text(json, result, count, parameters);
}

void add_jsonb_type(duckdb::ClientContext& context) {
    duckdb::CreateTypeInfo info(kJsonbName, jsonb_type());
    info.temporary = true;
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateType(context, info);
    add_casts(duckdb::CastFunctionSet::Get(context));
    duckdb::CollationBinding::Get(context).RegisterCollation(
        duckdb::CollationCallback(compare_by_key));
}

}  // namespace dlog::duck
