/// Copies a statement token by token, and lets rules replace tokens.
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
    /// `text` must outlive this object.
    explicit Rewriter(std::string_view text) : text_(text), copied_(text.data()) {
        SqlLexer lexer(text);
        do {
            tokens_.push_back(lexer.next());
        } while (tokens_.back().kind != SqlToken::Kind::kEnd);
    }

    /// Calls `rule` at each token. A rule returns true if it advanced with `replace` or `keep`.
    /// Returns the new text, in which everything else is preserved, including whitespace and
    /// comments.
    template <class Rule>
    [[nodiscard]] std::string rewrite(const Rule& rule) && {
        while (at(0).kind != SqlToken::Kind::kEnd)
            if (!rule(*this)) ++position_;
        return std::move(result_.append(copied_, text_.data() + text_.size()));
    }

    /// Returns the token `ahead` positions after the current one, or `kEnd` past the end.
    [[nodiscard]] const SqlToken& at(std::size_t ahead) const {
        return tokens_[std::min(position_ + ahead, tokens_.size() - 1)];
    }
    /// Like `at`, but looks back at the original tokens before the current one.
    [[nodiscard]] const SqlToken& before(std::size_t back) const {
        return back > position_ ? tokens_.back() : tokens_[position_ - back];
    }
    /// Returns the text of the tokens in [first, end), relative to the current token.
    [[nodiscard]] std::string_view text(std::size_t first, std::size_t end) const {
        return {at(first).text.data(), end_of(at(end - 1))};
    }

    /// Replaces the next `count` tokens with `words`. Returns true.
    bool replace(std::size_t count, std::string_view words) {
        result_.append(copied_, at(0).text.data()).append(words);
        copied_ = end_of(at(count - 1));
        return keep(count);
    }
    /// Skips `count` tokens, so that no rule sees them. Returns true.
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
    const char* copied_;  ///< `text_` up to here has been copied to `result_`
};

}  // namespace dlog::backend
