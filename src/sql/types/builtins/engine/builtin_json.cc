/// Functions and operators for `json` and `jsonb` (PostgreSQL 15 §9.16). The two variants of a
/// function share one implementation, which distinguishes them by the result type.
#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "builtins/containment.h"
#include "builtins/engine/builtin.h"
#include "builtins/jsonb.h"
#include "builtins/texts.h"
#include "duck/memory_limit.h"
#include "duck/types/json_values.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/postgres_text.h"
#include "duck/types/sort_key.h"
#include "duck/types/values.h"
#include "duck/types/vector_type.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using builtins::Edit;
using builtins::JsonKind;
using builtins::kind_of;
using builtins::Step;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Value;

[[noreturn]] void raise_invalid(std::string message) {
    raise(sqlstate::kInvalidParameterValue, std::move(message));
}

// ---- Conversion to JSON

/// Converts "2024-02-29 13:04:05+01" to "2024-02-29T13:04:05+01:00".
std::string iso_time(std::string text) {
    const std::size_t blank = text.find(' ');
    if (blank == std::string::npos) return text;
    text[blank] = 'T';
    const std::size_t sign = text.find_first_of("+-", blank);
    if (sign != std::string::npos && text.find(':', sign) == std::string::npos)
        text.insert(std::min(sign + 3, text.size()), ":00");
    return text;
}

std::string scalar_text(duckdb::ClientContext& context, const Value& value) {
    switch (value.type().id()) {
        case LogicalTypeId::VARCHAR:
            return duckdb::StringValue::Get(value);
        case LogicalTypeId::BOOLEAN:
            return value.GetValue<bool>() ? "true" : "false";
        case LogicalTypeId::TIMESTAMP:
        case LogicalTypeId::TIMESTAMP_TZ:
            return iso_time(postgres_text(context, value));
        default:
            if (value.type().IsIntegral() && !value.type().HasAlias()) return value.ToString();
            return postgres_text(context, value);
    }
}

/// `comma` separates the outermost elements or fields.
void append_json(std::string& to, duckdb::ClientContext& context, const Value& value,
                 const char* comma = ",") {
    const LogicalType& type = value.type();
    check_value_size(to.size());
    if (value.IsNull()) {
        to += "null";
    } else if (holds_json(type)) {
        to += duckdb::StringValue::Get(value);
    } else if (is_vector(type)) {
        builtins::append_string(to, postgres_text(context, value));
    } else if (type.id() == LogicalTypeId::LIST) {
        to += '[';
        for (const Value& element : duckdb::ListValue::GetChildren(value)) {
            if (&element != duckdb::ListValue::GetChildren(value).data()) to += comma;
            append_json(to, context, element);
        }
        to += ']';
    } else if (type.id() == LogicalTypeId::STRUCT) {
        const auto& fields = duckdb::StructValue::GetChildren(value);
        for (std::size_t i = 0; i < fields.size(); ++i) {
            const std::string& name = duckdb::StructType::GetChildName(type, i);
            to += i == 0 ? "{" : comma;
            builtins::append_string(to, name.empty() ? "f" + std::to_string(i + 1) : name);
            to += ':';
            append_json(to, context, fields[i]);
        }
        to += '}';
    } else if (type.IsNested()) {
        const std::string json = value.CastAs(context, LogicalType::JSON()).ToString();
        to += quote_infinite(json).value_or(json);
    } else if (const std::string text = scalar_text(context, value);
               type.id() == LogicalTypeId::BOOLEAN ||
               (type.IsNumeric() && !type.HasAlias() && is_digit(text.back()))) {
        to += text;
    } else {
        builtins::append_string(to, text);
    }
}

void append_key(std::string& to, duckdb::ClientContext& context, const Value& key) {
    if (key.IsNull()) raise(sqlstate::kNullValueNotAllowed, "a JSON object key must not be null");
    if (key.type().IsNested() || holds_json(key.type()))
        raise_invalid("key value must be scalar, not array, composite, or json");
    builtins::append_string(to, scalar_text(context, key));
}

Value json_result(const Call& call, std::string json) {
    if (is_jsonb(call.result_type())) return text_value(builtins::to_jsonb(json));
    return Value(std::move(json));
}

Value to_json(Call& call) {
    std::string json;
    append_json(json, call.context(), call.value(0), call.truth_or(1, false) ? ",\n " : ",");
    return json_result(call, std::move(json));
}

Value array_of(const Call& call, const duckdb::vector<Value>& elements, bool has_lines = false) {
    std::string json = "[";
    for (const Value& element : elements) {
        if (json.size() > 1)
            json += has_lines && !element.IsNull() && element.type().IsNested() ? ", \n " : ", ";
        append_json(json, call.context(), element);
    }
    return json_result(call, json + ']');
}

/// `parts` alternates keys and values. `margin` is the padding inside the braces.
Value object_of(const Call& call, const duckdb::vector<Value>& parts, const char* margin = "") {
    if (parts.size() % 2 != 0)
        raise(sqlstate::kInvalidParameterValue, "argument list must have even number of elements",
              "The arguments must alternate keys and values.");
    std::string json = std::string("{") + margin;
    for (std::size_t i = 0; i < parts.size(); i += 2) {
        if (i > 0) json += ", ";
        append_key(json, call.context(), parts[i]);
        json += " : ";
        append_json(json, call.context(), parts[i + 1]);
    }
    return json_result(call, json + margin + '}');
}

duckdb::vector<Value> all_arguments(const Call& call) {
    duckdb::vector<Value> values;
    for (std::size_t i = 0; i < call.size(); ++i) values.push_back(call.value(i));
    return values;
}

Value build_array(Call& call) {
    return array_of(call, all_arguments(call));
}
Value build_object(Call& call) {
    return object_of(call, all_arguments(call));
}

/// `postgres_sql` has already collected the aggregate's input with `list()`.
Value aggregate_array(Call& call) {
    return array_of(call, duckdb::ListValue::GetChildren(call.value(0)), true);
}
Value aggregate_object(Call& call) {
    const Value pairs = call.value(0);
    duckdb::vector<Value> parts;
    for (const Value& pair : duckdb::ListValue::GetChildren(pairs)) {
        if (pair.IsNull() || pair.type().id() != LogicalTypeId::STRUCT)
            raise_invalid("expected a key/value pair");
        for (const Value& part : duckdb::StructValue::GetChildren(pair)) parts.push_back(part);
    }
    return object_of(call, parts, " ");
}

Value object_of_texts(Call& call) {
    const auto first = call.texts(0);
    const auto second = call.size() > 1 ? call.texts(1) : std::vector<Step>();
    if (call.size() > 1 ? first.size() != second.size() : first.size() % 2 != 0)
        raise(sqlstate::kArraySubscriptError, "there must be as many keys as values");
    duckdb::vector<Value> parts;
    for (std::size_t i = 0; i < first.size(); ++i) {
        parts.push_back(text_value(first[i]));
        if (call.size() > 1) parts.push_back(text_value(second[i]));
    }
    return object_of(call, parts);
}

/// DuckDB's json_object() takes alternating keys and values instead of arrays.
const char* unless_arrays(BoundArguments& arguments) {
    const std::string* const literal = literal_in(*arguments[0]);
    return is_untyped(*arguments[0]) && (literal == nullptr || !literal->starts_with('{'))
               ? "json_object"
               : nullptr;
}

// ---- Extraction

/// Returns an extracted value as JSON, or as text in the way `->>` does.
Value part_as(const LogicalType& type, std::optional<std::string_view> part) {
    if (!part) return Value();
    if (!holds_json(type)) return text_value(builtins::as_text(*part));
    Value json{std::string(*part)};
    json.Reinterpret(type);
    return json;
}

Value member(Call& call) {
    return part_as(call.result_type(), builtins::member_of(call.text(0), call.text(1)));
}

Value json_element(Call& call) {
    const std::string_view json = call.text(0);
    // PostgreSQL stores a jsonb scalar as a one-element array, so the indexes 0 and -1 return it.
    if (is_jsonb(call.type(0)) && is_scalar(kind_of(json)) &&
        (call.integer(1) == 0 || call.integer(1) == -1))
        return part_as(call.result_type(), json);
    return part_as(call.result_type(), builtins::element_of(json, call.integer(1)));
}

Value at_path(Call& call) {
    return part_as(call.result_type(), builtins::value_at(call.text(0), call.texts(1)));
}

Value at_steps(Call& call) {
    std::vector<Step> path;
    for (std::size_t i = 1; i < call.size(); ++i) path.push_back(call.printed(i));
    return part_as(call.result_type(), builtins::value_at(call.text(0), path));
}

/// Rejects a literal key that looks like a DuckDB JSON path, and would silently give NULL.
const char* reject_path(BoundArguments& arguments) {
    const std::string* const key = arguments.size() == 2 ? literal_in(*arguments[1]) : nullptr;
    if (key != nullptr && (*key == "$" || key->starts_with("$.") || key->starts_with("$[")))
        reject("the JSON key \"" + *key + "\" looks like a path",
               "For a path, use #>> '{a,b}', jsonpath() or json_extract_string(). For a key with "
               "this name, use #>> ARRAY[key].");
    return nullptr;
}

std::vector<builtins::JsonChild> children(const Call& call, JsonKind wanted) {
    const JsonKind kind = kind_of(call.text(0));
    if (kind != wanted)
        raise_invalid(std::string(wanted == JsonKind::kArray ? "cannot extract elements from "
                                                             : "cannot extract members from ") +
                      (is_scalar(kind) ? "a scalar" : "an " + std::string(name_of(kind))));
    check_value_size(builtins::count_children(call.text(0)) * builtins::kElementBytes);
    return builtins::children_of(call.text(0));
}

Value json_elements(Call& call) {
    duckdb::vector<Value> values;
    for (const auto& child : children(call, JsonKind::kArray))
        values.push_back(part_as(duckdb::ListType::GetChildType(call.result_type()), child.value));
    return call.list(std::move(values));
}

Value keys(Call& call) {
    duckdb::vector<Value> values;
    for (const auto& child : children(call, JsonKind::kObject))
        values.emplace_back(builtins::string_in(child.key));
    return call.list(std::move(values));
}

Value members(Call& call) {
    const LogicalType& pair = duckdb::ListType::GetChildType(call.result_type());
    duckdb::vector<Value> pairs;
    for (const auto& child : children(call, JsonKind::kObject))
        pairs.push_back(
            Value::STRUCT(pair, {Value(builtins::string_in(child.key)),
                                 part_as(duckdb::StructType::GetChildType(pair, 1), child.value)}));
    return call.list(std::move(pairs));
}

Value array_length(Call& call) {
    const JsonKind kind = kind_of(call.text(0));
    if (kind != JsonKind::kArray)
        raise_invalid(std::string("cannot get array length of a ") +
                      (is_scalar(kind) ? "scalar" : "non-array"));
    return Value::INTEGER(static_cast<std::int32_t>(builtins::count_children(call.text(0))));
}

Value json_typeof(Call& call) {
    return Value(std::string(name_of(kind_of(call.text(0)))));
}

/// Recursion is limited by the depth of the type.
Value typed_part(duckdb::ClientContext& context, std::string_view part, const LogicalType& type) {
    if (kind_of(part) == JsonKind::kNull) return Value(type);
    if (type.id() != LogicalTypeId::LIST || kind_of(part) != JsonKind::kArray)
        return parameter_of(context, holds_json(type) ? std::string(part) : builtins::as_text(part),
                            type);
    check_value_size(builtins::count_children(part) * builtins::kElementBytes);
    const LogicalType& element_type = duckdb::ListType::GetChildType(type);
    duckdb::vector<Value> elements;
    for (const auto& child : builtins::children_of(part))
        elements.push_back(typed_part(context, child.value, element_type));
    return Value::LIST(element_type, std::move(elements));
}

/// Returns one column of `json_to_record`. The third argument is a NULL of the column's type.
Value record_field(Call& call) {
    if (call.is_null(0) || call.is_null(1) || kind_of(call.text(0)) == JsonKind::kNull)
        return Value();
    if (kind_of(call.text(0)) != JsonKind::kObject) raise_invalid("a record must be an object");
    const auto part = builtins::member_of(call.text(0), call.text(1));
    return part ? typed_part(call.context(), *part, call.type(2)) : Value();
}

// ---- Predicates and modification

/// `whole` is the position of the containing argument.
template <std::size_t whole>
void contains_jsonb_part(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                         duckdb::Vector& result) {
    const Texts wholes(input.data[whole], input.size());
    const Texts parts(input.data[1 - whole], input.size());
    std::optional<builtins::ContainedValue> constant;
    if (input.data[1 - whole].GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR && parts.at(0))
        constant.emplace(*parts.at(0));
    const duckdb::ClientContext* const context = state.HasContext() ? &state.GetContext() : nullptr;
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    bool* const results = duckdb::FlatVector::GetData<bool>(result);
    fill(input, result, [&](std::size_t row) {
        if (context != nullptr && context->IsInterrupted()) throw duckdb::InterruptException();
        const auto document = wholes.at(row);
        const auto part = parts.at(row);
        if (!document || !part) return false;
        results[row] = constant ? constant->is_in(*document) : builtins::contains(*document, *part);
        return true;
    });
}

template <bool wants_all>
Value has_keys(Call& call) {
    for (const Step& key : call.texts(1))
        if (key && builtins::has_key(call.text(0), *key) != wants_all)
            return Value::BOOLEAN(!wants_all);
    return Value::BOOLEAN(wants_all);
}

Value edited(const Call& call, Edit edit, std::string_view value = {}) {
    return text_value(builtins::edited(call.text(0), call.texts(1), edit, value));
}

Value jsonb_set(Call& call) {
    return edited(call, call.truth_or(3, true) ? Edit::kReplaceOrAdd : Edit::kReplace,
                  call.text_or(2, "null"));
}

Value set_lax(Call& call) {
    if (call.is_null(0) || call.is_null(1) || (call.size() > 3 && call.is_null(3))) return Value();
    const std::string_view treatment = call.size() > 4 ? call.text_or(4, "") : "use_json_null";
    if ((call.size() < 5 || !call.is_null(4)) && (!call.is_null(2) || treatment == "use_json_null"))
        return jsonb_set(call);
    if (treatment == "delete_key") return edited(call, Edit::kDelete);
    if (treatment == "return_target") return text_value(call.text(0));
    if (treatment == "raise_exception")
        raise(sqlstate::kNullValueNotAllowed, "JSON value must not be null");
    raise_invalid(
        R"(null_value_treatment must be "delete_key", "return_target", "use_json_null", or )"
        R"("raise_exception")");
}

Value strip_nulls(Call& call) {
    return json_result(call, builtins::without_nulls(call.text(0)));
}

/// greatest() and least() for JSONB. DuckDB's versions would compare the JSON as strings.
template <bool wants_greatest>
Value extreme_jsonb(Call& call) {
    std::optional<std::string_view> best;
    std::string best_key;
    for (std::size_t i = 0; i < call.size(); ++i) {
        if (call.is_null(i)) continue;
        std::string key = builtins::sort_key(call.text(i));
        if (best && (wants_greatest ? key <= best_key : key >= best_key)) continue;
        best = call.text(i);
        best_key = std::move(key);
    }
    return text_value(best);
}

template <bool wants_greatest>
const char* unless_jsonb(BoundArguments& arguments) {
    for (const auto& argument : arguments)
        if (is_jsonb(argument->return_type)) return nullptr;
    return wants_greatest ? "greatest" : "least";
}

Value canonical_key(Call& call) {
    expect_canonical_key(call.value(0));
    return call.value(0);
}

constexpr Builtin kJsonBuiltins[] = {
    {"greatest", "jsonb... -> jsonb", extreme_jsonb<true>, kTakesNull, unless_jsonb<true>},
    {"least", "jsonb... -> jsonb", extreme_jsonb<false>, kTakesNull, unless_jsonb<false>},
    {"->", "json text -> json", member, 0, reject_path},
    {"->", "json int -> json", json_element},
    {"->", "jsonb text -> jsonb", member},
    {"->", "jsonb int -> jsonb", json_element},
    {"->>", "json text -> text", member, 0, reject_path},
    {"->>", "json int -> text", json_element},
    {"->>", "jsonb text -> text", member},
    {"->>", "jsonb int -> text", json_element},
    {"#>", "jsonb text[] -> jsonb", at_path},
    {"#>", "json text[] -> json", at_path},
    {"#>>", "jsonb text[] -> text", at_path},
    {"#>>", "json text[] -> text", at_path},
    {"array_extract", "jsonb text -> jsonb", at_steps, kOverload},
    {"array_extract", "jsonb int -> jsonb", at_steps, kOverload},
    {"@>", "jsonb jsonb -> bool", nullptr, 0, nullptr, contains_jsonb_part<0>},
    {"<@", "jsonb jsonb -> bool", nullptr, 0, nullptr, contains_jsonb_part<1>},
    {"?", "jsonb text -> bool",
     [](Call& call) { return Value::BOOLEAN(builtins::has_key(call.text(0), call.text(1))); }},
    {"?|", "jsonb text[] -> bool", has_keys<false>},
    {"?&", "jsonb text[] -> bool", has_keys<true>},
    {"jsonb_concat", "jsonb jsonb -> jsonb",
     [](Call& call) { return text_value(builtins::concatenated(call.text(0), call.text(1))); }},
    {"-", "jsonb text -> jsonb",
     [](Call& call) {
         return text_value(builtins::without_keys(call.text(0), std::vector{call.printed(1)}));
     },
     kOverload},
    {"-", "jsonb text[] -> jsonb",
     [](Call& call) { return text_value(builtins::without_keys(call.text(0), call.texts(1))); },
     kOverload},
    {"-", "jsonb int -> jsonb",
     [](Call& call) {
         return text_value(builtins::without_element(call.text(0), call.integer(1)));
     },
     kOverload},
    {"#-", "jsonb text[] -> jsonb", [](Call& call) { return edited(call, Edit::kDelete); }},
    {"jsonb_set", "jsonb text[] jsonb bool? -> jsonb", jsonb_set},
    {"jsonb_set_lax", "jsonb text[] jsonb bool? text? -> jsonb", set_lax, kTakesNull},
    {"jsonb_insert", "jsonb text[] jsonb bool? -> jsonb",
     [](Call& call) {
         return edited(call, call.truth_or(3, false) ? Edit::kInsertAfter : Edit::kInsertBefore,
                       call.text(2));
     }},
    {"jsonb_pretty", "jsonb -> text",
     [](Call& call) { return text_value(builtins::pretty(call.text(0), fits_value_limit)); }},
    {"jsonb_sort_key", "jsonb -> bytea",
     [](Call& call) { return Value::BLOB_RAW(builtins::sort_key(call.text(0))); }},
    {"jsonb_sort_key", "any -> bytea",
     [](Call& call) { return Value::BLOB_RAW(sort_key_of(call.value(0))); }},
    {"jsonb_key", "jsonb -> jsonb", canonical_key},
    {"json_record_field", "json text element -> element", record_field, kTakesNull},
    {"row_to_json", "any bool? -> json", to_json},
    {"array_to_json", "array bool? -> json", to_json},
    {"to_json", "any -> json", to_json},
    {"to_jsonb", "any -> jsonb", to_json},
    {"json_build_array", "any... -> json", build_array, kTakesNull},
    {"jsonb_build_array", "any... -> jsonb", build_array, kTakesNull},
    {"json_build_object", "any... -> json", build_object, kTakesNull},
    {"jsonb_build_object", "any... -> jsonb", build_object, kTakesNull},
    {"json_object", "text[] text[]? -> json", object_of_texts, 0, unless_arrays},
    {"jsonb_object", "text[] text[]? -> jsonb", object_of_texts},
    {"json_agg", "array -> json", aggregate_array},
    {"jsonb_agg", "array -> jsonb", aggregate_array},
    {"json_object_agg", "array -> json", aggregate_object},
    {"jsonb_object_agg", "array -> jsonb", aggregate_object},
    {"json_extract_path", "json text... -> json", at_steps, 0, reject_path},
    {"jsonb_extract_path", "jsonb text... -> jsonb", at_steps},
    {"json_extract_path_text", "json text... -> text", at_steps, 0, reject_path},
    {"jsonb_extract_path_text", "jsonb text... -> text", at_steps},
    {"json_array_length", "json -> int4", array_length},
    {"jsonb_array_length", "jsonb -> int4", array_length},
    {"json_typeof", "json -> text", json_typeof},
    {"jsonb_typeof", "jsonb -> text", json_typeof},
    {"json_strip_nulls", "json -> json", strip_nulls},
    {"jsonb_strip_nulls", "jsonb -> jsonb", strip_nulls},
    {"json_array_elements", "json -> json[]", json_elements, kSet},
    {"jsonb_array_elements", "jsonb -> jsonb[]", json_elements, kSet},
    {"json_array_elements_text", "json -> text[]", json_elements, kSet},
    {"jsonb_array_elements_text", "jsonb -> text[]", json_elements, kSet},
    {"json_object_keys", "json -> text[]", keys, kSet},
    {"jsonb_object_keys", "jsonb -> text[]", keys, kSet},
    {"json_each", "json -> json{}", members, kSet},
    {"jsonb_each", "jsonb -> jsonb{}", members, kSet},
    {"json_each_text", "json -> text{}", members, kSet},
    {"jsonb_each_text", "jsonb -> text{}", members, kSet},
};

}  // namespace

std::span<const Builtin> json_builtins() {
    return kJsonBuiltins;
}

}  // namespace dlog::duck
