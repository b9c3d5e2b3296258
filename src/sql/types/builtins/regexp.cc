#include "builtins/regexp.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/sqlstate.h"
#include "builtins/result.h"
#include "builtins/texts.h"
#include "builtins/word_boundaries.h"

namespace dlog::builtins {
namespace {

constexpr std::size_t kRegexpBytesMax = std::size_t{1} << 20;
constexpr const char* kWordEdges = "word boundaries in a text with letters outside ASCII";

struct Flags {
    bool is_global = false;
    bool ignores_case = false;
    bool stops_at_newline = false;  ///< affects . and [^...]
    bool has_lines = false;         ///< affects ^ and $
    bool is_expanded = false;
    bool is_literal = false;
    bool is_unicode = false;  ///< see `Regexp::make`

    /// Returns false if there is no such flag.
    bool set(char flag) {
        if (flag == 'g') is_global = true;
        if (flag == 'c' || flag == 'i') ignores_case = flag == 'i';
        if (flag == 't' || flag == 'x') is_expanded = flag == 'x';
        if (flag == 'q') is_literal = true;
        if (std::string_view("mnpsw").contains(flag)) {
            stops_at_newline = flag != 's' && flag != 'w';
            has_lines = flag != 's' && flag != 'p';
        }
        return std::string_view("cegimnpqstwx").contains(flag);
    }
};

std::unexpected<contract::Error> invalid(const std::string& reason) {
    return fail(sqlstate::kInvalidRegularExpression, "invalid regular expression: " + reason);
}

std::unexpected<contract::Error> unsupported(const std::string& what) {
    return fail(
        sqlstate::kFeatureNotSupported, "regular expressions do not support " + what,
        "They are executed by RE2, which guarantees time linear in the length of the input.");
}

/// RE2's own classes have only ASCII characters. Returns the members of a class for use within
/// brackets, or an empty view if RE2's will do.
std::string_view unicode_members(std::string_view name) {
    constexpr std::pair<std::string_view, std::string_view> kClasses[] = {
        {"[:alpha:]", R"(\pL)"},
        {"[:alnum:]", R"(\pL\p{Nd})"},
        {"[:upper:]", R"(\p{Lu})"},
        {"[:lower:]", R"(\p{Ll})"},
        {"[:word:]", R"(\pL\p{Nd}_)"},
        {"[:punct:]", R"(\pP\pS)"},
        {"[:graph:]", R"(\pL\pM\pN\pP\pS)"},
        {"[:print:]", R"(\pL\pM\pN\pP\pS\p{Zs})"},
        {"w", R"(\pL\p{Nd}_)"},
        {"W", R"(\pM\p{Nl}\p{No}\pS\pZ\pC\p{Pd}\p{Ps}\p{Pe}\p{Pi}\p{Pf}\p{Po})"}};
    const auto* const found =
        std::ranges::find(kClasses, name, [](auto& one) { return one.first; });
    return found == std::end(kClasses) ? std::string_view() : found->second;
}

/// Translates a pattern to RE2 syntax.
class Translator {
  public:
    Translator(std::string_view pattern, Flags flags) : rest_(pattern), flags_(flags) {}

    Result<pattern::Search> translate() {
        DLOG_TRY(read_options());
        result_ = std::string("(?") + (flags_.ignores_case ? "i" : "") +
                  (flags_.has_lines ? "m" : "") + (flags_.stops_at_newline ? "-s)" : "s)");
        const bool may_have_edges = rest_.contains("\\m") || rest_.contains("\\M") ||
                                    rest_.contains("[[:<:]]") || rest_.contains("[[:>:]]");
        std::vector<std::string> tokens;
        while (!rest_.empty()) {
            const std::size_t start = result_.size();
            if (flags_.is_literal) {
                write_literal(take_character(rest_).code);
            } else if (const bool is_start = take("[[:<:]]") || take("\\m");
                       is_start || take("[[:>:]]") || take("\\M")) {
                if (flags_.is_unicode) return unsupported(kWordEdges);
                result_ += "\\b";
                tokens.emplace_back(is_start ? "\\m" : "\\M");
            } else {
                DLOG_TRY(read_atom());
                if (may_have_edges && result_.size() > start)
                    tokens.push_back(result_.substr(start));
            }
        }
        auto search = pattern::Search::make(with_greediness(), !is_lazy_);
        if (!search) return invalid(search.error().substr(0, search.error().find(':')));
        if (!are_word_edges_unambiguous(tokens))
            return unsupported(R"(\m or \M without an adjacent ASCII word character, such as \w)");
        return *std::move(search);
    }

  private:
    bool take(std::string_view start) {
        if (!rest_.starts_with(start)) return false;
        rest_.remove_prefix(start.size());
        return true;
    }
    void skip_past(char end) {
        rest_.remove_prefix(std::min(rest_.find(end), rest_.size() - 1) + 1);
    }
    void write_literal(char32_t code) { result_ += "\\x{" + hex(code, 6) + '}'; }

    Done read_options() {
        if (flags_.is_literal) return {};
        flags_.is_literal = take("***=");
        take("***:");
        if (flags_.is_literal || rest_.size() < 3 || !is_letter(rest_[2]) || !take("(?")) return {};
        for (; !take(")"); rest_.remove_prefix(1))
            if (rest_.empty() || rest_[0] == 'g' || !flags_.set(rest_[0]))
                return invalid("invalid embedded option");
        return {};
    }

    Done read_atom() {
        const char c = rest_[0];
        if (flags_.is_expanded && (is_space(c) || c == '#')) {
            skip_past(c == '#' ? '\n' : c);
        } else if (rest_.starts_with("(?#")) {
            skip_past(')');
        } else if (take("(?=") || take("(?!") || take("(?<=") || take("(?<!")) {
            return unsupported("lookahead and lookbehind");
        } else if (take("[")) {
            return read_brackets();
        } else if (take("\\")) {
            return read_escape(false);
        } else {
            rest_.remove_prefix(1);
            note_structure(c);
            result_ += c;
            is_lazy_ = is_lazy_ || (std::string_view("*+?}").contains(c) && rest_.starts_with('?'));
        }
        return {};
    }

    /// Records groups and quantifiers. `c` is about to be appended to the result.
    void note_structure(char c) {
        const std::size_t at = result_.size();
        const bool is_suffix = result_.ends_with('(') || (!ends_.empty() && ends_.back() == at);
        const bool ends_bound = c == '}' && is_in_bound_;
        is_in_bound_ = c == '{' ? !rest_.empty() && is_digit(rest_[0]) : is_in_bound_ && c != '}';
        if (c == '*' || c == '+' || (c == '?' && !is_suffix) || ends_bound) ends_.push_back(at + 1);
        if (c == '(') open_groups_.push_back(at);
        if (c != ')' || open_groups_.empty()) return;
        const std::size_t begin = open_groups_.back();
        open_groups_.pop_back();
        if (!rest_.starts_with("{1,1}")) return;
        while (!forced_.empty() && forced_.back().begin > begin) forced_.pop_back();
        forced_.push_back({.begin = begin, .end = at, .is_lazy = rest_.starts_with("{1,1}?")});
    }

    /// `{1,1}` makes a whole group greedy, and `{1,1}?` makes it lazy (§9.7.3.5). RE2 has
    /// greediness only for each quantifier.
    [[nodiscard]] std::string with_greediness() const {
        std::string pattern;
        std::size_t copied = 0;
        auto group = forced_.begin();
        for (const std::size_t end : ends_) {
            while (group != forced_.end() && group->end < end) ++group;
            if (group == forced_.end() || group->begin >= end) continue;
            pattern.append(result_, copied, end - copied).append(group->is_lazy ? "?" : "");
            copied = end + (result_[end] == '?' ? 1 : 0);
        }
        return pattern.append(result_, copied);
    }

    Done read_brackets() {
        result_ += '[';
        const bool is_negated = take("^");
        if (is_negated) result_ += '^';
        for (bool is_first = true; is_first || !take("]"); is_first = false) {
            if (rest_.empty()) return invalid("brackets [] not balanced");
            if (take("\\")) {
                DLOG_TRY(read_escape(true));
            } else if (rest_.starts_with("[:")) {
                const std::string_view name = rest_.substr(0, rest_.find(']') + 1);
                if (!name.ends_with(":]")) return invalid("invalid character class");
                const std::string_view members = flags_.is_unicode ? unicode_members(name) : "";
                result_ += members.empty() ? name : members;
                rest_.remove_prefix(name.size());
            } else if (rest_.starts_with("[.") || rest_.starts_with("[=")) {
                return unsupported("collating elements");
            } else if (rest_[0] == '-' && !is_first && !rest_.starts_with("-]")) {
                result_ += take_character(rest_).bytes;
            } else {
                write_literal(take_character(rest_).code);
            }
        }
        result_ += is_negated && flags_.stops_at_newline ? "\\n]" : "]";
        return {};
    }

    Done read_code(std::size_t least, std::size_t most, int base) {
        char32_t code = 0;
        std::size_t count = 0;
        for (; count < most && count < rest_.size(); ++count) {
            const int digit = hex_value(rest_[count]);
            if (digit < 0 || digit >= base) break;
            code = code * static_cast<char32_t>(base) + static_cast<char32_t>(digit);
        }
        if (count < least || !is_character(code)) return invalid("invalid escape \\ sequence");
        rest_.remove_prefix(count);
        write_literal(code);
        return {};
    }

    /// Tables 9.20 to 9.23
    Done read_escape(bool is_in_brackets) {
        if (rest_.empty()) return invalid("invalid escape \\ sequence");
        const Character character = take_character(rest_);
        const char c = character.bytes[0];
        constexpr std::string_view kLetters = "abBefnrtv";
        constexpr std::string_view kMeant = "\a\b\\\033\f\n\r\t\v";
        constexpr std::string_view kConstraints = "AZyY";
        constexpr std::string_view kOfRe2 = "AzbB";
        if (c == 'x') return read_code(1, 8, 16);
        if (c == 'u' || c == 'U') return read_code(c == 'u' ? 4 : 8, c == 'u' ? 4 : 8, 16);
        if (c == '0') return read_code(0, 2, 8);
        if (is_digit(c)) return unsupported("back references");
        if (flags_.is_unicode && (c == 'y' || c == 'Y')) return unsupported(kWordEdges);
        if (flags_.is_unicode && (c == 'w' || c == 'W'))
            result_.append(is_in_brackets ? "" : "[")
                .append(unicode_members({&c, 1}))
                .append(is_in_brackets ? "" : "]");
        else if (kLetters.contains(c))
            write_literal(static_cast<char32_t>(kMeant[kLetters.find(c)]));
        else if (std::string_view("dDsSwW").contains(c))
            result_.append({'\\', c});
        else if (!is_in_brackets && kConstraints.contains(c))
            result_.append({'\\', kOfRe2[kConstraints.find(c)]});
        else if (is_letter(c))
            return invalid("invalid escape \\ sequence");
        else
            write_literal(character.code);
        return {};
    }

    std::string_view rest_;
    Flags flags_;
    std::string result_;
    bool is_lazy_ = false;
    bool is_in_bound_ = false;
    /// The rest are positions in `result_`, in ascending order.
    struct ForcedGroup {
        std::size_t begin = 0;
        std::size_t end = 0;
        bool is_lazy = false;
    };
    std::vector<ForcedGroup> forced_;
    std::vector<std::size_t> open_groups_;
    std::vector<std::size_t> ends_;  ///< of quantifiers, before any `?` that makes them lazy
};

/// `\1` to `\9` are groups, and `\&` is the whole match.
Done append_replacement(std::string& to, std::string_view replacement, const Regexp::Match& match,
                        FitsMemory has_room) {
    for (std::size_t at = 0; (at = replacement.find('\\')) != std::string_view::npos;) {
        to += replacement.substr(0, at);
        const char next = at + 1 < replacement.size() ? replacement[at + 1] : '\0';
        if (next == '&' || (next >= '1' && next <= '9')) {
            const auto group = static_cast<std::size_t>(next == '&' ? 0 : next - '0');
            if (group < match.size()) to += match[group];
            if (!has_room(to.size())) return too_long();
            replacement.remove_prefix(at + 2);
        } else {
            to += '\\';
            replacement.remove_prefix(next == '\\' ? at + 2 : at + 1);
        }
    }
    to += replacement;
    if (!has_room(to.size())) return too_long();
    return {};
}

std::size_t offset_in(std::string_view text, std::string_view part) {
    return text.empty() ? 0 : static_cast<std::size_t>(part.data() - text.data());
}

}  // namespace

bool has_letter_outside_ascii(std::string_view text) {
    if (std::ranges::all_of(text, [](char c) { return (c & 0x80) == 0; })) return false;
    static const auto letter = pattern::Search::make(R"([^\x00-\x7f\PL])", false);
    return letter->find(text, 0, {});
}

Result<Regexp> Regexp::make(std::string_view pattern, std::string_view flags, bool is_unicode) {
    if (pattern.size() > kRegexpBytesMax) return invalid("regular expression is too complex");
    Flags given{.is_unicode = is_unicode};
    while (!flags.empty()) {
        const std::string_view flag = take_character(flags).bytes;
        if (!given.set(flag[0]))
            return fail(sqlstate::kInvalidParameterValue,
                        "invalid regular expression option: " + cited(flag));
    }
    DLOG_TRY_ASSIGN(pattern::Search search, Translator(pattern, given).translate());
    return Regexp(std::move(search), given.is_global);
}

std::optional<Regexp::Match> Regexp::next(std::string_view text, std::size_t& from) const {
    Match match(search_.group_count() + 1);
    if (!search_.find(text, from, match)) return std::nullopt;
    from = offset_in(text, match[0]) + match[0].size();
    if (match[0].empty())
        from += std::max<std::size_t>(character_position(text.substr(from), 1), 1);
    return match;
}

Result<std::string> Regexp::replace(std::string_view text, std::string_view replacement,
                                    std::size_t from, std::int64_t number,
                                    FitsMemory has_room) const {
    std::string result;
    std::size_t copied = 0;
    for (std::int64_t count = 1; number == 0 || count <= number; ++count) {
        const auto match = next(text, from);
        if (!match) break;
        if (count < number) continue;
        const std::size_t start = offset_in(text, match->front());
        result += text.substr(copied, start - copied);
        DLOG_TRY(append_replacement(result, replacement, *match, has_room));
        copied = start + match->front().size();
    }
    return result.append(text.substr(copied));
}

Result<std::vector<std::string_view>> Regexp::split(std::string_view text,
                                                    FitsMemory has_room) const {
    std::vector<std::string_view> parts;
    std::size_t taken = 0;
    for (std::size_t from = 0; const auto match = next(text, from);) {
        const std::size_t start = offset_in(text, match->front());
        const std::size_t end = start + match->front().size();
        // An empty match at either end of the input, or right after another match, is ignored.
        if (start == text.size() || end == taken) continue;
        if (!has_room(parts.size() * kElementBytes)) return too_long();
        parts.push_back(text.substr(taken, start - taken));
        taken = end;
    }
    parts.push_back(text.substr(taken));
    return parts;
}

Result<std::string> similar_to_regexp(std::string_view pattern, std::string_view escape) {
    if (count_characters(escape) > 1)
        return fail(sqlstate::kInvalidEscapeSequence, "invalid escape string",
                    "Escape string must be empty or one character.");
    std::string regexp = "^(?:";
    int quotes = 0;
    bool is_in_brackets = false;
    while (!pattern.empty()) {
        const std::string_view character = take_character(pattern).bytes;
        const char c = character[0];
        if (character == escape) {
            if (pattern.empty()) break;
            const std::string_view escaped = take_character(pattern).bytes;
            if (escaped != "\"" || is_in_brackets)
                regexp.append("\\").append(escaped);
            else if (++quotes <= 2)
                regexp += quotes == 1 ? "){1,1}?(" : "){1,1}(?:";
            else
                return fail(sqlstate::kInvalidUseOfEscapeCharacter,
                            "SQL regular expression may not contain more than two "
                            "escape-double-quote separators");
        } else if (is_in_brackets || c == '[') {
            regexp += c == '\\' ? "\\\\" : character;
            is_in_brackets = c != ']';
        } else if (c == '%') {
            // The part before the group matches as little as possible.
            regexp += quotes == 0 ? ".*?" : ".*";
        } else {
            if (std::string_view("\\.^$").contains(c)) regexp += '\\';
            regexp += c == '_' ? "." : c == '(' ? "(?:" : character;
        }
    }
    return regexp + ")$";
}

}  // namespace dlog::builtins
