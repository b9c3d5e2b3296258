#include "backend/values.h"

#include <array>
#include <charconv>

#include "backend/responses.h"
#include "base/assert.h"
#include "base/hex.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "pgtypes/arrays.h"
#include "pgtypes/binary.h"
#include "pgtypes/calendar.h"
#include "pgtypes/fields.h"
#include "pgtypes/numbers.h"
#include "pgtypes/time_input.h"

namespace dlog::backend {

using contract::Column;
using contract::Type;
using pgtypes::PgType;
using pgtypes::Style;

namespace {

constexpr std::size_t kDataRowBytesMax = std::size_t{1} << 30;

/// In the order of contract::Type.
constexpr std::array<std::string_view, 16> kSqlNames = {
    "BOOLEAN",   "SMALLINT",    "INTEGER", "BIGINT",   "REAL", "DOUBLE", "DATE", "TIME",
    "TIMESTAMP", "TIMESTAMPTZ", "DECIMAL", "INTERVAL", "UUID", "TEXT",   "JSON", "BYTEA"};

/// Like `pgtypes::find_type`, but also knows the OIDs of enums, whose formats are those of text.
std::optional<PgType> find_client_type(std::int32_t oid) {
    if (const PgType* const named = pgtypes::find_type(oid)) return *named;
    // See `schema::oid_of`.
    if (oid < 1 << 30 || (oid & 2) != 0) return std::nullopt;
    return PgType{"enum", oid & ~1, oid | 1, 4, Type::kText};
}

/// Returns the column's type, or its element type for arrays. An unknown OID falls back to the
/// engine's type.
PgType element_type(const Column& column) {
    return find_client_type(column.oid).value_or(pgtypes::type_of(column.type));
}

bool is_fixed(Type type) {
    return type < Type::kNumeric;
}

void append_hex(wire::Output& output, std::string_view bytes) {
    std::uint8_t* at = output.room(bytes.size() * 2 + 2);
    *at++ = '\\';
    *at++ = 'x';
    for (const std::uint8_t byte : as_bytes(bytes)) {
        *at++ = static_cast<std::uint8_t>(kHexDigits[byte >> 4]);
        *at++ = static_cast<std::uint8_t>(kHexDigits[byte & 15]);
    }
    output.advance(bytes.size() * 2 + 2);
}

template <class T>
char* print_integer(char* at, T number) {
    return std::to_chars(at, at + pgtypes::kPrintedBytesMax, number).ptr;
}

/// Prints a value of a fixed-width type.
char* print_fixed(char* at, Type type, const contract::Values& values, std::size_t row,
                  const Style& style) {
    switch (type) {
        case Type::kBool:
            *at = values.at<bool>(row) ? 't' : 'f';
            return at + 1;
        case Type::kInt16:
            return print_integer(at, values.at<std::int16_t>(row));
        case Type::kInt32:
            return print_integer(at, values.at<std::int32_t>(row));
        case Type::kInt64:
            return print_integer(at, values.at<std::int64_t>(row));
        case Type::kFloat:
            return pgtypes::print_float(at, values.at<float>(row), style.extra_float_digits);
        case Type::kDouble:
            return pgtypes::print_float(at, values.at<double>(row), style.extra_float_digits);
        case Type::kDate:
            return print_date(at, values.at<std::int32_t>(row), style);
        case Type::kTime:
            return pgtypes::print_time(at, values.at<std::int64_t>(row));
        case Type::kTimestamp:
        case Type::kTimestampTz:
            return print_timestamp(at, values.at<std::int64_t>(row), type == Type::kTimestampTz,
                                   style);
        default:
            DLOG_UNREACHABLE();
    }
}

/// Returns whether `style` formats this type differently from the engine.
bool differs(const Style& style, Type type) {
    switch (type) {
        case Type::kFloat:
        case Type::kDouble:
            return style.extra_float_digits <= 0;
        case Type::kDate:
        case Type::kTimestamp:
            return style.dates != pgtypes::DateStyle::kIso;
        case Type::kTimestampTz:
            return style.dates != pgtypes::DateStyle::kIso || style.zone != nullptr;
        case Type::kInterval:
            return style.intervals != pgtypes::IntervalStyle::kPostgres;
        case Type::kBytes:
            return style.escapes_bytes;
        default:
            return false;
    }
}

/// Reformats the engine's text output in a style for which `differs` is true.
std::string restyled(Type type, std::string_view text, const Style& style) {
    char printed[pgtypes::kPrintedBytesMax];
    const auto print = [&](const auto& value) {
        if (!value) return std::string(text);
        return std::string(printed, print_fixed(printed, type, {.data = &*value}, 0, style));
    };
    if (type == Type::kFloat) return print(pgtypes::number_in<float>(text));
    if (type == Type::kDouble) return print(pgtypes::number_in<double>(text));
    if (type == Type::kBytes) return bytes_text(pgtypes::parse_bytes(text).value_or(""), style);
    if (type == Type::kInterval) {
        const auto interval = pgtypes::parse_interval(text);
        if (!interval) return std::string(text);
        return {printed, print_interval(printed, *interval, style.intervals)};
    }
    const auto moment = parse_moment(text, style.order).value_or(pgtypes::Moment());
    return type == Type::kDate ? print(moment.days) : print(moment.utc_us(nullptr));
}

std::string restyled_array(Type type, std::string_view text, const Style& style) {
    auto array = pgtypes::parse_array(text);
    if (!array) return std::string(text);
    for (auto& element : array->elements) {
        if (element) element = restyled(type, *element, style);
    }
    return array_text(*array);
}

/// Returns false if the value is out of the range of the column's type.
bool append_fixed_binary(wire::Output& output, const Column& column, const contract::Values& values,
                         std::size_t row) {
    switch (column.type) {
        case Type::kBool:
            output.byte(values.at<bool>(row) ? 1 : 0);
            return true;
        case Type::kInt16:
            output.number(values.at<std::int16_t>(row));
            return true;
        case Type::kInt32:
        case Type::kFloat:
            output.number(values.at<std::int32_t>(row));
            return true;
        case Type::kDate:
            output.number(pgtypes::binary_date(values.at<std::int32_t>(row)));
            return true;
        case Type::kTimestamp:
        case Type::kTimestampTz:
            output.number(pgtypes::binary_timestamp(values.at<std::int64_t>(row)));
            return true;
        default:
            break;
    }
    const std::int64_t number = values.at<std::int64_t>(row);
    if (element_type(column).form != pgtypes::Form::kUnsigned) {
        output.number(number);
        return true;
    }
    output.number(static_cast<std::uint32_t>(number));
    return number == static_cast<std::uint32_t>(number);
}

/// The binary format of `int2vector` and `oidvector` is that of an array with the lower bound 0.
bool append_catalog_vector(wire::Output& output, const PgType& element, std::string_view text) {
    std::string elements;
    std::int32_t count = 0;
    for (pgtypes::Scanner words(text); !words.at_end(); words.take(' '), ++count) {
        pgtypes::put(elements, std::int32_t{element.size});
        if (!append_binary(elements, element, words.take_while([](char c) { return c != ' '; })))
            return false;
    }
    for (const std::int32_t field : {1, 0, element.oid, count, 0}) output.number(field);
    output.text(elements);
    return true;
}

bool append_text_as_binary(wire::Output& output, const Column& column, std::string_view text) {
    constexpr std::int32_t kInt2Vector = 22;
    constexpr std::int32_t kOidVector = 30;
    if (!column.is_list && (column.oid == kInt2Vector || column.oid == kOidVector))
        return append_catalog_vector(
            output, *pgtypes::find_type(column.oid == kOidVector ? "oid" : "int2"), text);
    const PgType& type = element_type(column);
    const bool is_same = type.form == pgtypes::Form::kEngine && type.stored >= Type::kText;
    if (is_same && !column.is_list) {
        output.text(text);
        return true;
    }
    std::string bytes;
    const bool fits =
        column.is_list ? append_binary_array(bytes, type, text) : append_binary(bytes, type, text);
    output.text(bytes);
    return fits;
}

contract::Error no_binary_form(const Column& column) {
    return {.sqlstate = sqlstate::kFeatureNotSupported,
            .message = "column \"" + column.name + "\" has a value with no binary representation",
            .hint = column.is_list ? "Sub-arrays must have the same length."
                                   : "Request it in text format."};
}

contract::Result<void> append_value(wire::Output& output, const Column& column,
                                    const contract::Values& values, std::size_t row, bool is_binary,
                                    const Style& style) {
    const bool is_converted = needs_conversion(style.encoding) &&
                              (column.type == Type::kText || column.type == Type::kJson);
    bool fits = true;
    if (is_converted) {
        DLOG_TRY_ASSIGN(const std::string text,
                        from_utf8(style.encoding, values.at<std::string_view>(row)));
        if (is_binary) fits = append_text_as_binary(output, column, text);
        if (!is_binary) output.text(text);
    } else if (!is_binary) {
        append_text(output, column, values, row, style);
    } else if (is_fixed(column.type) && !column.is_list) {
        fits = append_fixed_binary(output, column, values, row);
    } else {
        fits = append_text_as_binary(output, column, values.at<std::string_view>(row));
    }
    if (fits) return {};
    return unexpected(no_binary_form(column));
}

}  // namespace

std::int32_t oid_of(const Column& column) {
    if (!column.is_list) return column.oid != 0 ? column.oid : pgtypes::type_of(column.type).oid;
    const std::int32_t oid = element_type(column).array_oid;
    return oid > 0 ? oid : pgtypes::type_of(column.type).array_oid;
}

std::int16_t size_of(const Column& column) {
    return column.is_list ? std::int16_t{-1} : element_type(column).size;
}

std::optional<Column> type_of(std::int32_t oid) {
    const PgType* const type = pgtypes::find_type(oid);
    if (type == nullptr) return std::nullopt;
    return Column{.name = {}, .type = type->stored, .is_list = oid != type->oid, .oid = type->oid};
}

std::string sql_name(const Column& column) {
    const PgType& type = element_type(column);
    // Use `varbit`, because a cast to `bit` would truncate the value to one bit.
    if (type.form == pgtypes::Form::kBits) return column.is_list ? "varbit[]" : "varbit";
    const bool has_own_name =
        type.form != pgtypes::Form::kEngine && type.form != pgtypes::Form::kChar;
    return std::string(has_own_name ? type.name
                                    : kSqlNames[static_cast<std::size_t>(column.type)]) +
           (column.is_list ? "[]" : "");
}

void append_text(wire::Output& output, const Column& column, const contract::Values& values,
                 std::size_t row, const Style& style) {
    if (!column.is_list && is_fixed(column.type)) {
        auto* const at = reinterpret_cast<char*>(output.room(pgtypes::kPrintedBytesMax));
        output.advance(
            static_cast<std::size_t>(print_fixed(at, column.type, values, row, style) - at));
        return;
    }
    const auto& text = values.at<std::string_view>(row);
    const bool is_bytes = !column.is_list && column.type == Type::kBytes;
    if (!differs(style, column.type))
        return is_bytes ? append_hex(output, text) : output.text(text);
    output.text(is_bytes         ? bytes_text(text, style)
                : column.is_list ? restyled_array(column.type, text, style)
                                 : restyled(column.type, text, style));
}

contract::Result<void> append_row(wire::Output& output, std::span<const Column> columns,
                                  const contract::Chunk& chunk, std::size_t row,
                                  const std::vector<bool>& formats, const Style& style) {
    const std::size_t start = output.size();
    output.number(static_cast<std::int16_t>(columns.size()));
    for (std::size_t at = 0; at < columns.size(); ++at) {
        const contract::Values& values = chunk.columns[at];
        if (values.is_null_at(row)) {
            output.null_value();
            continue;
        }
        const std::size_t value = output.begin_value();
        DLOG_TRY(append_value(output, columns[at], values, row, is_binary(formats, at), style));
        output.end_value(value);
        if (output.size() - start > kDataRowBytesMax) {
            return contract::fail(sqlstate::kProgramLimitExceeded, "a row is larger than 1 GiB");
        }
    }
    return {};
}

contract::Result<std::string> text_of_binary(std::int32_t oid, std::string_view bytes,
                                             pgtypes::Encoding encoding) {
    const auto type = find_client_type(oid);
    if (!type) {
        return contract::fail(sqlstate::kUndefinedFunction,
                              "no binary input function available for type " + std::to_string(oid),
                              "Send the value as text.");
    }
    auto text = oid == type->oid ? text_of(*type, bytes) : text_of_array(*type, bytes);
    if (!text) {
        return contract::fail(sqlstate::kInvalidBinaryRepresentation,
                              "incorrect binary data format for type " + std::string(type->name) +
                                  (oid == type->oid ? "" : "[]"));
    }
    if (needs_conversion(encoding)) return to_utf8(encoding, *text);
    return *std::move(text);
}

}  // namespace dlog::backend
