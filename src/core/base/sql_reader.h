/// A token-level parser for the few statements that DLog parses itself.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "base/sql_lexer.h"

namespace dlog {

/// Each `take` function consumes tokens only if they match. Copy the reader to look ahead.
class SqlReader {
  public:
    /// `text` must outlive the reader.
    explicit SqlReader(std::string_view text) : lexer_(text), next_(lexer_.next()) {}

    [[nodiscard]] const SqlToken& peek() const { return next_; }
    [[nodiscard]] bool is_at_end() const { return next_.kind == SqlToken::Kind::kEnd; }
    void skip() { next_ = lexer_.next(); }

    /// Consumes all of these keywords or none of them. They must be given in lowercase.
    bool take(std::initializer_list<std::string_view> words) {
        SqlReader ahead = *this;
        for (const std::string_view word : words) {
            if (!ahead.next_.is(word)) return false;
            ahead.skip();
        }
        *this = ahead;
        return true;
    }

    bool take_sign(char sign) {
        if (!next_.is_sign(sign)) return false;
        skip();
        return true;
    }

    /// Consumes an identifier, preserving its case and removing double quotes. Rejects empty names.
    std::optional<std::string> take_name() {
        const bool is_word =
            next_.kind == SqlToken::Kind::kWord && (next_.text[0] < '0' || next_.text[0] > '9');
        if (!is_word && (next_.kind != SqlToken::Kind::kName || lexer_.open() != 0))
            return std::nullopt;
        std::string name = is_word ? std::string(next_.text) : next_.value();
        if (name.empty()) return std::nullopt;
        skip();
        return name;
    }

  private:
    SqlLexer lexer_;
    SqlToken next_;
};

}  // namespace dlog
