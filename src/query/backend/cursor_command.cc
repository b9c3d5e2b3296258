#include "backend/cursor_command.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/result.h"
#include "base/sql_lexer.h"
#include "pgtypes/fields.h"

namespace dlog::backend {

namespace {

/// The words of a FETCH. The last is the cursor's name, even if it is NEXT.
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

    /// Returns nothing if more is left than a name.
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
    // Statements within statements would have no end.
    if (start.kind == SqlToken::Kind::kEnd || start.is("declare") || start.is("fetch") ||
        start.is("move")) {
        return unexpected(contract::Error{.sqlstate = "42601",
                                        .message = "DECLARE has no query",
                                        .hint = "DECLARE name CURSOR FOR SELECT ..."});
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
        fetch.way = Fetch::Way::kAbsolute;
    } else if (words.take("last")) {
        fetch.way = Fetch::Way::kAbsolute;
        count = -1;
    } else if (words.take("absolute")) {
        fetch.way = Fetch::Way::kAbsolute;
        count = words.take_count();
    } else if (words.take("relative")) {
        fetch.way = Fetch::Way::kRelative;
        count = words.take_count();
    } else if (words.take("prior")) {
        count = -1;
    } else if (!words.take("next")) {
        const bool is_backward = !words.take("forward") && words.take("backward");
        count = words.take("all") ? Fetch::kCountMax : words.take_count().value_or(1);
        if (is_backward) count = -*count;
        if (count == 0) fetch.way = Fetch::Way::kRelative;
    }
    if (!words.take("from")) words.take("in");
    const auto name = words.name();
    if (!name || !count) {
        return unexpected(contract::Error{.sqlstate = "42601",
                                        .message = "syntax error in FETCH or MOVE",
                                        .hint = "FETCH FORWARD 100 FROM name"});
    }
    fetch.cursor = *name;
    fetch.count = *count;
    return fetch;
}

}  // namespace dlog::backend
