/// Copies a statement token by token, and lets rules say some tokens otherwise.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_lexer.h"

namespace dlog::backend {

class Rewriter {
  public:
    /// `text` outlives it.
    explicit Rewriter(std::string_view text) : text_(text), copied_(text.data()) {
        SqlLexer lexer(text);
        do {
            tokens_.push_back(lexer.next());
        } while (tokens_.back().kind != SqlToken::Kind::kEnd);
    }

    /// Calls `rule` at each token. It returns true if it has moved on, by `replace` or `keep`.
    /// Returns the new text, in which all else stays as it stands, blanks and comments included.
    template <class Rule>
    [[nodiscard]] std::string rewrite(const Rule& rule) && {
        while (at(0).kind != SqlToken::Kind::kEnd)
            if (!rule(*this)) ++position_;
        return std::move(result_.append(copied_, text_.data() + text_.size()));
    }

    /// The token so many places after the present one. Beyond the text it is `kEnd`.
    [[nodiscard]] const SqlToken& at(std::size_t ahead) const {
        return tokens_[std::min(position_ + ahead, tokens_.size() - 1)];
    }
    /// Like `at`, for the tokens before the present one, as the client wrote them.
    [[nodiscard]] const SqlToken& before(std::size_t back) const {
        return back > position_ ? tokens_.back() : tokens_[position_ - back];
    }
    /// The text from the token `first` places ahead to that before `end`.
    [[nodiscard]] std::string_view text(std::size_t first, std::size_t end) const {
        return {at(first).text.data(), end_of(at(end - 1))};
    }
    /// Whether no blank stands between this token and the one before it.
    [[nodiscard]] bool is_attached(std::size_t ahead) const {
        return at(ahead).text.data() == end_of(ahead == 0 ? before(1) : at(ahead - 1));
    }

    /// Says `words` instead of the next `count` tokens. Returns true.
    bool replace(std::size_t count, std::string_view words) {
        result_.append(copied_, at(0).text.data()).append(words);
        copied_ = end_of(at(count - 1));
        return keep(count);
    }
    /// Passes over tokens that no rule is to look at. Returns true.
    bool keep(std::size_t count) {
        position_ = std::min(position_ + count, tokens_.size() - 1);
        return true;
    }

  private:
    [[nodiscard]] static const char* end_of(const SqlToken& token) {
        return token.text.data() + token.text.size();
    }

    std::string_view text_;
    std::vector<SqlToken> tokens_;
    std::size_t position_ = 0;
    std::string result_;
    const char* copied_;  ///< in `text_`: what stands before it is in `result_`
};

}  // namespace dlog::backend
