#include "builtins/word_boundaries.h"

#include <optional>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "strings/pattern/search.h"

namespace dlog::builtins {
namespace {

/// Facts about a position in the pattern, merged over all paths that reach it.
struct EdgeState {
    bool needs_word = false;    ///< a `\m` still waits for its word character
    bool follows_word = false;  ///< the last character is certainly a word character

    [[nodiscard]] EdgeState or_else(EdgeState other) const {
        return {needs_word || other.needs_word, follows_word && other.follows_word};
    }
    bool operator==(const EdgeState&) const = default;
};

struct OpenGroup {
    EdgeState start;
    std::size_t edge_count = 0;         ///< before the group
    std::optional<EdgeState> end = {};  ///< of its earlier alternatives
};

bool matches_only_words(const std::string& atom) {
    const auto is_word = [](char c) { return is_letter(c) || is_digit(c) || c == '_'; };
    if (atom.size() == 1) return is_word(atom[0]);
    // Literals are written as \x{0000e4}.
    for (auto at = atom.find("\\x{"); at != atom.npos; at = atom.find("\\x{", at + 1))
        if (atom.compare(at + 3, 6, "000080") >= 0) return false;
    std::string others = "\u00e4";
    for (char c = 0; c < 127; ++c)
        if (!is_word(c)) others += c;
    const auto search = pattern::Search::make(atom, false);
    return search && !search->find(others + '\x7f', 0, {});
}

/// Skips the rest of `{2,3}`, and returns whether it allows zero repetitions. A brace that does not
/// start a bound is a literal.
std::optional<bool> skip_bound(std::span<const std::string> tokens, std::size_t& at) {
    if (tokens[at] != "{" || at + 1 == tokens.size() || !is_digit(tokens[at + 1][0])) return {};
    std::size_t end = at + 1;
    while (end < tokens.size() && (is_digit(tokens[end][0]) || tokens[end] == ",")) ++end;
    if (end == tokens.size() || tokens[end] != "}") return {};
    return tokens[std::exchange(at, end) + 1] == "0";
}

}  // namespace

bool are_word_edges_unambiguous(std::span<const std::string> tokens) {
    std::vector<OpenGroup> groups(1);
    EdgeState state;
    OpenGroup atom;  // the start of the atom or group that a quantifier repeats
    std::size_t edge_count = 0;
    for (std::size_t at = 0; at < tokens.size(); ++at) {
        const std::string& token = tokens[at];
        const auto is_next = [&](const char* text) {
            return at + 1 < tokens.size() && tokens[at + 1] == text;
        };
        const std::optional<bool> bound = skip_bound(tokens, at);
        if (bound || token == "*" || token == "+" || token == "?") {
            // Word boundaries were checked only for the first repetition, so the check must also
            // hold for the state in which later repetitions start.
            const bool matters = token != "?" && edge_count > atom.edge_count;
            if (matters && atom.start.or_else(state) != atom.start) return false;
            if (bound.value_or(token != "+")) state = state.or_else(atom.start);
            if (is_next("?")) ++at;
        } else if (token == "(") {
            groups.push_back({state, edge_count});
            if (is_next("?")) at += 2;
        } else if (token == "|") {
            groups.back().end = state.or_else(groups.back().end.value_or(state));
            state = groups.back().start;
        } else if (token == ")" && groups.size() > 1) {
            atom = groups.back();
            groups.pop_back();
            state = state.or_else(atom.end.value_or(state));
        } else if (token == "\\m" || token == "\\M") {
            if (token == "\\M" && !state.follows_word) return false;
            atom = {state, edge_count++};
            state.needs_word = state.needs_word || token == "\\m";
        } else if (token != "^" && token != "$" && token != "\\A" && token != "\\z" &&
                   token != "\\b" && token != "\\B") {
            atom = {state, edge_count};
            const bool is_word = matches_only_words(token);
            if (state.needs_word && !is_word) return false;
            state = {.follows_word = is_word};
        }
    }
    return !state.or_else(groups[0].end.value_or(state)).needs_word;
}

}  // namespace dlog::builtins
