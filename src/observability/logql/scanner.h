/// The words, signs and strings of a query.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "contract/error.h"

namespace dlog::logql {

[[nodiscard]] constexpr bool is_digit(char c) {
    return c >= '0' && c <= '9';
}
[[nodiscard]] constexpr bool is_name_character(char c) {
    return is_digit(c) || c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/// It always stands before the next token: blanks and comments are passed over.
class Scanner {
  public:
    explicit Scanner(std::string_view text) : text_(text) { advance(0); }

    [[nodiscard]] bool is_at_end() const { return at_ == text_.size(); }
    [[nodiscard]] bool is_at(std::string_view sign) const { return rest().starts_with(sign); }
    [[nodiscard]] bool is_at_string() const { return is_at("\"") || is_at("`"); }
    /// The name that stands here; empty if there is none.
    [[nodiscard]] std::string_view name() const;
    /// The number that stands here with its unit, as "-1.5e3" or "1h30m"; empty if there is none.
    [[nodiscard]] std::string_view quantity() const;

    void advance(std::size_t size);
    /// These two return false, and stay, if something else stands here.
    bool take(std::string_view sign);
    bool take_word(std::string_view word);

    [[nodiscard]] contract::Result<void> expect(std::string_view sign);
    [[nodiscard]] contract::Result<std::string> expect_name();
    /// In double quotes with Go's escapes, or in backticks without any.
    [[nodiscard]] contract::Result<std::string> expect_string();

    /// An error at this place, in Loki's words.
    [[nodiscard]] std::unexpected<contract::Error> fail(std::string_view reason) const;
    [[nodiscard]] std::unexpected<contract::Error> fail_expecting(std::string_view wanted) const;
    /// For what Loki has and DLog has not.
    [[nodiscard]] std::unexpected<contract::Error> refuse(std::string_view feature) const;

  private:
    [[nodiscard]] std::string_view rest() const { return text_.substr(at_); }

    const std::string_view text_;
    std::size_t at_ = 0;
};

}  // namespace dlog::logql
