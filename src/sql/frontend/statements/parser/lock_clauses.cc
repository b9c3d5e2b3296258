#include "statements/parser/lock_clauses.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/quotes.h"
#include "statements/parser/tokens.h"

namespace dlog::parser {
namespace {

/// Finds and rewrites the locking clauses in SQL text.
class LockMarker {
  public:
    explicit LockMarker(std::string_view text) : text_(text), tokens_(text) {}

    contract::Result<std::string> mark() {
        while (!tokens_.is_at_end()) read_token();
        if (const auto& error = tokens_.error()) return std::unexpected(*error);
        std::ranges::sort(edits_, {},
                          [](const Edit& edit) { return std::pair(edit.first, edit.end); });
        std::string marked;
        std::size_t done = 0;
        for (const Edit& edit : edits_) {
            marked.append(text_, done, edit.first - done).append(edit.text);
            done = edit.end;
        }
        return marked.append(text_, done);
    }

  private:
    /// The parser state for one level of parentheses.
    struct Level {
        /// The position at which the select list of the level's last SELECT begins.
        std::optional<std::size_t> columns = {};
        /// The name of a clause that forbids locking, or null if there is none.
        const char* obstacle = nullptr;
        bool is_array = false;  ///< The parentheses are those of ARRAY(query).
    };
    struct Edit {
        std::size_t first = 0;
        std::size_t end = 0;
        std::string text;
    };

    void read_token() {
        Level& level = levels_.back();
        if (tokens_.take({"select"})) {
            tokens_.take({"all"});
            level.columns = tokens_.offset();
            if (!is_combined_) level.obstacle = nullptr;
            if (tokens_.peek().is("distinct") && !is_combined_) level.obstacle = "DISTINCT clause";
            is_combined_ = false;
            return;
        }
        if (tokens_.peek().is("for") && level.columns) return read_clause(level);
        const bool is_array = tokens_.take({"array"});
        if (is_array && !tokens_.peek().is_sign('(')) return;
        if (tokens_.peek().is("union") || tokens_.peek().is("intersect") ||
            tokens_.peek().is("except")) {
            level.obstacle = "UNION/INTERSECT/EXCEPT";
            is_combined_ = true;
        } else if (tokens_.peek().is_sign('(')) {
            levels_.push_back({.is_array = is_array});
            is_combined_ = false;
        } else if (tokens_.peek().is_sign(')') && levels_.size() > 1) {
            // A locking clause may follow a parenthesized query, as in (SELECT ...) FOR UPDATE.
            const Level inner = level;
            levels_.pop_back();
            if (Level& outer = levels_.back(); !outer.columns)
                outer = {inner.columns, inner.obstacle, outer.is_array};
        }
        tokens_.skip();
    }

    /// Returns null if FOR begins something else, as in substring(a FROM 1 FOR 2).
    const char* read_strength() {
        tokens_.skip();
        if (tokens_.take({"update"})) return "FOR UPDATE";
        if (tokens_.take({"share"})) return "FOR SHARE";
        if (tokens_.take({"key"})) return tokens_.take({"share"}) ? "FOR KEY SHARE" : nullptr;
        return tokens_.take({"no"}) && tokens_.take({"key"}) && tokens_.take({"update"})
                   ? "FOR NO KEY UPDATE"
                   : nullptr;
    }

    void read_clause(const Level& level) {
        const std::size_t first = tokens_.offset();
        const char* const strength = read_strength();
        if (strength == nullptr) return;
        if (level.obstacle != nullptr)
            tokens_.reject(std::string(strength) + " is not allowed with " + level.obstacle);
        // DuckDB's parser would count the call below as a second column.
        if (level.is_array)
            tokens_.reject(
                std::string(strength) + " is not supported directly in ARRAY(query)",
                "Write IN (query) instead of = ANY (ARRAY(query)), or lock in a WITH query.");
        std::string tables;
        for (bool has_more = tokens_.peek().is("of"); has_more;
             has_more = tokens_.peek().is_sign(',')) {
            tokens_.skip();
            tables += ", " + in_quotes(tokens_.peek().value(), '\'');
            tokens_.skip();
            if (tokens_.peek().is_sign('.'))
                tokens_.fail(sqlstate::kSyntaxError,
                             std::string(strength) + " must specify unqualified relation names");
        }
        const std::string wait(tokens_.take({"nowait"}) ? kNoWait
                               : tokens_.take({"skip"}) ? kSkipLocked
                                                        : "");
        if (wait == kSkipLocked) tokens_.expect_words({"locked"});
        const std::string call = ' ' + std::string(kLockClauseFunction) + "('" + strength + "', '" +
                                 wait + '\'' + tables;
        edits_.push_back({*level.columns, *level.columns, call + "), "});
        edits_.push_back({first, tokens_.offset(), " "});
    }

    const std::string_view text_;
    Tokens tokens_;
    std::vector<Level> levels_{1};
    bool is_combined_ = false;  ///< The next SELECT follows UNION, INTERSECT or EXCEPT.
    std::vector<Edit> edits_;
};

}  // namespace

contract::Result<std::string> mark_lock_clauses(std::string_view text) {
    const auto is_same = [](char one, char small) { return lower_ascii(one) == small; };
    if (std::ranges::search(text, std::string_view("for"), is_same).empty())
        return std::string(text);
    return LockMarker(text).mark();
}

}  // namespace dlog::parser
