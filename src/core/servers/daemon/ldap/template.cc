#include "daemon/ldap/template.h"

#include <algorithm>
#include <cstdint>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/result.h"
#include "daemon/ldap/ber.h"

namespace dlog::ldap {

namespace {

using Text = std::expected<std::string, std::string>;

// Tags of filters (RFC 4511 §4.5.1.7).
constexpr std::uint8_t kAnd = 0xa0;
constexpr std::uint8_t kOr = 0xa1;
constexpr std::uint8_t kNot = 0xa2;
constexpr std::uint8_t kEqual = 0xa3;
constexpr std::uint8_t kSubstrings = 0xa4;
constexpr std::uint8_t kAtLeast = 0xa5;
constexpr std::uint8_t kLessOrEqual = 0xa6;
constexpr std::uint8_t kPresent = 0x87;
constexpr std::uint8_t kApproxMatch = 0xa8;
constexpr std::uint8_t kExtensible = 0xa9;
// BER tags of the parts of a substring filter and of an extensible match filter.
constexpr std::uint8_t kInitial = 0x80;
constexpr std::uint8_t kAny = 0x81;
constexpr std::uint8_t kFinal = 0x82;
constexpr std::uint8_t kMatchingRule = 0x81;
constexpr std::uint8_t kMatchedType = 0x82;
constexpr std::uint8_t kMatchedValue = 0x83;

constexpr int kDepthMax = 20;

/// Consumes `{name}` from the front of `text` and returns the placeholder's value.
std::expected<std::string_view, std::string> take_place(std::string_view& text,
                                                        const Places& places) {
    const std::size_t end = text.find('}');
    const std::string_view name = text.substr(1, end == text.npos ? end : end - 1);
    const auto found = places.find(name);
    if (end == text.npos || found == places.end()) {
        return unexpected("unknown placeholder {" + std::string(name) + "}");
    }
    text.remove_prefix(end + 1);
    return found->second;
}

class FilterReader {
  public:
    FilterReader(std::string_view text, const Places& places) : text_(text), places_(places) {}

    Text read() {
        DLOG_TRY_ASSIGN(std::string filter, read_filter(0));
        if (!text_.empty()) return unexpected<std::string>("trailing characters");
        return filter;
    }

  private:
    bool take(char expected) {
        if (!text_.starts_with(expected)) return false;
        text_.remove_prefix(1);
        return true;
    }

    Text read_filter(int depth) {
        if (depth > kDepthMax) return unexpected<std::string>("it is nested too deeply");
        if (!take('(')) return unexpected<std::string>("expected '('");
        Text filter = take('&')   ? read_list(kAnd, depth)
                      : take('|') ? read_list(kOr, depth)
                      : take('!') ? read_not(depth)
                                  : read_item();
        if (filter && !take(')')) return unexpected<std::string>("expected ')'");
        return filter;
    }

    Text read_list(std::uint8_t tag, int depth) {
        std::string filters;
        while (text_.starts_with('(')) {
            DLOG_TRY_ASSIGN(const std::string filter, read_filter(depth + 1));
            filters += filter;
        }
        return element(tag, filters);
    }

    Text read_not(int depth) {
        DLOG_TRY_ASSIGN(const std::string filter, read_filter(depth + 1));
        return element(kNot, filter);
    }

    Text read_item() {
        const std::string_view item = text_.substr(0, text_.find(')'));
        text_.remove_prefix(item.size());
        const std::size_t equals = item.find('=');
        if (equals == item.npos || equals == 0) {
            return unexpected<std::string>("expected ATTRIBUTE=VALUE");
        }
        std::string_view type = item.substr(0, equals);
        const std::string_view value = item.substr(equals + 1);
        const char sign = type.back();
        const std::string_view signs = "><~:";
        if (!signs.contains(sign)) return read_equality(type, value);
        type.remove_suffix(1);
        if (sign == ':') return read_extensible(type, value);
        return comparison(sign == '>' ? kAtLeast : (sign == '<' ? kLessOrEqual : kApproxMatch),
                          type, value);
    }

    Text comparison(std::uint8_t tag, std::string_view type, std::string_view value) const {
        DLOG_TRY_ASSIGN(const std::string bytes, value_of(value));
        return element(tag, element(kOctets, type) + element(kOctets, bytes));
    }

    Text read_equality(std::string_view type, std::string_view value) const {
        if (value == "*") return element(kPresent, type);
        if (!value.contains('*')) return comparison(kEqual, type, value);
        std::string pieces;
        for (bool is_first = true; !value.empty(); is_first = false) {
            const std::size_t star = std::min(value.find('*'), value.size());
            const bool is_last = star == value.size();
            DLOG_TRY_ASSIGN(const std::string piece, value_of(value.substr(0, star)));
            value.remove_prefix(std::min(star + 1, value.size()));
            if (piece.empty()) continue;
            pieces += element(is_first ? kInitial : (is_last ? kFinal : kAny), piece);
        }
        return element(kSubstrings, element(kOctets, type) + element(kSequence, pieces));
    }

    /// Parses `type:rule:=value`, which Active Directory uses to search nested groups.
    Text read_extensible(std::string_view type, std::string_view value) const {
        const std::size_t colon = std::min(type.find(':'), type.size());
        std::string parts;
        if (colon < type.size()) parts += element(kMatchingRule, type.substr(colon + 1));
        if (colon > 0) parts += element(kMatchedType, type.substr(0, colon));
        DLOG_TRY_ASSIGN(const std::string bytes, value_of(value));
        return element(kExtensible, parts + element(kMatchedValue, bytes));
    }

    /// Decodes escapes and substitutes placeholders.
    Text value_of(std::string_view text) const {
        std::string value;
        while (!text.empty()) {
            if (text.front() == '{') {
                DLOG_TRY_ASSIGN(const std::string_view place, take_place(text, places_));
                value += place;
            } else if (text.front() == '\\') {
                const int high = text.size() < 3 ? -1 : hex_value(text[1]);
                const int low = text.size() < 3 ? -1 : hex_value(text[2]);
                if (high < 0 || low < 0) return unexpected<std::string>("an escape is malformed");
                value += static_cast<char>(high * 16 + low);
                text.remove_prefix(3);
            } else {
                value += text.front();
                text.remove_prefix(1);
            }
        }
        return value;
    }

    std::string_view text_;
    const Places& places_;
};

/// Returns true for alphanumerics and other characters that need no escaping (RFC 4514 §2.4).
bool is_plain(char c) {
    return is_alphanumeric(c) || static_cast<unsigned char>(c) >= 0x80 ||
           std::string_view("-._@").contains(c);
}

}  // namespace

std::expected<std::string, std::string> encode_filter(std::string_view text, const Places& places) {
    return FilterReader(text, places).read();
}

std::expected<std::string, std::string> fill_name(std::string_view text, const Places& places) {
    constexpr std::string_view kDigits = "0123456789ABCDEF";
    std::string name;
    while (!text.empty()) {
        if (text.front() != '{') {
            name += text.front();
            text.remove_prefix(1);
            continue;
        }
        DLOG_TRY_ASSIGN(const std::string_view place, take_place(text, places));
        for (const char c : place) {
            if (is_plain(c)) {
                name += c;
                continue;
            }
            const auto byte = static_cast<unsigned char>(c);
            name += '\\';
            name += kDigits[byte >> 4U];
            name += kDigits[byte & 0xfU];
        }
    }
    return name;
}

}  // namespace dlog::ldap
