#include "telemetry/engine/logql/scanner.h"

#include <algorithm>
#include <cstdint>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/result.h"
#include "base/utf8.h"
#include "telemetry/promql/text.h"
#include "wire/api/failure.h"

namespace dlog::logql {

std::string_view Scanner::name() const {
    const std::string_view text = rest();
    if (text.empty() || is_digit(text[0])) return {};
    return {text.begin(), std::ranges::find_if_not(text, is_name_character)};
}

std::string_view Scanner::quantity() const {
    const std::string_view text = rest();
    std::size_t end = text.starts_with('-') ? 1 : 0;
    if (end == text.size() || !(is_digit(text[end]) || text[end] == '.')) return {};
    for (; end < text.size(); ++end) {
        const char c = text[end];
        const bool is_exponent_sign =
            (c == '-' || c == '+') && (text[end - 1] == 'e' || text[end - 1] == 'E');
        const bool is_of_micro = static_cast<std::uint8_t>(c) >= 0x80;  // as in "5µs"
        if (!is_name_character(c) && c != '.' && !is_exponent_sign && !is_of_micro) break;
    }
    return text.substr(0, end);
}

void Scanner::advance(std::size_t size) {
    DLOG_ASSERT(size <= rest().size(), size);
    at_ += size;
    for (;;) {
        at_ = std::min(text_.find_first_not_of(" \t\r\n", at_), text_.size());
        if (!is_at("#")) return;
        at_ = std::min(text_.find('\n', at_), text_.size());
    }
}

bool Scanner::take(std::string_view sign) {
    if (!is_at(sign)) return false;
    advance(sign.size());
    return true;
}

bool Scanner::take_word(std::string_view word) {
    return name() == word && take(word);
}

contract::Result<void> Scanner::expect(std::string_view sign) {
    if (!take(sign)) return fail_expecting(sign);
    return {};
}

contract::Result<std::string> Scanner::expect_name() {
    std::string found(name());
    if (found.empty()) return fail_expecting("IDENTIFIER");
    advance(found.size());
    return found;
}

contract::Result<std::string> Scanner::expect_string() {
    if (!is_at_string()) return fail_expecting("STRING");
    const char quote = text_[at_];
    std::string_view text = rest().substr(1);
    std::string value;
    while (!text.empty() && text[0] != quote) {
        const char c = text[0];
        text.remove_prefix(1);
        if (c != '\\' || quote == '`') {
            value += c;
        } else if (!promql::take_escape(text, "\"'", value)) {
            return fail("invalid char escape");
        }
    }
    if (text.empty()) return fail("literal not terminated");
    advance(rest().size() - text.size() + 1);
    return value;
}

std::unexpected<contract::Error> Scanner::fail(std::string_view reason) const {
    const std::string_view before = text_.substr(0, at_);
    const std::size_t line_start = before.rfind('\n') + 1;  // 0 on the first line
    return unexpected(api::bad_request(
        "parse error at line " + std::to_string(std::ranges::count(before, '\n') + 1) + ", col " +
        std::to_string(count_characters(before.substr(line_start)) + 1) + ": " +
        std::string(reason)));
}

std::unexpected<contract::Error> Scanner::fail_expecting(std::string_view wanted) const {
    std::string_view found = name().empty() ? quantity() : name();
    if (found.empty())
        found = is_at_end() ? "$end" : is_at_string() ? "STRING" : rest().substr(0, 1);
    return fail("syntax error: unexpected " + std::string(found.substr(0, 40)) + ", expecting " +
                std::string(wanted));
}

std::unexpected<contract::Error> Scanner::reject(std::string_view feature) const {
    auto error = fail(std::string(feature) + " is not supported");
    error.error().hint = "Query the table dlog_logs with SQL instead.";
    return error;
}

}  // namespace dlog::logql
