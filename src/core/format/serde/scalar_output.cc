#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "base/json_text.h"
#include "base/text.h"
#include "serde/scalars.h"

namespace dlog::serde {
namespace {

/// Appends at least `width` characters, with leading zeros.
void append_number(std::string& to, auto number, std::ptrdiff_t width = 0) {
    char text[32];
    const char* const end = std::to_chars(text, text + sizeof text, number).ptr;
    if (end - text < width) to.append(static_cast<std::size_t>(width - (end - text)), '0');
    to.append(text, static_cast<std::size_t>(end - text));
}

void append_real(std::string& to, auto number) {
    if (!std::isfinite(number)) {
        to += std::isnan(number) ? "\"NaN\"" : number > 0 ? "\"Infinity\"" : "\"-Infinity\"";
        return;
    }
    // As in SQL, the exponent is used only for very large and very small numbers.
    const auto size = static_cast<double>(std::abs(number));
    const bool is_plain = size == 0 || (size >= 1e-4 && size < 1e16);
    const auto format = is_plain ? std::chars_format::fixed : std::chars_format::scientific;
    char text[40];
    const std::string_view written(text,
                                   std::to_chars(text, text + sizeof text, number, format).ptr);
    to += written;
    if (is_plain && !written.contains('.')) to += ".0";
}

/// Appends the text form of a BLOB as a JSON string.
void append_blob(std::string& to, std::string_view bytes) {
    constexpr std::string_view kDigits = "0123456789ABCDEF";
    to += '"';
    for (const std::uint8_t byte : as_bytes(bytes)) {
        if (byte >= ' ' && byte <= '~' && byte != '\\' && byte != '\'' && byte != '"') {
            to += static_cast<char>(byte);
        } else {
            to += {'\\', '\\', 'x', kDigits[byte >> 4], kDigits[byte & 15]};
        }
    }
    to += '"';
}

void append_uuid(std::string& to, std::string_view bytes) {
    std::string text = hex(as_bytes(bytes));
    for (const std::size_t position : {20U, 16U, 12U, 8U}) text.insert(position, 1, '-');
    append_json_string(to, text);
}

void append_day(std::string& to, const CivilDate& date) {
    append_number(to, date.year > 0 ? date.year : 1 - date.year, 4);
    to += '-';
    append_number(to, date.month, 2);
    to += '-';
    append_number(to, date.day, 2);
    if (date.year <= 0) to += " (BC)";
}

/// Appends the digits of a big-endian two's complement integer, without the sign.
void append_magnitude(std::string& to, ByteView bytes, bool is_negative) {
    if (bytes.size() <= sizeof(std::uint64_t)) {
        std::uint64_t bits = is_negative ? UINT64_MAX : 0;
        for (const std::uint8_t byte : bytes) bits = bits << 8 | byte;
        return append_number(to, is_negative ? 0 - bits : bits);
    }
    // Multiplies by 256 and adds a byte, in groups of nine digits with the lowest first.
    constexpr std::uint64_t kGroup = 1'000'000'000;
    std::array<std::uint64_t, kDecimalBytesMax / 3> groups{};
    std::size_t count = 1;
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        std::uint64_t carry = bytes[i];
        if (is_negative) carry = 255 - carry + (i + 1 == bytes.size() ? 1 : 0);
        for (std::size_t group = 0; group < count; ++group) {
            carry += groups[group] * 256;
            groups[group] = carry % kGroup;
            carry /= kGroup;
        }
        if (carry > 0) groups[count++] = carry;
    }
    append_number(to, groups[--count]);
    while (count > 0) append_number(to, groups[--count], 9);
}

void append_integer(std::string& to, const Form& form, std::int64_t number) {
    if (form.logical == Logical::kNone) return append_number(to, number);
    if (const auto ends = infinite_counts(form);
        ends && (number == ends->first || number == ends->second)) {
        to += number > 0 ? "\"infinity\"" : "\"-infinity\"";
        return;
    }
    if (form.logical == Logical::kDate) {
        const bool is_day = number >= INT32_MIN && number <= INT32_MAX;
        return is_day ? append_date(to, date_of(number)) : append_number(to, number);
    }
    const Moment moment = moment_of(number, form.scale);
    // A time of day that is out of range stays a number, which its column reports as invalid.
    if (form.logical == Logical::kTime && (number < 0 || moment.seconds > kDaySeconds))
        return append_number(to, number);
    append_moment(to, form.logical, moment);
}

}  // namespace

bool is_text(std::string_view bytes) {
    const std::uint8_t* at = as_bytes(bytes).data();
    const std::uint8_t* const end = at + bytes.size();
    std::uint64_t bits = 0;
    for (; end - at >= 8; at += 8) bits |= load_little_endian<std::uint64_t>(at);
    for (; at != end; ++at) bits |= *at;
    return (bits & 0x8080'8080'8080'8080) == 0 || is_utf8(bytes);
}

std::optional<std::pair<std::int64_t, std::int64_t>> infinite_counts(const Form& form) {
    if (form.logical == Logical::kDate) return {{2'146'033'979, -2'147'472'691}};
    if (form.logical != Logical::kTimestamp && form.logical != Logical::kLocalTimestamp) return {};
    if (form.scale == 3) return {{9'223'372'036'825'200'000, -9'223'372'036'832'400'000}};
    if (form.scale == 6) return {{INT64_MAX, INT64_MIN}};
    return {};
}

Moment moment_of(std::int64_t count, std::int32_t scale) {
    constexpr std::array<std::int64_t, 10> kPowers = {
        1, 10, 100, 1'000, 10'000, 100'000, 1'000'000, 10'000'000, 100'000'000, 1'000'000'000};
    const std::int64_t unit = kPowers.at(static_cast<std::size_t>(scale));
    const std::int64_t rest = count % unit;
    return {
        .seconds = floor_divide(count, unit),
        .nanos = (rest < 0 ? rest + unit : rest) * kPowers[static_cast<std::size_t>(9 - scale)]};
}

void append_decimal(std::string& to, std::string_view bytes, std::int32_t scale) {
    DLOG_ASSERT(bytes.size() <= kDecimalBytesMax, bytes.size());
    const bool is_negative = !bytes.empty() && as_bytes(bytes)[0] >= 0x80;
    if (is_negative) to += '-';
    const std::size_t start = to.size();
    append_magnitude(to, as_bytes(bytes), is_negative);
    const auto places = static_cast<std::size_t>(std::abs(scale));
    if (scale <= 0) {
        if (to[start] != '0') to.append(places, '0');
        return;
    }
    const std::size_t digits = to.size() - start;
    if (digits <= places) to.insert(start, places + 1 - digits, '0');
    to.insert(to.size() - places, 1, '.');
}

void append_date(std::string& to, const CivilDate& date) {
    to += '"';
    append_day(to, date);
    to += '"';
}

void append_moment(std::string& to, Logical logical, Moment moment) {
    to += '"';
    std::int64_t seconds = moment.seconds;
    if (logical != Logical::kTime) {
        append_day(to, date_of(floor_divide(seconds, kDaySeconds)));
        to += ' ';
        seconds = (seconds % kDaySeconds + kDaySeconds) % kDaySeconds;
    }
    char clock[] = "00:00:00";
    char* digit = clock;
    for (const std::int64_t part : {seconds / 3600, seconds / 60 % 60, seconds % 60}) {
        digit[0] = static_cast<char>('0' + part / 10);
        digit[1] = static_cast<char>('0' + part % 10);
        digit += 3;
    }
    to.append(clock, sizeof clock - 1);
    if (moment.nanos != 0) {
        to += '.';
        append_number(to, moment.nanos, 9);
        while (to.back() == '0') to.pop_back();
    }
    to += logical == Logical::kTimestamp ? "+00\"" : "\"";
}

void append_scalar(std::string& to, const Form& form, const Scalar& value) {
    switch (form.kind) {
        case Kind::kBoolean:
            to += value.integer != 0 ? "true" : "false";
            return;
        case Kind::kInt:
        case Kind::kLong:
        case Kind::kUnsignedInt:
            return append_integer(to, form, value.integer);
        case Kind::kUnsignedLong:
            return append_number(to, static_cast<std::uint64_t>(value.integer));
        case Kind::kFloat:
            return append_real(to, static_cast<float>(value.real));
        case Kind::kDouble:
            return append_real(to, value.real);
        case Kind::kString:
            return append_json_string(to, value.bytes);
        case Kind::kBytes:
        case Kind::kFixed:
            if (form.logical == Logical::kUuid) return append_uuid(to, value.bytes);
            if (form.logical == Logical::kNone) return append_blob(to, value.bytes);
            return append_decimal(to, value.bytes, form.scale);
        default:
            to += "null";
    }
}

}  // namespace dlog::serde
