#include "backend/cursor_command.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/result.h"
#include "base/sql_lexer.h"
#include "base/sqlstate.h"
#include "pgtypes/fields.h"

namespace dlog::backend {

namespace {

/// The tokens of a FETCH. The last token is always the cursor name, even if it is NEXT.
class FetchWords {
  public:
    explicit FetchWords(std::string_view text)
        : lexer_(text), now_(lexer_.next()), next_(lexer_.next()) {}

    bool take(std::string_view word) { return now_.is(word) && step(); }

    std::optional<std::int64_t> take_count() {
        const bool is_negative = now_.is_sign('-');
        if (is_negative || now_.is_sign('+')) step();
        const auto number = pgtypes::number_in<std::int64_t>(now_.text);
        if (!number || !step()) return std::nullopt;
        return std::min(*number, Fetch::kCountMax) * (is_negative ? -1 : 1);
    }

    /// Returns the cursor name, or nullopt unless exactly one identifier remains.
    [[nodiscard]] std::optional<std::string> name() const {
        const bool is_name =
            now_.kind == SqlToken::Kind::kWord || now_.kind == SqlToken::Kind::kName;
        return is_name && next_.kind == SqlToken::Kind::kEnd ? std::optional(now_.value())
                                                             : std::nullopt;
    }

  private:
    bool step() {
        if (next_.kind == SqlToken::Kind::kEnd) return false;
        now_ = std::exchange(next_, lexer_.next());
        return true;
    }

    SqlLexer lexer_;
    SqlToken now_;
    SqlToken next_;
};

}  // namespace

contract::Result<Declare> parse_declare(std::string_view text) {
    SqlLexer lexer(text);
    (void)lexer.next();
    Declare declare{.name = lexer.next().value(), .options = {}, .query = {}};
    SqlToken before;
    for (SqlToken token = lexer.next(); token.kind != SqlToken::Kind::kEnd && !token.is("for");
         before = std::exchange(token, lexer.next())) {
        if (token.is("binary")) declare.options.is_binary = true;
        if (token.is("scroll")) declare.options.is_scrollable = !before.is("no");
        if (token.is("hold")) declare.options.is_held = before.is("with");
    }
    const SqlToken start = lexer.next();
    // Reject nested cursor statements, which would allow unbounded recursion.
    if (start.kind == SqlToken::Kind::kEnd || start.is("declare") || start.is("fetch") ||
        start.is("move")) {
        return contract::fail(sqlstate::kSyntaxError, "DECLARE has no query",
                              "DECLARE name CURSOR FOR SELECT ...");
    }
    declare.query = {start.text.data(), text.data() + text.size()};
    return declare;
}

contract::Result<Fetch> parse_fetch(std::string_view text) {
    FetchWords words(text);
    Fetch fetch;
    fetch.is_move = words.take("move");
    if (!fetch.is_move) words.take("fetch");
    std::optional<std::int64_t> count = 1;
    if (words.take("first")) {
        fetch.way = Fetch::Direction::kAbsolute;
    } else if (words.take("last")) {
        fetch.way = Fetch::Direction::kAbsolute;
        count = -1;
    } else if (words.take("absolute")) {
        fetch.way = Fetch::Direction::kAbsolute;
        count = words.take_count();
    } else if (words.take("relative")) {
        fetch.way = Fetch::Direction::kRelative;
        count = words.take_count();
    } else if (words.take("prior")) {
        count = -1;
    } else if (!words.take("next")) {
        const bool is_backward = !words.take("forward") && words.take("backward");
        count = words.take("all") ? Fetch::kCountMax : words.take_count().value_or(1);
        if (is_backward) count = -*count;
        if (count == 0) fetch.way = Fetch::Direction::kRelative;
    }
    if (!words.take("from")) words.take("in");
    const auto name = words.name();
    if (!name || !count) {
        return contract::fail(sqlstate::kSyntaxError, "syntax error in FETCH or MOVE",
                              "FETCH FORWARD 100 FROM name");
    }
    fetch.cursor = *name;
    fetch.count = *count;
    return fetch;
}

}  // namespace dlog::backend
