/// Tokenizes a LogQL query.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "contract/error.h"

namespace dlog::logql {

/// The scanner is always positioned at the next token; it skips whitespace and comments.
class Scanner {
  public:
    explicit Scanner(std::string_view text) : text_(text) { advance(0); }

    [[nodiscard]] bool is_at_end() const { return at_ == text_.size(); }
    [[nodiscard]] bool is_at(std::string_view sign) const { return rest().starts_with(sign); }
    [[nodiscard]] bool is_at_string() const { return is_at("\"") || is_at("`"); }
    /// Returns the identifier at the current position; empty if there is none.
    [[nodiscard]] std::string_view name() const;
    /// Returns the number and unit at the current position, such as "-1.5e3" or "1h30m"; empty if
    /// there is none.
    [[nodiscard]] std::string_view quantity() const;

    void advance(std::size_t size);
    /// `take` and `take_word` consume the token if it matches, and otherwise return false.
    bool take(std::string_view sign);
    bool take_word(std::string_view word);

    [[nodiscard]] contract::Result<void> expect(std::string_view sign);
    [[nodiscard]] contract::Result<std::string> expect_name();
    /// Parses a double-quoted string with Go escapes, or a raw string in backticks.
    [[nodiscard]] contract::Result<std::string> expect_string();

    /// Returns a parse error at the current position, in Loki's format.
    [[nodiscard]] std::unexpected<contract::Error> fail(std::string_view reason) const;
    [[nodiscard]] std::unexpected<contract::Error> fail_expecting(std::string_view wanted) const;
    /// Returns the error for a Loki feature that DLog does not support.
    [[nodiscard]] std::unexpected<contract::Error> reject(std::string_view feature) const;

  private:
    [[nodiscard]] std::string_view rest() const { return text_.substr(at_); }

    const std::string_view text_;
    std::size_t at_ = 0;
};

}  // namespace dlog::logql
