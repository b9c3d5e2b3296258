/// Formats values as SQL literals, and parses values from results.
#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/joined.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "dlog/query/column.h"
#include "dlog/query/select.h"
#include "sdk/convert.h"

namespace dlog {

namespace sdk {

namespace {

constexpr bool is_control(char c) {
    return static_cast<unsigned char>(c) < ' ';
}

}  // namespace

std::string literal(bool value) {
    return value ? "TRUE" : "FALSE";
}

std::string literal(std::int64_t value) {
    return std::to_string(value);
}

std::string literal(std::uint64_t value) {
    return std::to_string(value);
}

std::string literal(double value) {
    char text[64];
    const std::string shortest(text, std::to_chars(text, text + sizeof(text), value).ptr);
    return "CAST('" + shortest + "' AS DOUBLE)";
}

std::string literal(std::string_view value) {
    if (std::ranges::none_of(value, is_control)) return in_quotes(value, '\'');
    // Escape control characters: a zero byte ends a statement, and `Select` uses others as
    // placeholders.
    std::vector<std::string> parts;
    while (!value.empty()) {
        const auto plain =
            static_cast<std::size_t>(std::ranges::find_if(value, is_control) - value.begin());
        parts.push_back(plain > 0 ? in_quotes(value.substr(0, plain), '\'')
                                  : "chr(" + std::to_string(value.front()) + ")");
        value.remove_prefix(std::max<std::size_t>(plain, 1));
    }
    return "(" + joined(parts, " || ") + ")";
}

std::string literal(TimePoint value) {
    return "make_timestamptz(" + std::to_string(value.ms * 1000) + ")";
}

std::string literal(const query::Decimal& value) {
    const std::size_t point = value.text.find('.');
    const std::size_t scale = point == std::string::npos ? 0 : value.text.size() - point - 1;
    return "CAST(" + literal(std::string_view(value.text)) + " AS DECIMAL(38, " +
           std::to_string(std::min<std::size_t>(scale, 38)) + "))";
}

bool read_value(std::string_view text, bool& value) {
    value = text == "t";
    return value || text == "f";
}

bool read_value(std::string_view text, std::int64_t& value) {
    return parse_into(text, value);
}

bool read_value(std::string_view text, std::uint64_t& value) {
    return parse_into(text, value);
}

bool read_value(std::string_view text, double& value) {
    return parse_into(text, value);
}

bool read_value(std::string_view text, std::string& value) {
    value = text;
    return true;
}

bool read_value(std::string_view text, TimePoint& value) {
    return parse_into(text, value.ms);
}

bool read_value(std::string_view text, query::Decimal& value) {
    value.text = text;
    double number = 0;
    return parse_into(text, number);
}

std::vector<std::optional<std::string>> list_items(std::string_view text) {
    std::vector<std::optional<std::string>> items;
    if (text.size() < 2 || text == "{}") return items;
    for (std::size_t at = 1; at < text.size(); ++at) {  // after `{`, then after each comma
        std::string item;
        const bool is_quoted = text[at] == '"';
        if (is_quoted) {
            for (++at; at < text.size() && text[at] != '"'; ++at) {
                if (text[at] == '\\' && at + 1 < text.size()) ++at;
                item += text[at];
            }
            ++at;
        } else {
            for (; at < text.size() && text[at] != ',' && text[at] != '}'; ++at) item += text[at];
        }
        if (!is_quoted && item == "NULL") {
            items.emplace_back();
        } else {
            items.emplace_back(std::move(item));
        }
    }
    return items;
}

bool RowReader::next() {
    if (error_) return false;
    column_ = 0;
    return rows_.next();
}

void RowReader::reject(std::string_view why) {
    if (error_) return;
    error_ = error_of(ErrorKind::kBadRequest,
                      "column " + std::to_string(column_) + " of the result " + std::string(why));
}

}  // namespace sdk

double query::Decimal::value() const {
    double number = 0;
    (void)sdk::read_value(text, number);
    return number;
}

}  // namespace dlog
