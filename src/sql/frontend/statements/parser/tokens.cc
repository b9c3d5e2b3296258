#include "statements/parser/tokens.h"

#include <algorithm>

#include "base/quotes.h"
#include "base/utf8.h"
#include "schema/sql_parts.h"

namespace dlog::parser {

void Tokens::fail(contract::Error error) {
    if (!error_) error_ = std::move(error);
    SqlReader::operator=(SqlReader(text_.substr(text_.size())));
}

void Tokens::fail(const char* state, std::string message, std::string hint) {
    fail({.sqlstate = state, .message = std::move(message), .hint = std::move(hint)});
}

void Tokens::reject(std::string message, std::string hint) {
    fail(sqlstate::kFeatureNotSupported, std::move(message), std::move(hint));
}

void Tokens::expect(bool is_valid) {
    if (is_valid) return;
    if (error_) return fail(*error_);
    constexpr std::size_t kShownMax = 100;
    const std::string_view token = peek().text;
    const std::string shown(token.substr(0, character_position(token, kShownMax)));
    fail({.sqlstate = sqlstate::kSyntaxError,
          .message = is_at_end() ? "syntax error at end of input"
                                 : "syntax error at or near \"" + shown + '"',
          .position = position()});
}

void Tokens::expect_end() {
    while (take_sign(';')) {
    }
    expect(is_at_end());
}

std::size_t Tokens::offset() const {
    return is_at_end() ? text_.size() : static_cast<std::size_t>(peek().text.data() - text_.data());
}

std::uint32_t Tokens::position() const {
    return static_cast<std::uint32_t>(1 + count_characters(text_.substr(0, offset())));
}

bool Tokens::take_any(std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(words, [&](std::string_view word) { return take({word}); });
}

std::string Tokens::name() {
    auto name = schema::take_identifier(*this);
    expect(name.has_value());
    return std::move(name).value_or("");
}

std::string Tokens::relation() {
    auto name = schema::take_relation(*this);
    if ((name == "pg_temp" || name == "temp") && take_sign('.'))
        name = schema::take_relation(*this);
    expect(name.has_value());
    if (name && peek().is_sign('.'))
        fail(sqlstate::kInvalidSchemaName, "schema " + in_quotes(*name, '"') + " does not exist");
    return std::move(name).value_or("");
}

std::vector<std::string> Tokens::relations() {
    std::vector<std::string> names;
    do {
        take({"only"});
        names.push_back(relation());
    } while (take_sign(','));
    return names;
}

std::string Tokens::string() {
    auto value = schema::take_string(*this);
    expect(value.has_value());
    return std::move(value).value_or("");
}

std::string Tokens::bracketed() {
    const std::string_view text = schema::take_bracketed(*this).value_or("");
    expect(!text.empty());
    return std::string(text);
}

std::string Tokens::expression(bool (*is_last)(const SqlReader&)) {
    const std::string_view text = schema::take_until(*this, is_last);
    expect(!text.empty());
    return std::string(text);
}

std::string_view Tokens::rest() {
    const std::size_t begin = offset();
    std::size_t end = begin;
    for (; !is_at_end(); skip())
        if (!peek().is_sign(';')) end = offset() + peek().text.size();
    return text_.substr(begin, end - begin);
}

bool is_any(const SqlToken& token, std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(words, [&](std::string_view word) { return token.is(word); });
}

}  // namespace dlog::parser
