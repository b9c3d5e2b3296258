#include "statements/parser/lock_clauses.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/result.h"
#include "statements/parser/tokens.h"

namespace dlog::parser {
namespace {

class LockClauseFinder {
  public:
    explicit LockClauseFinder(std::string_view text) : tokens_(text) {}

    contract::Result<std::vector<LockClause>> find() && {
        while (!tokens_.is_at_end()) read_token();
        if (const auto& error = tokens_.error()) return std::unexpected(*error);
        return std::move(clauses_);
    }

  private:
    /// The parser state for one level of parentheses.
    struct Level {
        /// The byte at which the level's last SELECT begins.
        std::optional<std::size_t> select = {};
        /// The name of a clause that forbids locking, or null if there is none.
        const char* obstacle = nullptr;
        bool is_array = false;  ///< The parentheses are those of ARRAY(query).
    };

    void read_token() {
        Level& level = levels_.back();
        if (const std::size_t at = tokens_.offset(); tokens_.take({"select"})) {
            level.select = at;
            if (!is_combined_) level.obstacle = nullptr;
            if (tokens_.peek().is("distinct") && !is_combined_) level.obstacle = "DISTINCT clause";
            is_combined_ = false;
            return;
        }
        if (tokens_.peek().is("for") && level.select) return read_clause(level);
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
            if (Level& outer = levels_.back(); !outer.select)
                outer = {inner.select, inner.obstacle, outer.is_array};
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
        // DuckDB's parser wraps such a query in others.
        if (level.is_array)
            tokens_.reject(
                std::string(strength) + " is not supported directly in ARRAY(query)",
                "Write IN (query) instead of = ANY (ARRAY(query)), or lock in a WITH query.");
        std::vector<std::string> arguments = {strength, ""};
        for (bool has_more = tokens_.peek().is("of"); has_more;
             has_more = tokens_.peek().is_sign(',')) {
            tokens_.skip();
            arguments.push_back(tokens_.peek().value());
            tokens_.skip();
            if (tokens_.peek().is_sign('.'))
                tokens_.fail(sqlstate::kSyntaxError,
                             std::string(strength) + " must specify unqualified relation names");
        }
        arguments[1] = tokens_.take({"nowait"}) ? kNoWait
                       : tokens_.take({"skip"}) ? kSkipLocked
                                                : "";
        if (arguments[1] == kSkipLocked) tokens_.expect_words({"locked"});
        clauses_.push_back({*level.select, first, tokens_.offset(), std::move(arguments)});
    }

    Tokens tokens_;
    std::vector<Level> levels_{1};
    bool is_combined_ = false;  ///< The next SELECT follows UNION, INTERSECT or EXCEPT.
    std::vector<LockClause> clauses_;
};

}  // namespace

contract::Result<std::vector<LockClause>> find_lock_clauses(std::string_view text) {
    const auto is_same = [](char one, char small) { return lower_ascii(one) == small; };
    if (std::ranges::search(text, std::string_view("for"), is_same).empty()) return {};
    return LockClauseFinder(text).find();
}

contract::Result<std::optional<std::string>> with_lock_clauses_blanked(std::string_view text) {
    DLOG_TRY_ASSIGN(const std::vector<LockClause> clauses, find_lock_clauses(text));
    if (clauses.empty()) return std::nullopt;
    std::string blanked(text);
    for (const LockClause& clause : clauses)
        blanked.replace(clause.begin, clause.end - clause.begin, clause.end - clause.begin, ' ');
    return blanked;
}

}  // namespace dlog::parser
