/// Assembles input lines into complete SQL statements.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::shell {

/// A statement ends with a semicolon outside quotes and comments. An unterminated quote or comment
/// is rescanned for each new line, which is fast enough for interactive input.
class StatementReader {
  public:
    void add_line(std::string_view line);
    /// Returns the next complete statement, including its semicolon.
    [[nodiscard]] std::optional<std::string> next();
    /// Returns the pending incomplete statement, without surrounding whitespace.
    [[nodiscard]] std::string_view rest() const;
    void clear();

    /// Returns the continuation prompt character: the open quote, '*' in a comment, or '-'
    /// otherwise. Call it after `next` has returned nullopt.
    [[nodiscard]] char state() const;

  private:
    std::string text_;
    /// The position after the last complete token.
    std::size_t read_ = 0;
    char open_ = 0;  ///< The open quote or comment; see `SqlLexer::open`.
};

}  // namespace dlog::shell
