#include "pgtypes/binary.h"

#include <algorithm>
#include <limits>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "pgtypes/arrays.h"
#include "pgtypes/calendar.h"
#include "pgtypes/fields.h"
#include "pgtypes/geometry.h"
#include "pgtypes/network.h"
#include "pgtypes/numbers.h"
#include "pgtypes/ranges.h"
#include "pgtypes/time_input.h"
#include "pgtypes/vectors.h"

namespace dlog::pgtypes {

using contract::Type;

namespace {

constexpr std::size_t kUuidBytes = 16;
constexpr char kJsonbVersion = 1;
constexpr std::int32_t kOffsetSecondsEnd = 16 * 3600;

/// Appends the value of an `optional` or `expected`. Returns false if it has none.
template <class Maybe>
bool put_if(std::string& to, const Maybe& number) {
    if (number) put(to, *number);
    return number.has_value();
}

bool append_uuid(std::string& to, std::string_view text) {
    const auto bytes = parse_uuid(text);
    if (bytes) to.append(bytes->begin(), bytes->end());
    return bytes.has_value();
}

bool append_moment(std::string& to, Type type, std::string_view text, const Style& style) {
    const auto moment = parse_moment(text, style.order);
    if (!moment || !moment->zone.empty()) return false;
    if (type == Type::kTime) return put_if(to, moment->time_us);
    if (type == Type::kDate) {
        if (moment->days) put(to, binary_date(*moment->days));
        return moment->days.has_value();
    }
    const auto us =
        type == Type::kTimestamp ? moment->local_us() : moment->utc_us(style.zone.get());
    if (us) put(to, binary_timestamp(*us));
    return us.has_value();
}

bool append_stored(std::string& to, Type type, std::string_view text, const Style& style) {
    switch (type) {
        case Type::kBool:
            to += text.starts_with('t') ? '\1' : '\0';
            return true;
        case Type::kInt16:
            return put_if(to, number_in<std::int16_t>(text));
        case Type::kInt32:
            return put_if(to, number_in<std::int32_t>(text));
        case Type::kInt64:
            return put_if(to, number_in<std::int64_t>(text));
        case Type::kFloat:
            return put_if(to, number_in<float>(text));
        case Type::kDouble:
            return put_if(to, number_in<double>(text));
        case Type::kDate:
        case Type::kTime:
        case Type::kTimestamp:
        case Type::kTimestampTz:
            return append_moment(to, type, text, style);
        case Type::kNumeric:
            return append_numeric(to, trim(text, kWhitespace));
        case Type::kInterval: {
            const auto interval = parse_interval(text, style.intervals);
            if (!interval) return false;
            put(to, interval->time_us);
            put(to, interval->days);
            put(to, interval->months);
            return true;
        }
        case Type::kUuid:
            return append_uuid(to, text);
        case Type::kBytes: {
            const auto bytes = parse_bytes(text);
            if (bytes) to += *bytes;
            return bytes.has_value();
        }
        case Type::kText:
        case Type::kJson:
            to += text;
            return true;
    }
    DLOG_UNREACHABLE();
}

bool append_time_with_zone(std::string& to, std::string_view text) {
    const auto moment = parse_moment(text, DateOrder::kMdy);
    if (!moment || !moment->time_us || !moment->offset_s) return false;
    put(to, *moment->time_us);
    put(to, -*moment->offset_s);  // seconds west of Greenwich
    return true;
}

bool append_bits(std::string& to, std::string_view text) {
    if (text.find_first_not_of("01") != std::string_view::npos) return false;
    put(to, static_cast<std::int32_t>(text.size()));
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (at % 8 == 0) to += '\0';
        if (text[at] == '1') to.back() = static_cast<char>(to.back() | 0x80 >> at % 8);
    }
    return true;
}

/// Parses "(block,offset)".
bool append_tid(std::string& to, std::string_view text) {
    const std::size_t comma = text.find(',');
    if (!text.starts_with('(') || !text.ends_with(')') || comma == std::string_view::npos) {
        return false;
    }
    return put_if(to, number_in<std::uint32_t>(text.substr(1, comma - 1))) &&
           put_if(to, number_in<std::uint16_t>(text.substr(comma + 1, text.size() - comma - 2)));
}

template <class T>
T from_2000(T since_2000, T difference) {
    if (is_infinity(since_2000) || is_minus_infinity(since_2000)) return since_2000;
    return std::min<T>(since_2000, std::numeric_limits<T>::max() - difference) + difference;
}

/// Returns null if the value is out of range for the type.
char* print_fixed(char* at, Type type, FieldReader& bytes) {
    const auto print_integer = [&](std::int64_t number) {
        return std::to_chars(at, at + kPrintedBytesMax, number).ptr;
    };
    switch (type) {
        case Type::kBool:
            *at = bytes.get<std::uint8_t>() != 0 ? 't' : 'f';
            return at + 1;
        case Type::kInt16:
            return print_integer(bytes.get<std::int16_t>());
        case Type::kInt32:
            return print_integer(bytes.get<std::int32_t>());
        case Type::kInt64:
            return print_integer(bytes.get<std::int64_t>());
        case Type::kFloat:
            return print_float(at, bytes.get<float>());
        case Type::kDouble:
            return print_float(at, bytes.get<double>());
        case Type::kDate:
            return print_date(at, from_2000(bytes.get<std::int32_t>(), kDaysTo2000));
        case Type::kTime: {
            const auto us = bytes.get<std::int64_t>();
            return us < 0 || us > kDayUs ? nullptr : print_time(at, us);
        }
        case Type::kTimestamp:
        case Type::kTimestampTz:
            return print_timestamp(at, from_2000(bytes.get<std::int64_t>(), kUsTo2000),
                                   type == Type::kTimestampTz);
        case Type::kInterval: {
            Interval interval;
            interval.time_us = bytes.get<std::int64_t>();
            interval.days = bytes.get<std::int32_t>();
            interval.months = bytes.get<std::int32_t>();
            return print_interval(at, interval);
        }
        default:
            DLOG_UNREACHABLE();
    }
}

std::optional<std::string> stored_text(Type type, FieldReader& bytes) {
    if (type == Type::kNumeric) return numeric_text(bytes.take(bytes.left()));
    if (type == Type::kText || type == Type::kJson) return std::string(bytes.take(bytes.left()));
    if (type == Type::kBytes) return bytes_text(bytes.take(bytes.left()));
    if (type == Type::kUuid) {
        std::string text = hex(as_bytes(bytes.take(kUuidBytes)));
        if (bytes.has_failed()) return std::nullopt;
        for (const std::size_t at : {20U, 16U, 12U, 8U}) text.insert(at, 1, '-');
        return text;
    }
    char text[kPrintedBytesMax];
    char* const end = print_fixed(text, type, bytes);
    if (end == nullptr) return std::nullopt;
    return std::string(text, end);
}

std::optional<std::string> time_with_zone_text(FieldReader& bytes) {
    auto text = stored_text(Type::kTime, bytes);
    const auto west_s = bytes.get<std::int32_t>();
    if (!text || west_s <= -kOffsetSecondsEnd || west_s >= kOffsetSecondsEnd) return std::nullopt;
    char offset[kPrintedBytesMax];
    return text->append(offset, print_offset(offset, -west_s));
}

std::optional<std::string> bits_text(FieldReader& bytes) {
    const std::size_t count = bytes.get<std::uint32_t>();
    const std::string_view bits = bytes.take((count + 7) / 8);
    if (bytes.has_failed()) return std::nullopt;
    std::string text;
    for (std::size_t at = 0; at < count; ++at) text += (bits[at / 8] & 0x80 >> at % 8) ? '1' : '0';
    return text;
}

std::optional<std::string> read_text(const PgType& type, FieldReader& bytes) {
    switch (type.form) {
        case Form::kEngine:
        case Form::kText:
            return stored_text(type.stored, bytes);
        case Form::kUnsigned:
            return std::to_string(bytes.get<std::uint32_t>());
        case Form::kChar: {
            const auto byte = static_cast<char>(bytes.get<std::uint8_t>());
            return std::string(byte == '\0' ? 0 : 1, byte);
        }
        case Form::kJsonb:
            if (bytes.get<std::uint8_t>() != kJsonbVersion) return std::nullopt;
            return stored_text(type.stored, bytes);
        case Form::kTimeTz:
            return time_with_zone_text(bytes);
        case Form::kBits:
            return bits_text(bytes);
        case Form::kVector:
            return vector_text(bytes);
        case Form::kInet:
        case Form::kCidr:
            return address_text(bytes, type.form == Form::kCidr);
        case Form::kMac:
            return mac_text(bytes.take(static_cast<std::size_t>(type.size)));
        case Form::kTid: {
            const std::string block = std::to_string(bytes.get<std::uint32_t>());
            return '(' + block + ',' + std::to_string(bytes.get<std::uint16_t>()) + ')';
        }
        case Form::kShape:
            return shape_text(type.name, bytes);
        case Form::kRange:
            return range_text(*find_type(type.part_oid), bytes);
        case Form::kMultirange:
            return multirange_text(*find_type(find_type(type.part_oid)->part_oid), bytes);
    }
    DLOG_UNREACHABLE();
}

}  // namespace

std::int32_t binary_date(std::int32_t days) {
    constexpr std::int32_t kLeast = std::numeric_limits<std::int32_t>::min();
    if (is_infinity(days)) return days;
    return days < kLeast + kDaysTo2000 ? kLeast : days - kDaysTo2000;
}

std::int64_t binary_timestamp(std::int64_t us) {
    constexpr std::int64_t kLeast = std::numeric_limits<std::int64_t>::min();
    if (is_infinity(us)) return us;
    return us < kLeast + kUsTo2000 ? kLeast : us - kUsTo2000;
}

bool append_binary(std::string& to, const PgType& type, std::string_view text, const Style& style) {
    switch (type.form) {
        case Form::kJsonb:
            to += kJsonbVersion;
            [[fallthrough]];
        case Form::kEngine:
        case Form::kText:
            return append_stored(to, type.stored, text, style);
        case Form::kUnsigned:
            return put_if(to, number_in<std::uint32_t>(text));
        case Form::kChar:
            to += text.empty() ? '\0' : text[0];
            return true;
        case Form::kTimeTz:
            return append_time_with_zone(to, text);
        case Form::kBits:
            return append_bits(to, text);
        case Form::kVector:
            return append_vector(to, text);
        case Form::kInet:
        case Form::kCidr:
            return append_address(to, text, type.form == Form::kCidr);
        case Form::kMac:
            return append_mac(to, text, static_cast<std::size_t>(type.size));
        case Form::kTid:
            return append_tid(to, text);
        case Form::kShape:
            return append_shape(to, type.name, text);
        case Form::kRange:
            return append_range(to, *find_type(type.part_oid), text, style);
        case Form::kMultirange:
            return append_multirange(to, *find_type(find_type(type.part_oid)->part_oid), text,
                                     style);
    }
    DLOG_UNREACHABLE();
}

std::optional<std::string> text_of(const PgType& type, std::string_view bytes) {
    FieldReader reader(bytes);
    auto text = read_text(type, reader);
    if (!reader.is_done()) return std::nullopt;
    return text;
}

std::optional<std::string> normal_text(const PgType& type, std::string_view text,
                                       const Style& style) {
    std::string bytes;
    if (!append_binary(bytes, type, text, style)) return std::nullopt;
    return text_of(type, bytes);
}

// The binary format has the dimension count, a has-NULLs flag and the element type, then the size
// and lower bound of each dimension, then the elements.

bool append_binary_array(std::string& to, const PgType& type, std::string_view text) {
    const auto array = parse_array(text, type.delimiter());
    if (!array) return false;
    const bool has_nulls = !std::ranges::all_of(
        array->elements, [](const auto& element) { return element.has_value(); });
    put(to, static_cast<std::int32_t>(array->sizes.size()));
    put(to, std::int32_t{has_nulls ? 1 : 0});
    put(to, type.oid);
    for (const std::int32_t size : array->sizes) {
        put(to, size);
        put(to, std::int32_t{1});
    }
    return std::ranges::all_of(array->elements, [&](const std::optional<std::string>& element) {
        if (!element) put(to, std::int32_t{-1});
        return !element || put_sized(to, [&] { return append_binary(to, type, *element); });
    });
}

std::optional<std::string> text_of_array(const PgType& type, std::string_view bytes) {
    FieldReader reader(bytes);
    const std::size_t dimensions = reader.get<std::uint32_t>();
    (void)reader.take(2 * sizeof(std::int32_t));
    if (dimensions > kDimensionsMax) return std::nullopt;
    Array array;
    std::size_t count = dimensions == 0 ? 0 : 1;
    for (std::size_t at = 0; at < dimensions; ++at) {
        array.sizes.push_back(reader.get<std::int32_t>());
        (void)reader.get<std::int32_t>();
        count *= static_cast<std::uint32_t>(array.sizes.back());
        if (array.sizes.back() < 0 || count > reader.left()) return std::nullopt;
    }
    for (; count > 0 && !reader.has_failed(); --count) {
        const auto element = reader.take_sized();
        array.elements.push_back(element ? text_of(type, *element) : std::nullopt);
        if (element && !array.elements.back()) return std::nullopt;
    }
    if (!reader.is_done()) return std::nullopt;
    return array_text(array, type.delimiter());
}

std::optional<bool> parse_boolean(std::string_view text) {
    text = trim(text, kWhitespace);
    const auto abbreviates = [&](std::string_view word) {
        return equal_ignoring_case(text, word.substr(0, text.size()));
    };
    const bool is_true = std::ranges::any_of(std::array{"true", "yes", "on", "1"}, abbreviates);
    const bool is_false = std::ranges::any_of(std::array{"false", "no", "off", "0"}, abbreviates);
    return is_true == is_false ? std::nullopt : std::optional(is_true);
}

std::optional<std::array<std::uint8_t, 16>> parse_uuid(std::string_view text) {
    Scanner scanner(text);
    const bool has_braces = scanner.take('{');
    std::array<std::uint8_t, kUuidBytes> bytes{};
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        if (i > 0 && i % 2 == 0) scanner.take('-');
        const int high = hex_value(scanner.peek());
        const int low = hex_value(scanner.peek(1));
        if (high < 0 || low < 0) return std::nullopt;
        bytes[i] = static_cast<std::uint8_t>(high << 4 | low);
        scanner.take_some(2);
    }
    return scanner.rest() == (has_braces ? "}" : "") ? std::optional(bytes) : std::nullopt;
}

std::optional<std::string> parse_bytes(std::string_view text) {
    std::string bytes;
    if (text.starts_with("\\x")) {
        for (std::size_t at = 2; (at = text.find_first_not_of(kWhitespace, at)) != text.npos;
             at += 2) {
            if (at + 1 == text.size()) return std::nullopt;
            const int high = hex_value(text[at]);
            const int low = hex_value(text[at + 1]);
            if (high < 0 || low < 0) return std::nullopt;
            bytes += static_cast<char>(high << 4 | low);
        }
        return bytes;
    }
    Scanner scanner(text);
    while (true) {
        bytes += scanner.take_while([](char c) { return c != '\\'; });
        if (!scanner.take('\\')) return bytes;
        std::uint8_t byte = '\\';
        if (!scanner.take('\\')) {
            const std::string_view digits = scanner.take_some(3);
            if (digits.size() != 3 || !parse_into(digits, byte, 8)) return std::nullopt;
        }
        bytes += static_cast<char>(byte);
    }
}

std::string bytes_text(std::string_view bytes, const Style& style) {
    if (!style.escapes_bytes) return "\\x" + hex(as_bytes(bytes));
    std::string text;
    for (const std::uint8_t byte : as_bytes(bytes)) {
        if (byte >= ' ' && byte <= '~') {
            text.append(byte == '\\' ? 2 : 1, static_cast<char>(byte));
            continue;
        }
        text += '\\';
        for (const int shift : {6, 3, 0}) text += static_cast<char>('0' + (byte >> shift & 7));
    }
    return text;
}

}  // namespace dlog::pgtypes
