#include "duck/types/json_fields.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>
#include <utility>

#include <duckdb/common/operator/cast_operators.hpp>
#include <duckdb/common/type_visitor.hpp>
#include <duckdb/common/types/uuid.hpp>

#include "base/ascii.h"
#include "base/json_text.h"
#include "base/time_text.h"
#include "ddl/column_types.h"
#include "duck/scaled_integers.h"
#include "duck/types/decimals.h"
#include "duck/types/enum_type.h"
#include "duck/types/json_values.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/literals.h"
#include "duck/types/numeric.h"
#include "duck/types/postgres_casts.h"
#include "duck/types/postgres_text.h"
#include "duck/types/type_names.h"
#include "duck/types/vector_type.h"
#include "schema/text_cast.h"
#include "schema/value_checks.h"
#include "schema/value_rules.h"
#include "serde/frame.h"

namespace dlog::duck {
namespace {

using duckdb::FlatVector;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Vector;
using Fit = JsonFields::Fit;
using namespace duckdb_yyjson;  // NOLINT(google-build-using-namespace): a C library, wrapped

std::string written(yyjson_val* value) {
    return std::string(JsonText(value).view());
}

/// Returns "100" for "1e2" and "100.0", and nullopt if the number has a fraction.
std::optional<std::string> whole_number(std::string_view text) {
    std::string number = without_exponent(text);
    const std::size_t point = std::min(number.find('.'), number.size());
    if (number.find_first_not_of(".0", point) != std::string::npos) return std::nullopt;
    number.resize(point);
    // Unsigned types must accept "-0" too.
    if (number == "-0") number = "0";
    return number;
}

/// Returns false if the string is not a number of this type, or is out of range.
template <class T>
bool parse_exact_number(std::string_view text, T& number) {
    const char* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, number);
    return read.ec == std::errc() && read.ptr == end;
}

template <class T>
bool store_json_integer(std::string_view text, Vector& vector, std::size_t row) {
    T& to = FlatVector::GetData<T>(vector)[row];
    if (parse_exact_number(text, to)) return true;
    const auto whole = whole_number(text);
    return whole && parse_exact_number(*whole, to);
}

template <class T>
bool store_float(std::string_view text, Vector& vector, std::size_t row) {
    T& to = FlatVector::GetData<T>(vector)[row];
    return parse_exact_number(text, to) && std::isfinite(to);
}

/// 10^0 to 10^38, the smallest number that no DECIMAL can hold.
constexpr auto kPowers = [] {
    std::array<Units, 39> powers{1};
    for (std::size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * 10;
    return powers;
}();

/// Parses a plain decimal number into an integer in units of 10^-scale. Returns nullopt if it might
/// overflow or would need rounding.
std::optional<Units> scaled(std::string_view text, std::uint8_t scale) {
    const bool is_negative = text.starts_with('-');
    if (is_negative) text.remove_prefix(1);
    const std::size_t point = std::min(text.find('.'), text.size());
    const std::size_t decimals = text.size() - std::min(point + 1, text.size());
    if (decimals > scale || point + scale >= kPowers.size()) return std::nullopt;
    Units number = 0;
    for (const char c : text) {
        if (c == '.') continue;
        if (c < '0' || c > '9') return std::nullopt;
        number = number * 10 + (c - '0');
    }
    number *= kPowers[scale - decimals];
    return is_negative ? -number : number;
}

/// A fast path for most decimals, 100 times faster than a cast. Returns false for the others.
bool store_plain_decimal(std::string_view text, const LogicalType& type, Vector& vector,
                         std::size_t row) {
    const auto number = scaled(text, duckdb::DecimalType::GetScale(type));
    const Units end = kPowers[duckdb::DecimalType::GetWidth(type)];
    if (!number || *number >= end || *number <= -end) return false;
    switch (type.InternalType()) {
        case duckdb::PhysicalType::INT16:
            FlatVector::GetData<std::int16_t>(vector)[row] = static_cast<std::int16_t>(*number);
            return true;
        case duckdb::PhysicalType::INT32:
            FlatVector::GetData<std::int32_t>(vector)[row] = static_cast<std::int32_t>(*number);
            return true;
        case duckdb::PhysicalType::INT64:
            FlatVector::GetData<std::int64_t>(vector)[row] = static_cast<std::int64_t>(*number);
            return true;
        default:
            FlatVector::GetData<duckdb::hugeint_t>(vector)[row] = hugeint_of(*number);
            return true;
    }
}

void store_text(std::string_view text, Vector& vector, std::size_t row) {
    FlatVector::GetData<duckdb::string_t>(vector)[row] =
        duckdb::StringVector::AddString(vector, text.data(), text.size());
}

/// Returns whether a cast to a decimal type would round the number.
bool exceeds_scale(std::string_view text, const LogicalType& type) {
    return type.id() == LogicalTypeId::DECIMAL &&
           has_too_many_decimals(without_exponent(text), duckdb::DecimalType::GetScale(type));
}

/// Casts a string as SQL does, but never rounds an exact number.
bool store_cast(std::string text, const LogicalType& type, Vector& vector, std::size_t row) {
    if (type.IsIntegral() && has_fraction(text)) return false;
    if (exceeds_scale(text, type)) return false;
    if (type.id() == LogicalTypeId::DECIMAL) text = without_exponent(text);
    duckdb::Value value;
    std::string reason;
    if (!duckdb::Value(text).DefaultTryCastAs(type, value, &reason, false)) return false;
    if (type.IsFloating() && is_float_out_of_range(value.GetValue<double>(), text)) return false;
    vector.SetValue(row, value);
    return true;
}

bool starts_with_iso_date(std::string_view text) {
    constexpr std::string_view kShape = "0000-00-00";
    if (text.size() < kShape.size()) return false;
    for (std::size_t i = 0; i < kShape.size(); ++i)
        if (kShape[i] == '-' ? text[i] != '-' : !is_digit(text[i])) return false;
    return true;
}

/// Returns whether DuckDB's cast would ignore part of the string, or read 24-01-02 as the year 24.
/// The usual ISO forms are left to that cast, so that they are parsed only once.
bool is_inexact_time(std::string_view text, const LogicalType& type) {
    constexpr std::size_t kDateBytes = 10;
    switch (type.id()) {
        case LogicalTypeId::DATE:
            return !(text.size() == kDateBytes && starts_with_iso_date(text)) &&
                   !schema::is_date(text);
        case LogicalTypeId::TIMESTAMP_TZ:
            return !starts_with_iso_date(text) && !schema::is_timestamp(text, true);
        case LogicalTypeId::TIMESTAMP_SEC:
        case LogicalTypeId::TIMESTAMP_MS:
            if (second_fraction(text).size() > (type.id() == LogicalTypeId::TIMESTAMP_MS ? 3 : 0))
                return true;
            [[fallthrough]];
        case LogicalTypeId::TIMESTAMP:
        case LogicalTypeId::TIMESTAMP_NS:
            if (starts_with_iso_date(text) && !text.contains('+') &&
                !text.substr(kDateBytes).contains('-'))
                return false;
            return !schema::is_timestamp(text, false);
        case LogicalTypeId::TIME:
        case LogicalTypeId::TIME_NS:
        case LogicalTypeId::TIME_TZ:
            return !schema::is_time(text, type.id() == LogicalTypeId::TIME_TZ);
        case LogicalTypeId::INTERVAL:
            return schema::has_submicroseconds(text);
        default:
            return false;
    }
}

/// DuckDB's casts drop the digits beyond microseconds, which PostgreSQL rounds. Returns the text
/// to cast instead, if the two differ.
std::optional<std::string> rounded_time(std::string_view text, const LogicalType& type) {
    using enum LogicalTypeId;
    constexpr std::array kRounded{TIMESTAMP, TIMESTAMP_TZ, TIME, TIME_TZ};
    if (!std::ranges::contains(kRounded, type.id()) || !rounds_up_to_microsecond(text))
        return std::nullopt;
    duckdb::Value time;
    std::string reason;
    if (!duckdb::Value(std::string(text)).DefaultTryCastAs(type, time, &reason, false))
        return std::nullopt;
    if (type.id() == TIME)
        return duckdb::Value::TIME(time.GetValue<duckdb::dtime_t>() + std::int64_t{1}).ToString();
    if (type.id() == TIME_TZ) {
        const auto zoned = time.GetValueUnsafe<duckdb::dtime_tz_t>();
        return duckdb::Value::TIMETZ({zoned.time() + std::int64_t{1}, zoned.offset()}).ToString();
    }
    const duckdb::timestamp_t next(time.GetValueUnsafe<std::int64_t>() + 1);
    return duckdb::Value::TIMESTAMP(next).ToString() + (type.id() == TIMESTAMP_TZ ? "+00" : "");
}

template <class T>
bool store_timestamp(duckdb::string_t text, Vector& vector, std::size_t row) {
    T& time = FlatVector::GetData<T>(vector)[row];
    if (!duckdb::TryCast::Operation(text, time, false)) return false;
    if (rounds_up_to_microsecond({text.GetData(), text.GetSize()})) ++time.value;
    return true;
}

/// A fast path of `store_cast` for times and UUIDs. It avoids the two `duckdb::Value` objects,
/// which cost more than the cast itself. Returns false for anything else.
bool store_directly(std::string_view text, const LogicalType& type, Vector& vector,
                    std::size_t row) {
    const duckdb::string_t view(text.data(), static_cast<std::uint32_t>(text.size()));
    switch (type.id()) {
        case LogicalTypeId::TIMESTAMP:
            return store_timestamp<duckdb::timestamp_t>(view, vector, row);
        case LogicalTypeId::TIMESTAMP_TZ:
            return store_timestamp<duckdb::timestamp_tz_t>(view, vector, row);
        case LogicalTypeId::DATE:
            return duckdb::TryCast::Operation(
                view, FlatVector::GetData<duckdb::date_t>(vector)[row], false);
        case LogicalTypeId::UUID:
            return duckdb::UUID::FromString(std::string(text),
                                            FlatVector::GetData<duckdb::hugeint_t>(vector)[row]);
        default:
            return false;
    }
}

/// Stores a JSON number as PostgreSQL would parse its text for this type.
bool store_number(std::string_view text, const LogicalType& type, Vector& vector, std::size_t row) {
    switch (type.id()) {
        case LogicalTypeId::TINYINT:
            return store_json_integer<std::int8_t>(text, vector, row);
        case LogicalTypeId::SMALLINT:
            return store_json_integer<std::int16_t>(text, vector, row);
        case LogicalTypeId::INTEGER:
            return store_json_integer<std::int32_t>(text, vector, row);
        case LogicalTypeId::BIGINT:
            return store_json_integer<std::int64_t>(text, vector, row);
        case LogicalTypeId::UTINYINT:
            return store_json_integer<std::uint8_t>(text, vector, row);
        case LogicalTypeId::USMALLINT:
            return store_json_integer<std::uint16_t>(text, vector, row);
        case LogicalTypeId::UINTEGER:
            return store_json_integer<std::uint32_t>(text, vector, row);
        case LogicalTypeId::UBIGINT:
            return store_json_integer<std::uint64_t>(text, vector, row);
        case LogicalTypeId::HUGEINT:
        case LogicalTypeId::UHUGEINT: {
            auto whole = whole_number(text);
            return whole && store_cast(*std::move(whole), type, vector, row);
        }
        case LogicalTypeId::FLOAT:
            return store_float<float>(text, vector, row);
        case LogicalTypeId::DOUBLE:
            return store_float<double>(text, vector, row);
        case LogicalTypeId::DECIMAL:
            return store_plain_decimal(text, type, vector, row) ||
                   store_cast(std::string(text), type, vector, row);
        default:
            // JSON allows -0, but the cast to BOOLEAN does not.
            return store_cast(text == "-0" ? "0" : std::string(text), type, vector, row);
    }
}

/// Returns the type of a container's elements or values, and null for other types.
const LogicalType* contained_type(const LogicalType& type) {
    if (type.id() == LogicalTypeId::LIST) return &duckdb::ListType::GetChildType(type);
    if (type.id() == LogicalTypeId::ARRAY) return &duckdb::ArrayType::GetChildType(type);
    return type.id() == LogicalTypeId::MAP ? &duckdb::MapType::ValueType(type) : nullptr;
}

/// Returns the type of an object's member, or null if `type` does not declare it.
const LogicalType* member_type(const LogicalType& type, std::string_view name) {
    if (type.InternalType() != duckdb::PhysicalType::STRUCT) return contained_type(type);
    for (const auto& [declared, child] : duckdb::StructType::GetChildTypes(type))
        if (declared == name) return &child;
    return nullptr;
}

/// Returns the text of a JSON or JSONB value within an array or a STRUCT. SQL writes JSONB there as
/// a string that contains the document.
std::string nested_json_text(yyjson_val* value, const LogicalType& type) {
    const bool is_wrapped = is_jsonb(type) && yyjson_is_str(value) && is_valid_json(text_of(value));
    return is_wrapped ? std::string(text_of(value)) : written(value);
}

/// Returns whether DuckDB's cast would read the number as infinity or as zero.
bool exceeds_float(std::string_view text, const LogicalType& type) {
    if (!type.IsFloating()) return false;
    const duckdb::string_t view(text.data(), static_cast<std::uint32_t>(text.size()));
    double number = 0;
    if (!duckdb::TryCast::Operation(view, number, false)) return false;
    if (type.id() == LogicalTypeId::FLOAT) {
        if (std::isfinite(number) && std::abs(number) >= 0x1.ffffffp127) return true;
        number = static_cast<double>(static_cast<float>(number));
    }
    return is_float_out_of_range(number, text);
}

/// Rewrites a JSON value for DuckDB's strict cast to a nested type. The cast rejects an object
/// unless it has exactly the members of its STRUCT, and the lenient cast hides invalid values.
/// Recursion is limited by the depth of the type.
struct CastInput {
    std::string json;
    bool has_undeclared_members = false;
    bool has_inexact_value = false;
    bool is_padded = false;

    void append(yyjson_val* value, const LogicalType& type) {
        const bool is_object = yyjson_is_obj(value);
        if (yyjson_is_str(value)) has_inexact_value |= is_inexact_time(text_of(value), type);
        if (yyjson_is_str(value) || yyjson_is_raw(value))
            has_inexact_value |=
                exceeds_float(text_of(value), type) || exceeds_scale(text_of(value), type);
        if (value == nullptr || yyjson_is_null(value))
            json += "null";
        else if (is_padded && yyjson_is_str(value))
            append_json_string(json, without_padding(text_of(value)));
        else if (const auto time =
                     yyjson_is_str(value) ? rounded_time(text_of(value), type) : std::nullopt)
            append_json_string(json, *time);
        else if (holds_json(type))
            append_json_string(json, nested_json_text(value, type));
        else if (yyjson_is_raw(value))
            append_digits(text_of(value), type);
        else if (is_object && type.id() == LogicalTypeId::STRUCT &&
                 !duckdb::StructType::IsUnnamed(type))
            append_struct(value, type);
        else if (is_object &&
                 (type.id() == LogicalTypeId::MAP || type.id() == LogicalTypeId::UNION))
            append_members(value, type);
        else if (yyjson_is_arr(value) && contained_type(type) != nullptr)
            append_elements(value, *contained_type(type));
        else
            json += JsonText(value).view();
    }

    /// DuckDB reads a nested number as a DOUBLE, which loses digits and is rounded to an integer.
    /// From a string it keeps all digits, and rejects a fraction.
    void append_digits(std::string_view number, const LogicalType& type) {
        const bool is_text = type.id() == LogicalTypeId::VARCHAR;
        if (is_text || type.id() == LogicalTypeId::DECIMAL ||
            (type.IsIntegral() && !whole_number(number)))
            append_json_string(json, number);
        else
            json += number;
    }

    void append_struct(yyjson_val* object, const LogicalType& type) {
        std::size_t found_count = 0;
        json += '{';
        for (const auto& [name, child] : duckdb::StructType::GetChildTypes(type)) {
            yyjson_val* const member = yyjson_obj_getn(object, name.data(), name.size());
            if (member != nullptr) ++found_count;
            append_name(name);
            append(member, child);
        }
        json += '}';
        has_undeclared_members |= found_count < yyjson_obj_size(object);
    }

    void append_members(yyjson_val* object, const LogicalType& type) {
        json += '{';
        yyjson_obj_iter members = yyjson_obj_iter_with(object);
        while (yyjson_val* const name = yyjson_obj_iter_next(&members)) {
            std::optional<std::string> time;
            if (type.id() == LogicalTypeId::MAP) {
                const LogicalType& key_type = duckdb::MapType::KeyType(type);
                has_inexact_value |= is_inexact_time(text_of(name), key_type) ||
                                     exceeds_scale(text_of(name), key_type);
                time = rounded_time(text_of(name), key_type);
            }
            append_name(time ? *time : text_of(name));
            const LogicalType* const child = member_type(type, text_of(name));
            append(yyjson_obj_iter_get_val(name), child != nullptr ? *child : LogicalType::JSON());
        }
        json += '}';
    }

    void append_elements(yyjson_val* array, const LogicalType& element_type) {
        json += '[';
        for_each_child(array, [&](yyjson_val* element) {
            if (json.back() != '[') json += ',';
            append(element, element_type);
            return true;
        });
        json += ']';
    }

    void append_name(std::string_view name) {
        if (json.back() != '{') json += ',';
        append_json_string(json, name);
        json += ':';
    }
};

/// Stores a list or struct, using DuckDB's cast from JSON.
Fit store_nested(duckdb::ClientContext& context, yyjson_val* value,
                 const JsonFields::Target& target, std::size_t row) {
    if (yyjson_is_str(value)) return Fit::kMisfit;
    const LogicalType& type = target.type;
    CastInput input{.json = {}, .is_padded = target.is_padded};
    input.append(value, type);
    if (input.has_inexact_value) return Fit::kMisfit;
    duckdb::Value from(std::move(input.json));
    from.Reinterpret(LogicalType::JSON());
    duckdb::Value to;
    std::string reason;
    // When casting from JSON, DuckDB would not unescape a BLOB, would round the numbers of nested
    // documents, cannot read a BIT, and would not check a vector. These types are read as strings.
    const auto is_read_as_text = [](const LogicalType& part) {
        return part.id() == LogicalTypeId::BLOB || part.id() == LogicalTypeId::BIT ||
               holds_json(part) || is_vector(part);
    };
    if (duckdb::TypeVisitor::Contains(type, is_read_as_text)) {
        const LogicalType texts = duckdb::TypeVisitor::VisitReplace(type, [&](const auto& part) {
            return is_read_as_text(part) ? LogicalType(LogicalType::VARCHAR) : part;
        });
        if (!from.TryCastAs(context, texts, to, &reason, true)) return Fit::kMisfit;
        from = std::move(to);
    }
    if (!from.TryCastAs(context, type, to, &reason, true)) return Fit::kMisfit;
    target.vector->SetValue(row, to);
    return input.has_undeclared_members ? Fit::kPartial : Fit::kComplete;
}

bool store_scalar(yyjson_val* value, const JsonFields::Target& to, std::size_t row) {
    Vector& vector = *to.vector;
    const bool is_text = to.type.id() == LogicalTypeId::VARCHAR;
    if (is_text && is_jsonb(to.type)) return store_jsonb(written(value), vector, row);
    if (is_text && (to.type.IsJSONType() || !yyjson_is_str(value))) {
        store_text(written(value), vector, row);
        return true;
    }
    if (is_text) {
        store_text(to.is_padded ? without_padding(text_of(value)) : text_of(value), vector, row);
        return true;
    }
    if (is_stored_enum(to.type) && yyjson_is_str(value))
        return store_label(text_of(value), vector, row);
    if (yyjson_is_raw(value)) return store_number(text_of(value), to.type, vector, row);
    if (to.type.id() == LogicalTypeId::BOOLEAN && yyjson_is_bool(value)) {
        FlatVector::GetData<bool>(vector)[row] = yyjson_get_bool(value);
        return true;
    }
    if (!yyjson_is_str(value)) return store_cast(written(value), to.type, vector, row);
    if (is_inexact_time(text_of(value), to.type)) return false;
    return store_directly(text_of(value), to.type, vector, row) ||
           store_cast(rounded_time(text_of(value), to.type).value_or(std::string(text_of(value))),
                      to.type, vector, row);
}

/// Some DuckDB casts throw even in try mode, such as those of a MAP's keys.
Fit try_store(duckdb::ClientContext& context, yyjson_val* value, const JsonFields::Target& to,
              std::size_t row) {
    try {
        if (is_vector(to.type)) {
            const std::string text =
                yyjson_is_str(value) ? std::string(text_of(value)) : written(value);
            return store_vector(text, *to.vector, row) ? Fit::kComplete : Fit::kMisfit;
        }
        if (to.type.IsNested()) return store_nested(context, value, to, row);
        return store_scalar(value, to, row) ? Fit::kComplete : Fit::kMisfit;
    } catch (const std::exception& thrown) {
        const auto type = duckdb::ErrorData(thrown).Type();
        if (type != duckdb::ExceptionType::CONVERSION &&
            type != duckdb::ExceptionType::INVALID_INPUT)
            throw;
        return Fit::kMisfit;
    }
}

std::string misfit(const JsonFields::Target& to, yyjson_val* value) {
    return to.name + ": " + shortened(written(value)) + " is not a valid " +
           (with_plain_enums(to.type) == to.type ? to.type.ToString() : postgres_name(to.type));
}

std::string unreadable_value(std::string_view value, const yyjson_read_err& reason) {
    const auto frame = serde::read_frame(value);
    if (!frame) return std::string("the value is not valid JSON: ") + reason.msg;
    return "the value is not valid JSON, and the topic's subject cannot decode it with schema id " +
           std::to_string(frame->schema_id);
}

/// Returns a JSON object with the members of `object` that are not in `names`.
std::string other_members(yyjson_val* object, const std::vector<std::string_view>& names) {
    std::string others;
    yyjson_obj_iter members = yyjson_obj_iter_with(object);
    while (yyjson_val* const name = yyjson_obj_iter_next(&members)) {
        if (std::ranges::find(names, text_of(name)) != names.end()) continue;
        others += others.empty() ? '{' : ',';
        others += written(name) + ':' + written(yyjson_obj_iter_get_val(name));
    }
    if (!others.empty()) others += '}';
    return others;
}

}  // namespace

bool has_undeclared_members(yyjson_val* value, const LogicalType& type) {
    CastInput input;
    input.append(value, type);
    return input.has_undeclared_members;
}

std::string shortened(std::string text) {
    std::size_t shown = 100;
    if (text.size() <= shown) return text;
    while ((static_cast<unsigned char>(text[shown]) & 0xC0U) == 0x80U) --shown;
    text.resize(shown);
    return text + "...";
}

bool JsonFields::read(std::string_view json, std::vector<Target>& targets, std::size_t row,
                      std::string* error, std::string* rest) {
    JsonDocument document(nullptr, &yyjson_doc_free);
    yyjson_read_err reason{};
    const bool has_value = json.data() != nullptr;
    if (has_value) document = reader_.read(json, reason, YYJSON_READ_NUMBER_AS_RAW);
    yyjson_val* const root = yyjson_doc_get_root(document.get());
    if (error != nullptr && has_value && !yyjson_is_obj(root))
        *error =
            root == nullptr ? unreadable_value(json, reason) : "the value is not a JSON object";
    bool fits = !has_value || yyjson_is_obj(root);
    bool has_column = false;
    taken_.clear();
    for (Target& target : targets) {
        yyjson_val* const value = yyjson_obj_getn(root, target.name.data(), target.name.size());
        has_column |= value != nullptr;
        // A target without a vector only excludes its member from `rest`.
        const Fit fit = target.vector == nullptr ? Fit::kComplete : fill(target, value, row, error);
        const std::string_view similar = value == nullptr ? find_misspelling(root, target) : "";
        fits = fits && fit != Fit::kMisfit && similar.empty();
        if (!similar.empty() && error != nullptr && error->empty())
            *error = schema::misspelled_member_text(target.column, target.name, similar);
        if (rest == nullptr || value == nullptr || target.in_rest == InRest::kAlways) continue;
        if (fit == Fit::kComplete || (fit == Fit::kMisfit && target.in_rest == InRest::kIfPartial))
            taken_.push_back(target.name);
    }
    if (!has_column && topic_ && yyjson_obj_size(root) > 1) {
        const std::string_view fault = schema::envelope_fault([&](std::string_view name) {
            return yyjson_obj_getn(root, name.data(), name.size()) && !topic_->find_member(name);
        });
        // The statement may have selected only the columns that an ordinary row lacks.
        const auto has_value_for = [&](const contract::Field& field) {
            return yyjson_obj_getn(root, field.member().data(), field.member().size()) != nullptr;
        };
        if (!fault.empty() && std::ranges::none_of(topic_->fields, has_value_for)) {
            fits = false;
            if (error != nullptr && error->empty()) *error = fault;
        }
    }
    if (rest == nullptr) return fits;
    rest->clear();
    if (yyjson_obj_size(root) > taken_.size()) *rest = other_members(root, taken_);
    return fits;
}

std::string_view JsonFields::find_misspelling(yyjson_val* object, const Target& target) const {
    if (!topic_ || target.column.empty()) return {};
    yyjson_obj_iter members = yyjson_obj_iter_with(object);
    while (yyjson_val* const name = yyjson_obj_iter_next(&members)) {
        const std::string_view member = text_of(name);
        const auto is_member = [&](const auto& dropped) { return dropped.second == member; };
        if ((equal_ignoring_case(member, target.name) ||
             equal_ignoring_case(member, target.column)) &&
            topic_->find_member(member) == nullptr &&
            std::ranges::none_of(topic_->dropped, is_member))
            return member;
    }
    return {};
}

void JsonFields::read_member(std::string_view json, const Target& target, std::size_t row) {
    yyjson_read_err reason{};
    const JsonDocument document = reader_.read(json, reason, YYJSON_READ_NUMBER_AS_RAW);
    fill(target, yyjson_doc_get_root(document.get()), row, nullptr);
}

Fit JsonFields::fill(const Target& target, yyjson_val* value, std::size_t row, std::string* error) {
    // In a JSON column, null is a value. Only an absent member is NULL.
    const bool is_null = value == nullptr || (yyjson_is_null(value) && !holds_json(target.type));
    const Fit fit = is_null ? Fit::kComplete : try_store(context_, value, target, row);
    if (!is_null && fit != Fit::kMisfit) return fit;
    if (!is_null && error != nullptr && error->empty()) *error = misfit(target, value);
    FlatVector::SetNull(*target.vector, row, true);
    return fit;
}

}  // namespace dlog::duck
