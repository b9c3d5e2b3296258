#include "builtins/texts.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "base/ascii.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/sqlstate.h"
#include "base/text.h"
#include "base/trim.h"
#include "crypto/digest/base64.h"

namespace dlog::builtins {
namespace {

/// The keywords not listed as "non-reserved" in PostgreSQL 15 appendix C, delimited by spaces.
constexpr std::string_view kQuotedKeywords =
    " "
    "all analyse analyze and any array as asc asymmetric authorization between bigint binary bit "
    "boolean both case cast char character check coalesce collate collation column concurrently "
    "constraint create cross current_catalog current_date current_role current_schema "
    "current_time current_timestamp current_user dec decimal default deferrable desc distinct do "
    "else end except exists extract false fetch float for foreign freeze from full grant "
    "greatest group grouping having ilike in initially inner inout int integer intersect "
    "interval into is isnull join lateral leading least left like limit localtime localtimestamp "
    "national natural nchar none normalize not notnull null nullif numeric offset on only or "
    "order out outer overlaps overlay placing position precision primary real references "
    "returning right row select session_user setof similar smallint some substring symmetric "
    "table tablesample then time timestamp to trailing treat trim true union unique user using "
    "values varchar variadic verbose when where window with xmlattributes xmlconcat xmlelement "
    "xmlexists xmlforest xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable ";

bool begins_name(char c) {
    return is_letter(c) || c == '_' || static_cast<std::uint8_t>(c) >= 0x80;
}

/// Consumes an identifier, and lowercases it unless it is double-quoted.
std::optional<std::string> take_name(std::string_view& text) {
    if (text.empty() || (text[0] != '"' && !begins_name(text[0]))) return std::nullopt;
    std::string name;
    if (text[0] != '"') {
        for (; !text.empty() && (begins_name(text[0]) || is_digit(text[0]) || text[0] == '$');
             text.remove_prefix(1))
            name += lower_ascii(text[0]);
        return name;
    }
    for (bool is_first = true; text.starts_with('"'); is_first = false) {
        const std::size_t end = text.find('"', 1);
        if (end == text.npos) return std::nullopt;
        name.append(is_first ? "" : "\"").append(text.substr(1, end - 1));
        text.remove_prefix(end + 1);
    }
    if (name.empty()) return std::nullopt;
    return name;
}

/// Reads `%[position$][-][width]type` (PostgreSQL 15 §9.4.1).
class Formatter {
  public:
    Formatter(std::string_view pattern, std::span<const OptionalText> values)
        : rest_(pattern), values_(values) {}

    Result<std::string> write(FitsMemory has_room) {
        std::string text;
        while (true) {
            const std::size_t mark = rest_.find('%');
            text += rest_.substr(0, mark);
            if (mark == rest_.npos) return text;
            rest_.remove_prefix(mark + 1);
            if (take('%')) {
                text += '%';
                continue;
            }
            DLOG_TRY_ASSIGN(const auto position, take_position());
            bool is_left = false;
            while (take('-')) is_left = true;
            DLOG_TRY_ASSIGN(const std::int64_t width, take_width());
            DLOG_TRY_ASSIGN(const std::string value, take_value(position));
            const auto size = static_cast<std::size_t>(std::abs(width));
            const std::size_t blanks = size - std::min(size, count_characters(value));
            if (!has_room(text.size() + value.size() + blanks)) return too_long();
            if (is_left || width < 0)
                text.append(value).append(blanks, ' ');
            else
                text.append(blanks, ' ').append(value);
        }
    }

  private:
    bool take(char c) {
        if (!rest_.starts_with(c)) return false;
        rest_.remove_prefix(1);
        return true;
    }

    Result<std::int64_t> take_number() {
        std::int32_t number = 0;
        if (rest_.empty() || !is_digit(rest_[0])) return 0;
        const auto [end, error] = std::from_chars(rest_.begin(), rest_.end(), number);
        if (error != std::errc())
            return fail(sqlstate::kNumericValueOutOfRange, "number is out of range");
        rest_ = {end, rest_.end()};
        return number;
    }

    Result<std::optional<std::size_t>> take_position() {
        const std::size_t end = rest_.find_first_not_of("0123456789");
        if (end == 0 || end == rest_.npos || rest_[end] != '$') return std::nullopt;
        DLOG_TRY_ASSIGN(const std::int64_t number, take_number());
        take('$');
        if (number == 0)
            return fail(sqlstate::kInvalidParameterValue,
                        "format specifies argument 0, but arguments are numbered from 1");
        return static_cast<std::size_t>(number - 1);
    }

    Result<const OptionalText*> argument(std::optional<std::size_t> position) {
        next_ = position.value_or(next_);
        if (next_ >= values_.size())
            return fail(sqlstate::kInvalidParameterValue, "too few arguments for format()");
        return &values_[next_++];
    }

    Result<std::int64_t> take_width() {
        if (!take('*')) return take_number();
        DLOG_TRY_ASSIGN(const auto position, take_position());
        DLOG_TRY_ASSIGN(const OptionalText* const given, argument(position));
        if (!*given) return 0;
        const std::string_view digits = **given;
        std::int32_t width = 0;
        if (!parse_into(digits, width))
            return fail(sqlstate::kInvalidTextRepresentation,
                        "invalid input syntax for type integer: " + cited(digits));
        return width;
    }

    Result<std::string> take_value(std::optional<std::size_t> position) {
        constexpr const char* kHint = R"(For a single "%" use "%%".)";
        if (rest_.empty())
            return fail(sqlstate::kInvalidParameterValue, "unterminated format() type specifier",
                        kHint);
        const std::string_view type = take_character(rest_).bytes;
        if (type != "s" && type != "I" && type != "L")
            return fail(sqlstate::kInvalidParameterValue,
                        "unrecognized format() type specifier " + cited(type), kHint);
        DLOG_TRY_ASSIGN(const OptionalText* const given, argument(position));
        if (type == "s") return given->value_or("");
        if (type == "L") return *given ? quote_literal(**given) : "NULL";
        if (!*given)
            return fail(sqlstate::kNullValueNotAllowed,
                        "null values cannot be formatted as an SQL identifier");
        return quote_ident(**given);
    }

    std::string_view rest_;
    std::span<const OptionalText> values_;
    std::size_t next_ = 0;
};

/// Returns the byte offset of the character or byte with this 1-based number.
std::size_t place_of(std::string_view text, Unit unit, std::int64_t number) {
    const auto before = static_cast<std::size_t>(std::max<std::int64_t>(number, 1) - 1);
    return unit == Unit::kByte ? std::min(before, text.size()) : character_position(text, before);
}

std::int64_t saturated_sum(std::int64_t first, std::int64_t second) {
    std::int64_t sum = 0;
    if (!__builtin_add_overflow(first, second, &sum)) return sum;
    return second > 0 ? INT64_MAX : INT64_MIN;
}

std::string escaped(std::string_view bytes) {
    std::string text;
    for (const char c : bytes) {
        const auto byte = static_cast<std::uint8_t>(c);
        if (byte != 0 && byte < 0x80) {
            text.append(c == '\\' ? 2 : 1, c);
            continue;
        }
        text += '\\';
        for (const int shift : {6, 3, 0}) text += static_cast<char>('0' + (byte >> shift & 7));
    }
    return text;
}

Result<std::string> unescaped(std::string_view text) {
    std::string bytes;
    while (!text.empty()) {
        if (text[0] != '\\' || text.starts_with("\\\\")) {
            bytes += text[0];
            text.remove_prefix(text[0] == '\\' ? 2 : 1);
            continue;
        }
        const std::string_view digits = text.substr(1, 3);
        std::uint8_t byte = 0;
        if (digits.size() != 3 || !parse_into(digits, byte, 8))
            return fail(sqlstate::kInvalidTextRepresentation,
                        "invalid input syntax for type bytea");
        bytes += static_cast<char>(byte);
        text.remove_prefix(4);
    }
    return bytes;
}

Result<std::string> from_hex(std::string_view text) {
    std::string bytes;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (is_space(text[at])) continue;
        if (at + 1 == text.size() || hex_value(text[at]) < 0 || hex_value(text[at + 1]) < 0)
            return fail(sqlstate::kInvalidParameterValue, "invalid hexadecimal data");
        bytes += static_cast<char>(hex_value(text[at]) * 16 + hex_value(text[at + 1]));
        ++at;
    }
    return bytes;
}

enum class Encoding : std::uint8_t { kUtf8, kLatin1 };

Result<Encoding> encoding_named(std::string_view name) {
    std::string plain = lower_ascii(name);
    std::erase_if(plain, [](char c) { return !is_letter(c) && !is_digit(c); });
    if (plain == "utf8" || plain == "unicode" || plain == "sqlascii") return Encoding::kUtf8;
    if (plain == "latin1" || plain == "iso88591") return Encoding::kLatin1;
    return fail(sqlstate::kInvalidParameterValue, "invalid encoding name " + cited(name),
                "Supported encodings are UTF8, SQL_ASCII and LATIN1.");
}

constexpr std::array<std::string_view, 6> kSizeUnits = {"bytes", "kB", "MB", "GB", "TB", "PB"};

}  // namespace

std::string quote_ident(std::string_view name) {
    const bool is_plain =
        !name.empty() && !is_digit(name[0]) &&
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == name.npos &&
        !kQuotedKeywords.contains(' ' + std::string(name) + ' ');
    return is_plain ? std::string(name) : in_quotes(name, '"');
}

std::string quote_literal(std::string_view text) {
    std::string literal = text.contains('\\') ? "E'" : "'";
    for (const char c : text) literal.append(c == '\'' || c == '\\' ? 2 : 1, c);
    return literal + '\'';
}

Result<std::vector<std::string>> parse_ident(std::string_view text, bool is_strict) {
    constexpr std::size_t kNamesMax = 10'000;
    std::vector<std::string> names;
    std::string_view rest = trim(text);
    while (auto name = take_name(rest)) {
        names.push_back(*std::move(name));
        rest = trim(rest);
        if (rest.empty() || (!is_strict && rest[0] != '.')) return names;
        if (rest[0] != '.' || names.size() == kNamesMax) break;
        rest = trim(rest.substr(1));
    }
    return fail(sqlstate::kInvalidParameterValue,
                "string is not a valid identifier: " + cited(text));
}

Result<std::string> format(std::string_view pattern, std::span<const OptionalText> values,
                           FitsMemory has_room) {
    return Formatter(pattern, values).write(has_room);
}

std::string initcap(std::string_view upper, std::string_view lower) {
    std::string text;
    bool is_in_word = false;
    while (!upper.empty() && !lower.empty()) {
        const Character capital = take_character(upper);
        const Character small = take_character(lower);
        text += is_in_word ? small.bytes : capital.bytes;
        is_in_word = capital.code != small.code || small.code == U'ß' || is_digit(small.bytes[0]);
    }
    return text;
}

Result<std::string_view> substring(std::string_view text, Unit unit, std::int64_t start,
                                   std::optional<std::int64_t> count) {
    if (count && *count < 0)
        return fail(sqlstate::kSubstringError, "negative substring length not allowed");
    if (count) text = text.substr(0, place_of(text, unit, saturated_sum(start, *count)));
    return text.substr(place_of(text, unit, start));
}

Result<std::string> overlay(std::string_view text, Unit unit, std::string_view placed,
                            std::int64_t start, std::optional<std::int64_t> count) {
    if (start < 1) return fail(sqlstate::kSubstringError, "negative substring length not allowed");
    const std::size_t size = unit == Unit::kByte ? placed.size() : count_characters(placed);
    const std::int64_t end = saturated_sum(start, count.value_or(static_cast<std::int64_t>(size)));
    return std::string(text.substr(0, place_of(text, unit, start)))
        .append(placed)
        .append(text.substr(place_of(text, unit, end)));
}

Result<std::string_view> split_part(std::string_view text, std::string_view delimiter,
                                    std::int64_t number) {
    if (number == 0)
        return fail(sqlstate::kInvalidParameterValue, "field position must not be zero");
    if (delimiter.empty()) return number == 1 || number == -1 ? text : "";
    const auto skip_field = [&](std::string_view& rest) {
        const std::size_t end = rest.find(delimiter);
        if (end != rest.npos) rest.remove_prefix(end + delimiter.size());
        return end != rest.npos;
    };
    if (number < 0) {
        number += 2;
        for (std::string_view rest = text; skip_field(rest);) ++number;
    }
    while (number > 1 && skip_field(text)) --number;
    return number == 1 ? text.substr(0, text.find(delimiter)) : "";
}

std::string reverse(std::string_view text) {
    std::string reversed(text);
    while (!text.empty()) {
        const std::string_view character = take_character(text).bytes;
        character.copy(&reversed[text.size()], character.size());
    }
    return reversed;
}

Result<std::vector<std::string_view>> split(std::string_view text,
                                            std::optional<std::string_view> delimiter,
                                            FitsMemory has_room) {
    std::vector<std::string_view> parts;
    if (text.empty()) return parts;
    while (has_room(parts.size() * kElementBytes)) {
        if (!delimiter) {
            parts.push_back(take_character(text).bytes);
            if (text.empty()) return parts;
            continue;
        }
        const std::size_t end = delimiter->empty() ? text.npos : text.find(*delimiter);
        parts.push_back(text.substr(0, end));
        if (end == text.npos) return parts;
        text.remove_prefix(end + delimiter->size());
    }
    return too_long();
}

Result<std::string> encode(std::string_view bytes, std::string_view form) {
    if (equal_ignoring_case(form, "hex")) return hex(as_bytes(bytes));
    if (equal_ignoring_case(form, "escape")) return escaped(bytes);
    if (!equal_ignoring_case(form, "base64"))
        return fail(sqlstate::kInvalidParameterValue, "unrecognized encoding: " + cited(form));
    constexpr std::size_t kLineBytes = 57;  // 76 characters (RFC 2045 §6.8)
    std::string text;
    for (std::size_t at = 0; at < bytes.size(); at += kLineBytes) {
        const std::string_view line = bytes.substr(at, kLineBytes);
        text += digest::to_base64(as_bytes(line));
        if (line.size() == kLineBytes) text += '\n';
    }
    return text;
}

Result<std::string> decode(std::string_view text, std::string_view form) {
    if (equal_ignoring_case(form, "hex")) return from_hex(text);
    if (equal_ignoring_case(form, "escape")) return unescaped(text);
    if (!equal_ignoring_case(form, "base64"))
        return fail(sqlstate::kInvalidParameterValue, "unrecognized encoding: " + cited(form));
    std::string dense(text);
    std::erase_if(dense, is_space);
    const auto bytes = digest::from_base64(dense);
    if (!bytes) return fail(sqlstate::kInvalidParameterValue, "invalid base64 sequence");
    return std::string(bytes->begin(), bytes->end());
}

Result<std::string> convert_from(std::string_view bytes, std::string_view encoding) {
    DLOG_TRY_ASSIGN(const Encoding from, encoding_named(encoding));
    if (bytes.contains('\0') || (from == Encoding::kUtf8 && !is_utf8(bytes)))
        return fail(sqlstate::kCharacterNotInRepertoire,
                    "invalid byte sequence for encoding " + cited(encoding));
    if (from == Encoding::kUtf8) return std::string(bytes);
    std::string text;
    for (const char c : bytes) append_utf8(text, static_cast<std::uint8_t>(c));
    return text;
}

Result<std::string> convert_to(std::string_view text, std::string_view encoding) {
    DLOG_TRY_ASSIGN(const Encoding to, encoding_named(encoding));
    if (to == Encoding::kUtf8) return std::string(text);
    std::string bytes;
    while (!text.empty()) {
        const Character character = take_character(text);
        if (character.code > 0xff)
            return fail(sqlstate::kUntranslatableCharacter,
                        "character " + cited(character.bytes) +
                            " has no equivalent in encoding \"LATIN1\"");
        bytes += static_cast<char>(character.code);
    }
    return bytes;
}

std::string size_text(std::int64_t bytes) {
    constexpr std::int64_t kShownMax = 10 * 1024 - 1;
    if (bytes >= -kShownMax && bytes <= kShownMax) return std::to_string(bytes) + " bytes";
    std::int64_t halves = bytes / 512;
    std::size_t unit = 1;
    for (; unit + 1 < kSizeUnits.size() && std::abs(halves) > 2 * kShownMax; ++unit) halves /= 1024;
    return std::to_string((halves + (halves < 0 ? -1 : 1)) / 2) + ' ' +
           std::string(kSizeUnits[unit]);
}

Result<std::int64_t> parse_size(std::string_view text) {
    std::string_view rest = trim(text);
    if (rest.starts_with('+')) rest.remove_prefix(1);
    double number = 0;
    const auto [end, error] = std::from_chars(rest.begin(), rest.end(), number);
    const std::string_view name = trim({end, rest.end()});
    const auto* const unit = std::ranges::find_if(kSizeUnits, [&](std::string_view known) {
        return name.empty() || equal_ignoring_case(name, known);
    });
    if (error != std::errc() || !std::isfinite(number) || unit == kSizeUnits.end())
        return fail(sqlstate::kInvalidParameterValue, "invalid size: " + cited(text),
                    R"(Valid units are "bytes", "kB", "MB", "GB", "TB", and "PB".)");
    const double bytes = std::ldexp(number, 10 * static_cast<int>(unit - kSizeUnits.begin()));
    if (std::abs(bytes) >= 0x1p63)
        return fail(sqlstate::kNumericValueOutOfRange, "bigint out of range");
    return std::llround(bytes);
}

}  // namespace dlog::builtins
