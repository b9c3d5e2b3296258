#include "telemetry/promql/template/value.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/utf8.h"
#include "telemetry/promql/text.h"

namespace dlog::gotemplate {

namespace {

constexpr int kWidthMax = 200;

/// One conversion specification of a printf format: the part after a %.
struct Verb {
    std::string_view flags;
    int width = 0;
    std::optional<int> precision;
    char letter = 0;
};

/// `letter` is e, f or g. Only g may lack a precision.
std::string float_text(double number, char letter, std::optional<int> precision) {
    if (!precision || !std::isfinite(number)) return promql::short_text(number);
    using enum std::chars_format;
    const std::chars_format form = letter == 'e' ? scientific : letter == 'f' ? fixed : general;
    char text[320 + kWidthMax];
    const auto written = std::to_chars(text, std::end(text), number, form, *precision);
    DLOG_ASSERT(written.ec == std::errc());
    return {text, written.ptr};
}

std::string type_name(const Value& value) {
    constexpr std::string_view kNames[] = {"string", "bool", "int", "float64", "map", "struct"};
    static_assert(std::size(kNames) == std::variant_size_v<Value>);
    return std::string(kNames[value.index()]);
}

int take_number(std::string_view& rest) {
    int number = 0;
    for (; !rest.empty() && is_digit(rest[0]); rest.remove_prefix(1)) {
        number = std::min(number * 10 + (rest[0] - '0'), kWidthMax);
    }
    return number;
}

Verb take_verb(std::string_view& rest) {
    Verb verb{.flags = rest.substr(0, rest.find_first_not_of("+-0 #"))};
    rest.remove_prefix(verb.flags.size());
    verb.width = take_number(rest);
    if (rest.starts_with('.')) {
        rest.remove_prefix(1);
        verb.precision = take_number(rest);
    }
    if (rest.empty()) return verb;
    const Character letter = take_character(rest);
    verb.letter = letter.code < 0x80 ? letter.bytes[0] : '?';
    return verb;
}

/// Returns nothing if the verb does not match the value's type.
std::optional<std::string> unpadded(const Verb& verb, const Value& value) {
    const char letter = verb.letter;
    if (const auto* const number = std::get_if<double>(&value)) {
        const char form = letter == 'v' ? 'g' : lower_ascii(letter);
        if (form != 'e' && form != 'f' && form != 'g') return std::nullopt;
        std::string text =
            float_text(*number, form, form == 'g' ? verb.precision : verb.precision.value_or(6));
        if (letter == 'E' || letter == 'G') std::ranges::replace(text, 'e', 'E');
        return text;
    }
    if (const auto* const text = std::get_if<std::string>(&value)) {
        if (letter != 's' && letter != 'v' && letter != 'q') return std::nullopt;
        const auto count = verb.precision ? static_cast<std::size_t>(*verb.precision) : SIZE_MAX;
        const std::string cut = text->substr(0, character_position(*text, count));
        return letter == 'q' ? promql::quote(cut) : cut;
    }
    const char own = std::holds_alternative<bool>(value)           ? 't'
                     : std::holds_alternative<std::int64_t>(value) ? 'd'
                                                                   : 's';
    if (letter != 'v' && letter != own) return std::nullopt;
    return text_of(value);
}

std::string padded(const Verb& verb, const Value& value) {
    std::optional<std::string> text = unpadded(verb, value);
    if (!text) {
        return std::string("%!") + verb.letter + '(' + type_name(value) + '=' + text_of(value) +
               ')';
    }
    const bool is_number =
        std::holds_alternative<double>(value) || std::holds_alternative<std::int64_t>(value);
    const auto has_sign = [&text] { return text->starts_with('-') || text->starts_with('+'); };
    if (is_number && verb.flags.contains('+') && !has_sign()) text->insert(0, 1, '+');
    const auto width = static_cast<std::size_t>(verb.width);
    const std::size_t missing = width - std::min(width, count_characters(*text));
    if (verb.flags.contains('-')) return text->append(missing, ' ');
    if (!verb.flags.contains('0')) return text->insert(0, missing, ' ');
    return text->insert(is_number && has_sign() ? 1 : 0, missing, '0');
}

}  // namespace

std::string_view label_of(const Labels& labels, std::string_view name) {
    const auto found = labels.find(name);
    return found == labels.end() ? std::string_view() : found->second;
}

bool is_true(const Value& value) {
    if (const auto* const text = std::get_if<std::string>(&value)) return !text->empty();
    if (const auto* const flag = std::get_if<bool>(&value)) return *flag;
    if (const auto* const whole = std::get_if<std::int64_t>(&value)) return *whole != 0;
    if (const auto* const number = std::get_if<double>(&value)) return *number != 0;
    if (const auto* const labels = std::get_if<const Labels*>(&value)) return !(*labels)->empty();
    return true;
}

std::string text_of(const Value& value) {
    if (const auto* const text = std::get_if<std::string>(&value)) return *text;
    if (const auto* const flag = std::get_if<bool>(&value)) return *flag ? "true" : "false";
    if (const auto* const whole = std::get_if<std::int64_t>(&value)) return std::to_string(*whole);
    if (const auto* const number = std::get_if<double>(&value)) return promql::short_text(*number);
    if (const auto* const labels = std::get_if<const Labels*>(&value)) {
        const auto pair_text = [](const auto& label) { return label.first + ':' + label.second; };
        return "map[" + joined(**labels, " ", pair_text) + ']';
    }
    const TemplateData& data = *std::get<const TemplateData*>(value);
    return '{' + text_of(&data.labels) + ' ' + text_of(&data.external_labels) + ' ' +
           std::string(data.external_url) + ' ' + text_of(data.value) + '}';
}

Result<std::string> formatted(std::string_view format, std::span<const Value> values) {
    std::string text;
    while (!format.empty() && text.size() <= kTextBytesMax) {
        const std::size_t percent = format.find('%');
        text += format.substr(0, percent);
        if (percent == std::string_view::npos) break;
        format.remove_prefix(percent + 1);
        const Verb verb = take_verb(format);
        if (verb.letter == '%') {
            text += '%';
        } else if (verb.letter == 0) {
            text += "%!(NOVERB)";
        } else if (values.empty()) {
            text += std::string("%!") + verb.letter + "(MISSING)";
        } else {
            text += padded(verb, values.front());
            values = values.subspan(1);
        }
    }
    if (!values.empty()) {
        const auto typed = [](const Value& one) { return type_name(one) + '=' + text_of(one); };
        text += "%!(EXTRA " + joined(values, ", ", typed) + ')';
    }
    if (text.size() > kTextBytesMax) return unexpected<std::string>("the output is too long");
    return text;
}

}  // namespace dlog::gotemplate
