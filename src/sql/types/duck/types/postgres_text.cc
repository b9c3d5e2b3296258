#include "duck/types/postgres_text.h"

#include "duck/memory_limit.h"
#include "duck/types/numeric.h"
#include "duck/types/time_zones.h"
#include "duck/types/type_names.h"
#include "pgtypes/arrays.h"
#include "pgtypes/binary.h"
#include "pgtypes/calendar.h"
#include "pgtypes/fields.h"
#include "pgtypes/numbers.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalTypeId;

/// Nested lists are printed as further dimensions, even if their lengths differ.
std::string array_text(duckdb::ClientContext& context, const duckdb::Value& list,
                       decltype(&postgres_text) element_text) {
    const duckdb::LogicalType* element_type = &list.type();
    while (is_array_type(*element_type))
        element_type = &duckdb::ListType::GetChildType(*element_type);
    const char delimiter = element_type->GetAlias() == "BOX" ? ';' : ',';
    std::string text = "{";
    for (const auto& element : duckdb::ListValue::GetChildren(list)) {
        if (text.size() > 1) text += delimiter;
        if (element.IsNull()) {
            text += "NULL";
        } else if (is_array_type(element.type())) {
            text += array_text(context, element, element_text);
        } else {
            pgtypes::append_array_element(text, element_text(context, element), delimiter);
        }
    }
    return text + '}';
}

}  // namespace

std::string postgres_text(duckdb::ClientContext& context, const duckdb::Value& value) {
    char text[pgtypes::kPrintedBytesMax];
    switch (value.type().id()) {
        case LogicalTypeId::LIST:
            if (is_array_type(value.type())) return array_text(context, value, postgres_text);
            return value.CastAs(context, duckdb::LogicalType::VARCHAR).ToString();
        case LogicalTypeId::INTERVAL: {
            const auto interval = value.GetValue<duckdb::interval_t>();
            return {text, pgtypes::print_interval(
                              text, {interval.months, interval.days, interval.micros})};
        }
        case LogicalTypeId::DATE:
            return {text, pgtypes::print_date(text, value.GetValueUnsafe<std::int32_t>())};
        case LogicalTypeId::TIMESTAMP:
            return {text,
                    pgtypes::print_timestamp(text, value.GetValueUnsafe<std::int64_t>(), false)};
        case LogicalTypeId::TIMESTAMP_TZ:
            return {text, pgtypes::print_timestamp(text, value.GetValueUnsafe<std::int64_t>(), true,
                                                   {.zone = zone_of(context)})};
        case LogicalTypeId::BOOLEAN:
            return value.GetValue<bool>() ? "t" : "f";
        case LogicalTypeId::FLOAT:
            return {text, pgtypes::print_float(text, value.GetValue<float>())};
        case LogicalTypeId::DOUBLE:
            return {text, pgtypes::print_float(text, value.GetValue<double>())};
        case LogicalTypeId::DECIMAL: {
            const std::string digits = value.ToString();
            const std::string number(is_numeric(value.type()) ? trim_fraction_zeros(digits)
                                                              : digits);
            return lacks_leading_zero(number) ? with_leading_zero(number) : number;
        }
        case LogicalTypeId::BLOB:
            return pgtypes::bytes_text(duckdb::StringValue::Get(value));
        case LogicalTypeId::VARCHAR:
            return duckdb::StringValue::Get(value);
        case LogicalTypeId::STRUCT:
            if (duckdb::StructType::IsUnnamed(value.type())) return composite_text(context, value);
            [[fallthrough]];
        default:
            return value.CastAs(context, duckdb::LogicalType::VARCHAR).ToString();
    }
}

std::string composite_text(duckdb::ClientContext& context, const duckdb::Value& value) {
    if (is_array_type(value.type())) return array_text(context, value, composite_text);
    if (value.type().id() != LogicalTypeId::STRUCT) return postgres_text(context, value);
    std::string text;
    for (const duckdb::Value& field : duckdb::StructValue::GetChildren(value)) {
        text += text.empty() ? '(' : ',';
        if (field.IsNull()) continue;
        const std::string part = composite_text(context, field);
        check_value_size(text.size() + 2 * part.size());
        const bool is_quoted =
            part.empty() || part.find_first_of("\"\\(), \t\n\v\f\r") != part.npos;
        if (is_quoted) text += '"';
        for (const char c : part) text.append(c == '"' || c == '\\' ? 2 : 1, c);
        if (is_quoted) text += '"';
    }
    return text + ')';
}

bool is_array_text(std::string_view text) {
    pgtypes::Scanner scanner(text);
    scanner.skip_whitespace();
    scanner.take_while([](char c) { return std::string_view("[]:-0123456789").contains(c); });
    return scanner.rest().starts_with("={") || trim(text, pgtypes::kWhitespace).starts_with('{');
}

}  // namespace dlog::duck
