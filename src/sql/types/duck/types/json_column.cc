#include "duck/types/json_column.h"

#include <array>
#include <charconv>

#include <duckdb/common/type_visitor.hpp>

#include "base/hex.h"
#include "base/json_text.h"
#include "base/sqlstate.h"
#include "builtins/json_parts.h"
#include "duck/errors.h"
#include "duck/types/json_values.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/numeric.h"
#include "duck/types/sort_key.h"
#include "duck/types/type_names.h"
#include "duck/vectors.h"
#include "schema/value_checks.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::UnifiedVectorFormat;

/// Most JSON parsers would lose precision on a number with more digits.
constexpr std::size_t kExactDigits = 15;

template <class T>
void append_number(T number, std::string& to) {
    std::array<char, 24> digits{};
    const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
    to.append(digits.data(), static_cast<std::size_t>(end - digits.data()));
}

template <class T8, class T16, class T32, class T64>
void append_integer(const UnifiedVectorFormat& cells, idx_t cell, std::uint8_t width,
                    std::string& to) {
    switch (width) {
        case 1:
            return append_number(std::int32_t{UnifiedVectorFormat::GetData<T8>(cells)[cell]}, to);
        case 2:
            return append_number(UnifiedVectorFormat::GetData<T16>(cells)[cell], to);
        case 4:
            return append_number(UnifiedVectorFormat::GetData<T32>(cells)[cell], to);
        default:
            return append_number(UnifiedVectorFormat::GetData<T64>(cells)[cell], to);
    }
}

const LogicalType& nested_part_type(const LogicalType& type, std::string_view quoted_key,
                                    idx_t place) {
    if (type.id() == LogicalTypeId::LIST) return duckdb::ListType::GetChildType(type);
    if (type.id() == LogicalTypeId::ARRAY) return duckdb::ArrayType::GetChildType(type);
    if (type.id() == LogicalTypeId::MAP) return duckdb::MapType::ValueType(type);
    if (type.id() == LogicalTypeId::UNION)
        place = duckdb::StructType::GetChildIndexUnsafe(type, builtins::string_in(quoted_key));
    return duckdb::StructType::GetChildType(type, place);
}

bool contains_json_type(const LogicalType& type) {
    return duckdb::TypeVisitor::Contains(type, [](const auto& part) { return part.IsJSONType(); });
}

/// Copies `json`. Wherever `type` has JSON, replaces the string with the document that it contains.
void append_unwrapped(std::string_view json, const LogicalType& type, std::string& to) {
    if (json == "null" || !contains_json_type(type)) {
        to += json;
    } else if (type.IsJSONType()) {
        const std::string document = builtins::string_in(json);
        expect_valid_json(document);
        if (builtins::kind_of(document) == builtins::JsonKind::kNull)
            reject("the json value null cannot be stored within an array or a STRUCT",
                   "It would be read back as SQL NULL. Use jsonb, which distinguishes the two.");
        to += document;
    } else {
        to += json.front();
        builtins::JsonChildren children(json);
        for (idx_t place = 0; const auto child = children.next(); ++place) {
            if (place > 0) to += ',';
            if (!child->key.empty()) to.append(child->key).append(":");
            append_unwrapped(child->value, nested_part_type(type, child->key, place), to);
        }
        to += json.back();
    }
}

/// DuckDB's cast would round the numbers of nested documents, and print a long decimal without its
/// leading zero, which is invalid JSON. Both pass through it as strings.
void cast_nested_to_json(duckdb::ClientContext& context, duckdb::Vector& from, duckdb::Vector& to,
                         idx_t count) {
    const LogicalType& type = from.GetType();
    const auto needs_text = [](const LogicalType& part) {
        return part.IsJSONType() ||
               (part.id() == LogicalTypeId::DECIMAL &&
                duckdb::DecimalType::GetWidth(part) > kExactDigits &&
                duckdb::DecimalType::GetWidth(part) == duckdb::DecimalType::GetScale(part));
    };
    if (!duckdb::TypeVisitor::Contains(type, needs_text))
        return duckdb::VectorOperations::Cast(context, from, to, count);
    const auto as_text = [&](const LogicalType& part) {
        return needs_text(part) ? LogicalType(LogicalType::VARCHAR) : part;
    };
    duckdb::Vector texts(duckdb::TypeVisitor::VisitReplace(type, as_text), count);
    duckdb::Vector wrapped(LogicalType::JSON(), count);
    duckdb::VectorOperations::Cast(context, from, texts, count);
    duckdb::VectorOperations::Cast(context, texts, wrapped, count);
    const Texts cells(wrapped, count);
    for (idx_t row = 0; row < count; ++row) {
        std::string json;
        append_unwrapped(cells.at(row).value_or("null"), type, json);
        set_text(to, row, json);
        duckdb::FlatVector::SetNull(to, row, !cells.at(row));
    }
}

/// Writes `\x00ab` as `\x00\x61b`, so that a table accepts a copy of the record from a producer.
void escape_hex_lookalikes(duckdb::Vector& blobs, idx_t count) {
    blobs.Flatten(count);
    const Texts texts(blobs, count);
    for (idx_t row = 0; row < count; ++row) {
        const std::string_view text = texts.at(row).value_or("");
        if (!schema::looks_hexadecimal(text)) continue;
        const std::string escape = "\\x" + hex(static_cast<std::uint8_t>(text[4]), 2);
        set_text(blobs, row, std::string(text).replace(4, 1, escape));
    }
}

/// Whether `expect_readable` can reject a value of this type.
bool has_unreadable_values(const LogicalType& type) {
    return duckdb::TypeVisitor::Contains(type, [&](const LogicalType& part) {
        return part.id() == LogicalTypeId::INTERVAL || part.id() == LogicalTypeId::TIME_TZ ||
               (part.id() == LogicalTypeId::TIMESTAMP_TZ && type.IsNested());
    });
}

/// Rejects a value whose text DuckDB would not parse, or would parse as another value.
void expect_readable(const duckdb::Value& value) {
    if (value.IsNull()) return;
    const LogicalType& type = value.type();
    const auto expect = [&](bool fits, const char* hint) {
        if (!fits)
            raise(sqlstate::kDatetimeFieldOverflow,
                  postgres_name(type) + " value is out of range for a table", hint);
    };
    if (type.IsNested()) {
        for (const duckdb::Value& part : parts_of(value)) expect_readable(part);
    } else if (type.id() == LogicalTypeId::INTERVAL) {
        const auto micros = duckdb::IntervalValue::Get(value).micros;
        expect(std::abs(micros / duckdb::Interval::MICROS_PER_HOUR) < 1'000'000'000,
               "The hours can have at most nine digits. Use justify_hours().");
    } else if (type.id() == LogicalTypeId::TIME_TZ) {
        const auto past_hour_s =
            std::abs(value.GetValueUnsafe<duckdb::dtime_tz_t>().offset()) % 3600;
        expect(past_hour_s == 0 || past_hour_s >= 60,
               "A time zone offset with seconds must have minutes too.");
    } else if (type.id() == LogicalTypeId::TIMESTAMP_TZ) {
        // ICU prints nested values, and counts milliseconds in a double.
        const auto time = value.GetValueUnsafe<duckdb::timestamp_t>();
        expect(!duckdb::Timestamp::IsFinite(time) || std::abs(time.value / 1000) < 1LL << 53,
               "In an array or a row, the year must be before 287396.");
    }
}

}  // namespace

JsonColumn::JsonColumn(std::string_view name) {
    append_json_string(prefix_, name);
    prefix_ += ':';
}

JsonColumn::Form JsonColumn::form_of(const LogicalType& type) {
    switch (type.id()) {
        case LogicalTypeId::BOOLEAN:
            return Form::kBool;
        case LogicalTypeId::TINYINT:
        case LogicalTypeId::SMALLINT:
        case LogicalTypeId::INTEGER:
        case LogicalTypeId::BIGINT:
            return Form::kInteger;
        case LogicalTypeId::UTINYINT:
        case LogicalTypeId::USMALLINT:
        case LogicalTypeId::UINTEGER:
        case LogicalTypeId::UBIGINT:
            return Form::kUnsigned;
        case LogicalTypeId::FLOAT:
        case LogicalTypeId::DOUBLE:
            return Form::kFloat;
        case LogicalTypeId::DECIMAL:
        case LogicalTypeId::HUGEINT:
        case LogicalTypeId::UHUGEINT:
            return Form::kDecimal;
        default:
            return holds_json(type) || type.IsNested() ? Form::kRaw : Form::kText;
    }
}

void JsonColumn::read(duckdb::ClientContext& context, duckdb::Vector& vector, idx_t count) {
    const LogicalType& type = vector.GetType();
    form_ = form_of(type);
    is_numeric_ = is_numeric(type);
    is_json_ = holds_json(type);
    if (form_ <= Form::kUnsigned || type.id() == LogicalTypeId::VARCHAR) {
        width_ = static_cast<std::uint8_t>(duckdb::GetTypeIdSize(type.InternalType()));
        return vector.ToUnifiedFormat(count, cells_);
    }
    if (has_unreadable_values(type))
        for (idx_t row = 0; row < count; ++row) expect_readable(vector.GetValue(row));
    cast_ = std::make_unique<duckdb::Vector>(
        type.IsNested() ? LogicalType::JSON() : LogicalType(LogicalType::VARCHAR), count);
    if (type.IsNested())
        cast_nested_to_json(context, vector, *cast_, count);
    else
        duckdb::VectorOperations::DefaultCast(vector, *cast_, count);
    if (type.id() == LogicalTypeId::BLOB) escape_hex_lookalikes(*cast_, count);
    cast_->ToUnifiedFormat(count, cells_);
}

std::string_view JsonColumn::text(idx_t row) const {
    const auto& text =
        UnifiedVectorFormat::GetData<duckdb::string_t>(cells_)[cells_.sel->get_index(row)];
    return {text.GetData(), text.GetSize()};
}

void JsonColumn::write(idx_t row, std::string& to) const {
    to += prefix_;
    if (is_null(row)) {
        to += "null";
        return;
    }
    const idx_t cell = cells_.sel->get_index(row);
    switch (form_) {
        case Form::kBool:
            to += UnifiedVectorFormat::GetData<bool>(cells_)[cell] ? "true" : "false";
            return;
        case Form::kInteger:
            return append_integer<std::int8_t, std::int16_t, std::int32_t, std::int64_t>(
                cells_, cell, width_, to);
        case Form::kUnsigned:
            return append_integer<std::uint8_t, std::uint16_t, std::uint32_t, std::uint64_t>(
                cells_, cell, width_, to);
        case Form::kRaw: {
            const auto quoted = quote_infinite(text(row));
            const std::string_view json = quoted ? *quoted : text(row);
            // An invalid member would make all columns of the record unreadable.
            if (is_json_) expect_valid_json(json);
            to += json;
            return;
        }
        case Form::kText:
            return append_json_string(to, text(row));
        case Form::kFloat:
            return write_float(text(row), to);
        case Form::kDecimal:
            return write_decimal(text(row), to);
    }
}

void JsonColumn::write_float(std::string_view text, std::string& to) {
    // Same spelling as in query results. DuckDB prints "nan", "-nan", "inf" and "-inf"; no finite
    // number contains an n.
    if (text.ends_with("nan"))
        to += "\"NaN\"";
    else if (text.contains('n'))
        to += text.starts_with('-') ? "\"-Infinity\"" : "\"Infinity\"";
    else
        to += text;
}

void JsonColumn::write_decimal(std::string_view text, std::string& to) const {
    if (is_numeric_) text = trim_fraction_zeros(text);
    if (text.size() > kExactDigits) return append_json_string(to, text);
    if (lacks_leading_zero(text))
        to += with_leading_zero(text);
    else
        to += text;
}

void write_object(std::span<const JsonColumn> columns, duckdb::idx_t row, std::string& to) {
    to += '{';
    for (const JsonColumn& column : columns) {
        if (column.is_json() && column.is_null(row)) continue;
        if (to.back() != '{') to += ',';
        column.write(row, to);
    }
    to += '}';
}

}  // namespace dlog::duck
