#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/ascii.h"
#include "base/decimal.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "serde/scalars.h"

namespace dlog::serde {
namespace {

/// Consumes the parts of a time. A missing part invalidates the whole text.
struct TextParts {
    bool take(std::string_view word) {
        if (!text.starts_with(word)) return false;
        text.remove_prefix(word.size());
        return true;
    }
    std::string_view digits() {
        const std::string_view taken = text.substr(0, text.find_first_not_of("0123456789"));
        text.remove_prefix(taken.size());
        return taken;
    }
    /// Reads `before`, and then a number from `least` to `most`.
    std::int64_t number(std::string_view before, std::int64_t least, std::int64_t most) {
        is_valid &= take(before);
        const std::int64_t value = parse_as<std::int64_t>(digits()).value_or(-1);
        is_valid &= value >= least && value <= most;
        return std::clamp(value, least, most);
    }
    [[nodiscard]] bool is_complete() const { return is_valid && text.empty(); }

    std::string_view text;
    bool is_valid = true;
};

std::int64_t take_days(TextParts& parts) {
    CivilDate date{.year = parts.number("", 1, 999'999'999),
                   .month = parts.number("-", 1, 12),
                   .day = parts.number("-", 1, 31)};
    if (parts.take(" (BC)")) date.year = 1 - date.year;
    parts.is_valid &= date.day <= days_in_month(date.year, date.month);
    return days_of(date);
}

/// Returns the UTC offset in seconds, or 0 if there is none.
std::int64_t take_offset(TextParts& parts) {
    if (parts.take("Z") || parts.text.empty()) return 0;
    const bool is_west = parts.text.starts_with('-');
    std::int64_t seconds = parts.number(is_west ? "-" : "+", 0, 23) * 3600;
    if (!parts.text.empty()) seconds += parts.number(":", 0, 59) * 60;
    if (!parts.text.empty()) seconds += parts.number(":", 0, 59);
    return is_west ? -seconds : seconds;
}

/// Converts decimal digits to the shortest big-endian two's complement.
std::string twos_complement(std::string_view digits, bool is_negative) {
    std::string bytes(digits.size() / 2 + 2, '\0');
    for (std::size_t i = 0; i < digits.size(); ++i) {
        int carry = is_negative ? '0' - digits[i] : digits[i] - '0';
        for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte, carry >>= 8) {
            carry += static_cast<std::uint8_t>(*byte) * 10;
            *byte = static_cast<char>(carry);
        }
    }
    std::size_t start = 0;
    while (start + 1 < bytes.size() && static_cast<std::int8_t>(bytes[start]) ==
                                           static_cast<std::int8_t>(bytes[start + 1]) >> 7)
        ++start;
    return bytes.substr(start);
}

/// Reads the text form of a BLOB.
std::optional<std::string> parse_blob(std::string_view text) {
    std::string bytes;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (text[at] != '\\') {
            bytes += text[at];
            continue;
        }
        if (text.size() - at < 4 || text[at + 1] != 'x') return std::nullopt;
        const auto byte = parse_as<std::uint8_t>(text.substr(at + 2, 2), 16);
        if (!byte) return std::nullopt;
        bytes += static_cast<char>(*byte);
        at += 3;
    }
    return bytes;
}

std::optional<std::string> parse_uuid(std::string text) {
    std::erase(text, '-');
    if (text.size() != 32 || !std::ranges::all_of(text, is_hex_digit)) return std::nullopt;
    std::string bytes;
    for (std::size_t at = 0; at < text.size(); at += 2)
        bytes += static_cast<char>(hex_value(text[at]) * 16 + hex_value(text[at + 1]));
    return bytes;
}

std::optional<std::string> parse_bytes(const Type& type, const JsonValue& json) {
    if (type.form.logical != Logical::kDecimal) {
        if (!json.is(JsonValue::Kind::kString)) return std::nullopt;
        return type.form.logical == Logical::kUuid ? parse_uuid(json.text) : parse_blob(json.text);
    }
    auto decimal = parse_decimal(type, json.text);
    if (!decimal) return std::nullopt;
    std::string& bytes = decimal->bytes;
    if (type.is(Kind::kFixed) && bytes.size() < type.size && type.size <= kDecimalBytesMax)
        bytes.insert(0, type.size - bytes.size(), (bytes[0] & 0x80) != 0 ? '\xff' : '\0');
    return std::move(bytes);
}

/// Returns the days, or the units of the type's scale, of a date or time.
std::optional<std::int64_t> parse_count(const Form& form, std::string_view text) {
    if (const auto ends = infinite_counts(form);
        ends && (text == "infinity" || text == "-infinity"))
        return text == "infinity" ? ends->first : ends->second;
    const auto moment = parse_moment(form.logical, text);
    if (!moment) return std::nullopt;
    if (form.logical == Logical::kDate) return moment->seconds / kDaySeconds;
    const Moment one = moment_of(1, form.scale);
    const std::int64_t unit = one.seconds * 1'000'000'000 + one.nanos;
    const __int128 count = (__int128{moment->seconds} * 1'000'000'000 + moment->nanos) / unit;
    if (moment->nanos % unit != 0 || count < INT64_MIN || count > INT64_MAX) return std::nullopt;
    return static_cast<std::int64_t>(count);
}

std::optional<std::int64_t> parse_integer(const Type& type, const JsonValue& json) {
    if (type.is(Kind::kUnsignedLong)) return parse_as<std::uint64_t>(json.text);
    if (type.is(Kind::kUnsignedInt)) return parse_as<std::uint32_t>(json.text);
    const bool is_time = type.form.logical != Logical::kNone && json.is(JsonValue::Kind::kString);
    const auto number =
        is_time ? parse_count(type.form, json.text) : parse_as<std::int64_t>(json.text);
    if (number && type.is(Kind::kInt) && !std::in_range<std::int32_t>(*number)) return std::nullopt;
    return number;
}

std::optional<std::int64_t> parse_symbol(const Type& type, const JsonValue& json) {
    if (type.form.logical == Logical::kNull && json.is(JsonValue::Kind::kNull)) return 0;
    if (json.is(JsonValue::Kind::kNumber)) return parse_as<std::int32_t>(json.text);
    if (!json.is(JsonValue::Kind::kString)) return std::nullopt;
    const auto symbol = std::ranges::find(type.fields, json.text, &Field::name);
    if (symbol != type.fields.end()) return symbol->number;
    // A Protobuf enum is open. SQL shows a number without a symbol as text.
    return parse_as<std::int32_t>(json.text);
}

std::optional<Scalar> find_scalar(const Type& type, const JsonValue& json, std::string& storage) {
    const auto integer = [](std::optional<std::int64_t> number) {
        return number ? std::optional(Scalar{.integer = *number}) : std::nullopt;
    };
    const auto real = [](auto number) {
        return number ? std::optional(Scalar{.real = static_cast<double>(*number)}) : std::nullopt;
    };
    switch (type.form.kind) {
        case Kind::kNull:
            return json.is(JsonValue::Kind::kNull) ? integer(0) : std::nullopt;
        case Kind::kBoolean:
            return json.text == "true"    ? integer(1)
                   : json.text == "false" ? integer(0)
                                          : integer({});
        case Kind::kFloat:
            return real(parse_as<float>(json.text));
        case Kind::kDouble:
            return real(parse_as<double>(json.text));
        case Kind::kEnum:
            return integer(parse_symbol(type, json));
        case Kind::kString:
            if (!json.is(JsonValue::Kind::kString)) return std::nullopt;
            return Scalar{.bytes = json.text};
        case Kind::kBytes:
        case Kind::kFixed: {
            auto bytes = parse_bytes(type, json);
            if (!bytes || (type.is(Kind::kFixed) && bytes->size() != type.size))
                return std::nullopt;
            storage = *std::move(bytes);
            return Scalar{.bytes = storage};
        }
        default:
            return integer(parse_integer(type, json));
    }
}

}  // namespace

Result<Scalar> parse_scalar(const Type& type, const JsonValue& json, std::string& storage) {
    if (const auto scalar = find_scalar(type, json, storage)) return *scalar;
    return std::unexpected(misfit(type, json));
}

std::optional<Decimal> parse_decimal(const Type& type, std::string_view text) {
    const auto parts = split_number(text);
    if (!parts || parts->sign == '+' || std::abs(parts->exponent) > kScaleMax) return std::nullopt;
    std::string digits = std::string(parts->whole).append(parts->fraction);
    std::int64_t scale = std::ssize(parts->fraction) - parts->exponent;
    const std::int32_t wanted = type.form.scale;
    digits.erase(0, digits.find_first_not_of('0'));
    if (digits.empty()) scale = wanted;
    for (; scale > wanted && digits.back() == '0'; --scale) digits.pop_back();
    for (; scale < wanted; ++scale) digits += '0';
    const auto precision = std::max<std::int64_t>(std::ssize(digits), 1);
    if (type.precision > 0 && (scale != wanted || precision > type.precision)) return std::nullopt;
    if (scale > kScaleMax || precision > std::int64_t{kDecimalBytesMax} * 3) return std::nullopt;
    std::string bytes = twos_complement(digits, parts->sign == '-');
    if (bytes.size() > kDecimalBytesMax) return std::nullopt;
    return Decimal{.bytes = std::move(bytes),
                   .precision = static_cast<std::int32_t>(precision),
                   .scale = static_cast<std::int32_t>(scale)};
}

std::optional<Moment> parse_moment(Logical logical, std::string_view text) {
    TextParts parts{text};
    Moment moment;
    if (logical != Logical::kTime) moment.seconds = take_days(parts) * kDaySeconds;
    if (logical == Logical::kTime ||
        (logical != Logical::kDate && (parts.take(" ") || parts.take("T")))) {
        moment.seconds += parts.number("", 0, 24) * 3600;
        moment.seconds += parts.number(":", 0, 59) * 60;
        moment.seconds += parts.number(":", 0, 59);
        std::string nanos(parts.take(".") ? parts.digits() : "");
        if (nanos.size() > 9) return std::nullopt;
        nanos.resize(9, '0');
        moment.nanos = parse_prefix<std::int64_t>(nanos);
        if (logical == Logical::kTimestamp) moment.seconds -= take_offset(parts);
    }
    if (logical == Logical::kTime && moment.seconds > kDaySeconds) return std::nullopt;
    return parts.is_complete() ? std::optional(moment) : std::nullopt;
}

std::string misfit(const Type& type, const JsonValue& json) {
    const std::string scale = std::to_string(type.form.scale);
    std::string name(name_of(type));
    switch (type.form.logical) {
        case Logical::kDecimal:
            if (type.precision > 0)
                name = "decimal(" + std::to_string(type.precision) + ',' + scale + ')';
            break;
        case Logical::kDate:
            name = "date";
            break;
        case Logical::kTime:
        case Logical::kTimestamp:
        case Logical::kLocalTimestamp:
            name = type.form.logical == Logical::kTime ? "time" : "timestamp";
            name += " with at most " + scale + " fractional digits";
            break;
        default:
            if (type.is(Kind::kFixed)) name += " of " + std::to_string(type.size) + " bytes";
    }
    return excerpt(json) + " is not a valid " + name;
}

}  // namespace dlog::serde
