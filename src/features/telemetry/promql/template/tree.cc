// The grammar is that of pkg.go.dev/text/template.
#include "telemetry/promql/template/tree.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "telemetry/promql/text.h"

namespace dlog::gotemplate {

namespace {

constexpr std::size_t kTemplateDepthMax = 32;
constexpr std::string_view kWhitespace = " \t\r\n";
constexpr std::string_view kDataFields[] = {"Labels", "Value", "ExternalLabels", "ExternalURL"};

std::unexpected<std::string> syntax_error(std::string reason) {
    return unexpected(std::move(reason));
}

class Parser {
  public:
    Parser(std::string_view text, Dialect dialect)
        : rest_(text), is_loki_(dialect == Dialect::kLoki) {
        for (const std::string_view name : kGivenVariables) declare(name);
    }

    Result<TemplateTree> whole() {
        TemplateTree tree;
        DLOG_TRY_ASSIGN(const std::string_view ending, block(tree.actions, 0));
        if (!ending.empty())
            return syntax_error(std::string(ending) + " without if, with or range");
        tree.slot_count = slot_count_;
        tree.label_names = std::move(label_names_);
        return tree;
    }

  private:
    struct Variable {
        std::string_view name;
        std::size_t slot = 0;
    };

    std::size_t declare(std::string_view name) {
        variables_.push_back({name, slot_count_});
        return slot_count_++;
    }

    [[nodiscard]] Result<std::size_t> slot_of(std::string_view name) const {
        const auto found =
            std::ranges::find(variables_.rbegin(), variables_.rend(), name, &Variable::name);
        if (found != variables_.rend()) return found->slot;
        return syntax_error("undefined variable " + std::string(name));
    }

    void skip_whitespace() {
        rest_.remove_prefix(std::min(rest_.find_first_not_of(kWhitespace), rest_.size()));
    }

    bool take(std::string_view sign) {
        skip_whitespace();
        if (!rest_.starts_with(sign)) return false;
        rest_.remove_prefix(sign.size());
        return true;
    }

    /// Returns the identifier at the current position, including a leading $. May be empty.
    [[nodiscard]] std::string_view next_name() const {
        std::size_t size = rest_.starts_with('$') ? 1 : 0;
        while (size < rest_.size() && is_name_character(rest_[size])) ++size;
        return rest_.substr(0, size);
    }

    std::string_view take_name() {
        const std::string_view name = next_name();
        rest_.remove_prefix(name.size());
        return name;
    }

    bool is_at_word(std::string_view word) {
        skip_whitespace();
        return next_name() == word;
    }

    bool take_word(std::string_view word) { return is_at_word(word) && take(word); }

    [[nodiscard]] std::unexpected<std::string> expected_here(std::string_view what) const {
        if (rest_.empty()) return syntax_error(std::string(what) + " is missing at the end");
        return syntax_error(std::string(what) + " is expected before \"" +
                            std::string(rest_.substr(0, 20)) + '"');
    }

    Result<void> close_action() {
        if (take("-}}")) {
            skip_whitespace();
        } else if (!take("}}")) {
            return expected_here("}}");
        }
        return {};
    }

    /// Consumes the literal text before the next action and its `{{`. Returns false at end of
    /// input.
    bool open_action(std::vector<Action>& actions) {
        const std::size_t open = rest_.find("{{");
        std::string_view text = rest_.substr(0, open);
        const bool has_action = open != std::string_view::npos;
        rest_.remove_prefix(has_action ? open + 2 : rest_.size());
        if (rest_.size() > 1 && rest_[0] == '-' && kWhitespace.contains(rest_[1])) {
            rest_.remove_prefix(1);
            text = text.substr(0, text.find_last_not_of(kWhitespace) + 1);
        }
        if (!text.empty()) actions.push_back({.term = {.constant = std::string(text)}});
        return has_action;
    }

    /// Returns the keyword that ends the block ("else" or "end"), or an empty string at end of
    /// input.
    Result<std::string_view> block(std::vector<Action>& actions, std::size_t depth) {
        while (open_action(actions)) {
            if (take("/*")) {
                const std::size_t end = rest_.find("*/");
                if (end == std::string_view::npos) return syntax_error("unterminated comment");
                rest_.remove_prefix(end + 2);
                DLOG_TRY(close_action());
                continue;
            }
            for (const std::string_view ending : {"else", "end"}) {
                if (take_word(ending)) return ending;
            }
            DLOG_TRY_ASSIGN(Action next, action(depth));
            actions.push_back(std::move(next));
        }
        return std::string_view();
    }

    Result<Action> action(std::size_t depth) {
        if (take_word("if")) return control(Action::Kind::kIf, depth + 1);
        if (!is_loki_ && take_word("with")) return control(Action::Kind::kWith, depth + 1);
        if (!is_loki_ && take_word("range")) return control(Action::Kind::kRange, depth + 1);
        Action made;
        DLOG_TRY(head(made, depth));
        if (!made.slots.empty()) made.kind = Action::Kind::kAssign;
        return made;
    }

    Result<Action> control(Action::Kind kind, std::size_t depth) {
        Action made{.kind = kind};
        const std::size_t outside = variables_.size();
        DLOG_TRY(head(made, depth));
        const std::size_t in_head = variables_.size();
        DLOG_TRY_ASSIGN(std::string_view ending, block(made.body, depth));
        variables_.resize(in_head);
        if (ending == "else" && !is_at_word("if") && !is_at_word("with")) {
            DLOG_TRY(close_action());
            DLOG_TRY_ASSIGN(ending, block(made.otherwise, depth));
            if (ending == "else") return syntax_error("duplicate else");
        }
        if (ending.empty()) return syntax_error("{{ end }} is missing");
        if (ending == "end") {
            DLOG_TRY(close_action());
        } else {
            // `else if` shares its `end` with the first `if`.
            DLOG_TRY_ASSIGN(Action chained, action(depth));
            made.otherwise.push_back(std::move(chained));
        }
        variables_.resize(outside);
        return made;
    }

    /// Parses `$a, $b := pipeline }}`. The variables are optional.
    Result<void> head(Action& made, std::size_t depth) {
        skip_whitespace();
        if (is_loki_) return loki_head(made.term, depth);
        const std::string_view beginning = rest_;
        std::vector<std::string_view> names;
        while (rest_.starts_with('$')) {
            names.push_back(take_name());
            if (!take(",")) break;
            skip_whitespace();
        }
        const bool declares = !names.empty() && take(":=");
        if (!declares && (names.empty() || !take("="))) {
            names.clear();
            rest_ = beginning;
        }
        if (names.size() > (made.kind == Action::Kind::kRange ? 2 : 1)) {
            return syntax_error("too many variables in one assignment");
        }
        DLOG_TRY_ASSIGN(made.term, pipeline(depth));
        for (const std::string_view name : names) {
            DLOG_TRY_ASSIGN(const std::size_t slot, declares ? declare(name) : slot_of(name));
            made.slots.push_back(slot);
        }
        return close_action();
    }

    /// Reads `.label }}`, `__line__ }}` or `"string" }}`.
    Result<void> loki_head(Term& term, std::size_t depth) {
        constexpr char kLimits[] =
            "an action must be .label, __line__, a string, or `if` with one of these";
        if (depth > kTemplateDepthMax) return syntax_error("nesting is too deep");
        if (rest_.starts_with('"') || rest_.starts_with('`')) {
            DLOG_TRY_ASSIGN(term, quoted_text());
        } else if (take_word("__line__")) {
            term.kind = Term::Kind::kLine;
        } else if (take(".") && !rest_.empty() && is_name_character(rest_[0])) {
            term = {.kind = Term::Kind::kDot, .fields = {label_names_.emplace_back(take_name())}};
        } else {
            return syntax_error(kLimits);
        }
        if (close_action()) return {};
        return rest_.contains("}}") ? syntax_error(kLimits) : expected_here("}}");
    }

    Result<Term> pipeline(std::size_t depth) {
        DLOG_TRY_ASSIGN(Term term, command(depth));
        DLOG_TRY(check_arguments(term));
        while (take("|")) {
            skip_whitespace();
            if (rest_.starts_with('(')) return expected_here("a function");
            DLOG_TRY_ASSIGN(Term next, command(++depth));
            if (next.kind != Term::Kind::kCall)
                return syntax_error("a function is expected after |");
            next.arguments.push_back(std::move(term));
            term = std::move(next);
            DLOG_TRY(check_arguments(term));
        }
        return term;
    }

    static Result<void> check_arguments(const Term& term) {
        if (term.kind != Term::Kind::kCall) return {};
        const Function& function = *term.function;
        const std::size_t count = term.arguments.size();
        if (count >= function.arguments_min && count <= function.arguments_max) return {};
        return syntax_error(std::string(function.name) + " has too " +
                            (count < function.arguments_min ? "few" : "many") + " arguments");
    }

    Result<Term> command(std::size_t depth) {
        if (depth > kTemplateDepthMax) return syntax_error("nesting is too deep");
        skip_whitespace();
        Term call{.kind = Term::Kind::kCall, .function = find_function(next_name())};
        if (call.function == nullptr) return operand(depth);
        take_name();
        for (skip_whitespace(); !is_at_command_end(); skip_whitespace()) {
            DLOG_TRY_ASSIGN(Term argument, operand(depth));
            call.arguments.push_back(std::move(argument));
        }
        return call;
    }

    [[nodiscard]] bool is_at_command_end() const {
        return rest_.empty() || rest_.starts_with("-}}") ||
               std::string_view("|)}").contains(rest_[0]);
    }

    Result<Term> operand(std::size_t depth) {
        if (is_at_command_end()) return expected_here("a value");
        const char first = rest_[0];
        if (first == '"' || first == '`') return quoted_text();
        const bool is_fraction = first == '.' && rest_.size() > 1 && is_digit(rest_[1]);
        if (is_digit(first) || first == '-' || is_fraction) return number();
        Term term{.kind = Term::Kind::kDot};
        if (first == '$') {
            term.kind = Term::Kind::kVariable;
            DLOG_TRY_ASSIGN(term.slot, slot_of(take_name()));
        } else if (take("(")) {
            DLOG_TRY_ASSIGN(term, pipeline(depth + 1));
            if (!take(")")) return expected_here(")");
        } else if (first != '.') {
            return word();
        } else if (rest_.size() == 1 || !is_name_character(rest_[1])) {
            rest_.remove_prefix(1);
            return term;
        }
        while (rest_.size() > 1 && rest_[0] == '.' && is_name_character(rest_[1])) {
            rest_.remove_prefix(1);
            term.fields.emplace_back(take_name());
        }
        // Outside `with` and `range`, the dot is the alert's data, so its fields can be checked.
        const bool is_of_data = first == '.' && depth == 0;
        if (is_of_data && std::ranges::count(kDataFields, term.fields.at(0)) == 0) {
            return syntax_error("unknown field ." + term.fields[0] +
                                "; use $labels.NAME for a label");
        }
        return term;
    }

    Result<Term> word() {
        const std::string_view name = take_name();
        if (name.empty()) return expected_here("a value");
        if (name == "true" || name == "false") return Term{.constant = name == "true"};
        if (find_function(name) != nullptr) {
            return syntax_error("a call to " + std::string(name) + " needs parentheses here");
        }
        return syntax_error(std::string(name) + " is not supported; use if, with, range, " +
                            function_names());
    }

    Result<Term> number() {
        const char* const begin = rest_.data();
        const char* const end = begin + rest_.size();
        double fraction = 0;
        std::int64_t whole = 0;
        const auto as_fraction = std::from_chars(begin, end, fraction);
        const auto as_whole = std::from_chars(begin, end, whole);
        if (as_fraction.ec != std::errc()) return expected_here("a number");
        rest_.remove_prefix(static_cast<std::size_t>(as_fraction.ptr - begin));
        const bool is_whole = as_whole.ec == std::errc() && as_whole.ptr == as_fraction.ptr;
        return Term{.constant = is_whole ? Value(whole) : Value(fraction)};
    }

    Result<Term> quoted_text() {
        const char quote = rest_[0];
        std::string text;
        for (rest_.remove_prefix(1); !rest_.empty();) {
            const char c = rest_[0];
            rest_.remove_prefix(1);
            if (c == quote) return Term{.constant = std::move(text)};
            if (c != '\\' || quote == '`') {
                text += c;
            } else {
                DLOG_TRY(promql::take_escape(rest_, "\"", text));
            }
        }
        return syntax_error("unterminated string");
    }

    std::string_view rest_;
    const bool is_loki_;
    std::vector<std::string> label_names_;
    /// The variables in scope, innermost last.
    std::vector<Variable> variables_;
    std::size_t slot_count_ = 0;
};

}  // namespace

Result<TemplateTree> parse_template(std::string_view text, Dialect dialect) {
    if (dialect == Dialect::kPrometheus && text.size() > kTextBytesMax)
        return syntax_error("the template exceeds 16 KiB");
    return Parser(text, dialect).whole();
}

}  // namespace dlog::gotemplate
