#include "telemetry/promql/parser.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "base/assert.h"
#include "base/decimal.h"
#include "base/result.h"
#include "base/utf8.h"
#include "telemetry/promql/lexer.h"
#include "telemetry/promql/text.h"
#include "telemetry/promql/types.h"

namespace dlog::promql {
namespace {

struct BinaryOperator {
    std::string_view text;
    Operator op;
    int precedence;
};

constexpr int kAddPrecedence = 4;
constexpr int kPowerPrecedence = 6;
constexpr BinaryOperator kOperators[] = {
    {"or", Operator::kOr, 1},
    {"and", Operator::kAnd, 2},
    {"unless", Operator::kUnless, 2},
    {"==", Operator::kEqual, 3},
    {"!=", Operator::kNotEqual, 3},
    {"<", Operator::kLess, 3},
    {"<=", Operator::kLessOrEqual, 3},
    {">", Operator::kGreater, 3},
    {">=", Operator::kGreaterOrEqual, 3},
    {"</", Operator::kKeepBelow, 3},
    {">/", Operator::kKeepAbove, 3},
    {"+", Operator::kAdd, 4},
    {"-", Operator::kSubtract, 4},
    {"*", Operator::kMultiply, 5},
    {"/", Operator::kDivide, 5},
    {"%", Operator::kModulo, 5},
    {"atan2", Operator::kAtan2, 5},
    {"^", Operator::kPower, 6},
};

/// Returns the minimum operator precedence in the right operand. Only ^ is right-associative.
int right_precedence(const BinaryOperator& found) {
    return found.precedence + (found.op == Operator::kPower ? 0 : 1);
}

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
    return std::ranges::find(words, word) != words.end();
}

bool has_parameter(std::string_view word) {
    return is_one_of(word,
                     {"topk", "bottomk", "quantile", "count_values", "limitk", "limit_ratio"});
}

bool is_aggregation(std::string_view word) {
    return has_parameter(word) ||
           is_one_of(word, {"sum", "avg", "count", "min", "max", "group", "stddev", "stdvar"});
}

/// All other keywords are valid metric names.
bool is_reserved(std::string_view word) {
    return is_one_of(word, {"on", "ignoring", "group_left", "group_right", "bool", "atan2"});
}

const BinaryOperator* find_operator(const Token& token) {
    if (token.kind != Token::Kind::kWord && token.kind != Token::Kind::kSymbol) return nullptr;
    const std::string_view text = token.kind == Token::Kind::kWord ? token.value : token.text;
    const BinaryOperator* found = std::ranges::find(kOperators, text, &BinaryOperator::text);
    return found == std::end(kOperators) ? nullptr : found;
}

/// Describes a token the way Prometheus' error messages do.
std::string describe(const Token& token) {
    const std::string text(token.text);
    if (token.kind == Token::Kind::kEnd) return "end of input";
    if (find_operator(token) != nullptr || is_one_of(text, {"@", "=~", "!~"}))
        return "<op:" + text + '>';
    if (token.kind == Token::Kind::kSymbol) return quote(text);
    if (token.kind == Token::Kind::kWord) {
        if (is_aggregation(token.value)) return "<aggr:" + text + '>';
        if (is_reserved(token.value) ||
            is_one_of(token.value, {"by", "without", "offset", "anchored", "smoothed"}))
            return '<' + text + '>';
        return (text.contains(':') ? "metric identifier " : "identifier ") + quote(text);
    }
    const std::string shown =
        quote(text.substr(0, character_position(text, 10))) + (text.size() > 10 ? "..." : "");
    if (token.kind == Token::Kind::kString) return "string " + shown;
    return (token.kind == Token::Kind::kNumber ? "number " : "duration ") + shown;
}

/// Parses a Go number literal: hexadecimal after 0x, octal after 0, and underscores between digits.
std::optional<double> number_of(std::string_view written) {
    std::string text(written);
    std::erase(text, '_');
    if (text.size() > 1 && text[0] == '0') {
        const bool is_hex = text[1] == 'x' || text[1] == 'X';
        const char* end = text.data() + text.size();
        std::int64_t whole = 0;
        const auto read = std::from_chars(&text[is_hex ? 2 : 1], end, whole, is_hex ? 16 : 8);
        if (read.ec == std::errc() && read.ptr == end) return static_cast<double>(whole);
    }
    return parse_value(text);
}

/// A recursive-descent parser. Each function fills the node passed to it, because nodes are too
/// large to copy on the stack, and returns false after recording an error.
class Parser {
  public:
    explicit Parser(std::string_view text) : tokens_(tokenize(text)) {}

    [[nodiscard]] const SyntaxError& error() const { return error_; }

    bool whole_expression(Expr& expr) {
        if (peek().kind == Token::Kind::kEnd) return fail(0, "no expression found in input");
        return is_short() && expression(expr, 0) && end();
    }

    bool whole_selector(Expr& expr) {
        if (peek().kind != Token::Kind::kWord && !is_at("{")) return unexpected();
        return is_short() && selector(expr) && end();
    }

  private:
    [[nodiscard]] const Token& peek(std::size_t ahead = 0) const {
        return tokens_[std::min(at_ + ahead, tokens_.size() - 1)];
    }

    const Token& take() {
        DLOG_ASSERT(at_ + 1 < tokens_.size(), at_);
        return tokens_[at_++];
    }

    /// Tests for a symbol or a case-insensitive keyword.
    [[nodiscard]] bool is_at(std::string_view text, std::size_t ahead = 0) const {
        const Token& token = peek(ahead);
        return (token.kind == Token::Kind::kSymbol && token.text == text) ||
               (token.kind == Token::Kind::kWord && token.value == text);
    }

    [[nodiscard]] bool is_at_number() const {
        return peek().kind == Token::Kind::kNumber || peek().kind == Token::Kind::kDuration;
    }

    bool accept(std::string_view text) {
        if (!is_at(text)) return false;
        take();
        return true;
    }

    bool fail(std::size_t position, std::string message) {
        error_ = {position, std::move(message)};
        return false;
    }

    bool unexpected(std::string_view place = "", std::string_view wanted = "") {
        if (peek().kind == Token::Kind::kError) return fail(peek().position, peek().value);
        std::string message = "unexpected " + describe(peek());
        if (!place.empty()) message.append(" in ").append(place);
        if (!wanted.empty()) message.append(", expected ").append(wanted);
        return fail(peek().position, std::move(message));
    }

    bool expect(std::string_view text) { return accept(text) || unexpected(); }

    bool end() { return peek().kind == Token::Kind::kEnd || unexpected(); }

    bool is_short() {
        if (tokens_.size() <= kTokensMax) return true;
        return fail(tokens_[kTokensMax].position,
                    "the expression has more than " + std::to_string(kTokensMax) + " tokens");
    }

    bool is_shallow(std::size_t depth) {
        if (depth <= kDepthMax) return true;
        return fail(peek().position, "the expression is nested more than " +
                                         std::to_string(kDepthMax) + " levels deep");
    }

    /// Must be called after all operands of the node are set.
    bool set_depth(Expr& expr) {
        for (const Expr& operand : expr.operands)
            expr.depth = std::max(expr.depth, operand.depth + 1);
        return is_shallow(expr.depth);
    }

    /// Replaces `expr` with a new node that has the old node as its first operand.
    [[gnu::noinline]] static void wrap(Expr& expr, Expr::Kind kind) {
        Expr outer{.kind = kind, .type = expr.type};
        outer.position = outer.outer_position = expr.outer_position;
        outer.operands.push_back(std::move(expr));
        expr = std::move(outer);
    }

    bool expression(Expr& expr, int least_precedence) {
        if (!is_shallow(++nesting_) || !unary(expr)) return false;
        while (true) {
            const BinaryOperator* found = find_operator(peek());
            if (found == nullptr || found->precedence < least_precedence) break;
            wrap(expr, Expr::Kind::kBinary);
            expr.op = found->op;
            expr.text = found->text;
            expr.operator_position = take().position;
            if (!operator_modifiers(expr) ||
                !expression(expr.operands.emplace_back(), right_precedence(*found)) ||
                !set_depth(expr))
                return false;
            const bool is_scalar =
                expr.operands[0].type == Type::kScalar && expr.operands[1].type == Type::kScalar;
            expr.type = is_scalar ? Type::kScalar : Type::kVector;
        }
        --nesting_;
        return true;
    }

    bool operator_modifiers(Expr& expr) {
        expr.returns_bool = accept("bool");
        if (is_at("on") || is_at("ignoring")) {
            expr.grouping.keeps = take().value == "on";
            if (!label_list(expr.grouping.labels)) return false;
            if (is_at("group_left") || is_at("group_right")) {
                expr.many = take().value == "group_left" ? ManySide::kLeft : ManySide::kRight;
                if (is_at("(") && !label_list(expr.included)) return false;
            }
        }
        if ((is_at("fill") || is_at("fill_left") || is_at("fill_right")) && is_at("(", 1))
            return fail(expr.position, "binop fill modifiers are experimental and not enabled");
        return true;
    }

    bool label_list(std::vector<std::string>& labels) {
        constexpr std::string_view kPlace = "grouping opts";
        if (!accept("(")) return unexpected(kPlace, "\"(\"");
        while (!accept(")")) {
            if (peek().kind != Token::Kind::kWord && peek().kind != Token::Kind::kString)
                return unexpected(kPlace, "label");
            const Token& token = take();
            labels.emplace_back(token.kind == Token::Kind::kWord ? token.text : token.value);
            if (!is_label_name(labels.back()))
                return fail(token.position,
                            "invalid label name for grouping: " + quote(token.value));
            if (!accept(",") && !is_at(")")) return unexpected(kPlace, "\",\" or \")\"");
        }
        std::ranges::sort(labels);
        return true;
    }

    bool unary(Expr& expr) {
        if (!is_at("-") && !is_at("+")) return primary(expr) && modifiers(expr);
        const Token& sign = take();
        if (!expression(expr, kPowerPrecedence)) return false;
        wrap(expr, sign.text == "-" ? Expr::Kind::kNegation : Expr::Kind::kPlus);
        expr.position = expr.outer_position = sign.position;
        return set_depth(expr);
    }

    bool primary(Expr& expr) {
        const Token& token = peek();
        if (accept("(")) {
            if (!expression(expr, 0)) return false;
            expr.outer_position = token.position;
            return expect(")");
        }
        expr.position = expr.outer_position = token.position;
        if (is_at_number()) return number(expr.number);
        if (token.kind == Token::Kind::kString) {
            expr.kind = Expr::Kind::kString;
            expr.type = Type::kString;
            expr.text = take().value;
            return true;
        }
        if (is_at("{")) return selector(expr) && is_selective(expr);
        if (token.kind != Token::Kind::kWord || is_reserved(token.value)) return unexpected();
        if (is_aggregation(token.value) && (is_at("(", 1) || is_at("by", 1) || is_at("without", 1)))
            return aggregation(expr);
        return is_at("(", 1) ? call(expr) : selector(expr);
    }

    /// A duration literal evaluates to its length in seconds.
    bool number(double& value) {
        const Token& token = take();
        if (token.kind == Token::Kind::kDuration) {
            const auto ms = parse_duration(token.text);
            if (!ms) return fail(token.position, ms.error());
            value = static_cast<double>(*ms) / 1000;
            return true;
        }
        const std::optional<double> read = number_of(token.text);
        if (!read) return fail(token.position, "error parsing number: " + quote(token.text));
        value = *read;
        return true;
    }

    bool arguments(Expr& expr) {
        if (!expect("(")) return false;
        if (accept(")")) return true;
        do {
            if (is_at(")") && !expr.operands.empty()) {
                return fail(tokens_[at_ - 1].position,
                            "trailing commas not allowed in function call args");
            }
            if (!expression(expr.operands.emplace_back(), 0)) return false;
        } while (accept(","));
        if (!accept(")")) return unexpected(expr.kind == Expr::Kind::kCall ? "" : "aggregation");
        return set_depth(expr);
    }

    bool reject_function(const Expr& expr) {
        if (is_experimental_function(expr.text))
            return fail(expr.position, "function " + quote(expr.text) + " is not enabled");
        return fail(expr.position, "unknown function with name " + quote(expr.text));
    }

    bool call(Expr& expr) {
        expr.kind = Expr::Kind::kCall;
        expr.text = take().text;
        const Signature* signature = find_signature(expr.text);
        if (signature == nullptr) return reject_function(expr);
        expr.type = signature->result;
        return arguments(expr);
    }

    bool aggregation(Expr& expr) {
        expr.kind = Expr::Kind::kAggregation;
        expr.type = Type::kVector;
        expr.text = take().value;
        if (is_experimental_function(expr.text)) return reject_function(expr);
        expr.grouping.keeps = true;
        const bool is_grouping_first = !is_at("(");
        if (is_grouping_first && !grouping(expr.grouping)) return false;
        if (!is_at("(")) return unexpected("aggregation");
        if (!arguments(expr)) return false;
        if (!is_grouping_first && (is_at("by") || is_at("without")) && !grouping(expr.grouping))
            return false;
        return has_its_arguments(expr);
    }

    bool grouping(Grouping& into) {
        into.keeps = take().value == "by";
        return label_list(into.labels);
    }

    bool has_its_arguments(const Expr& expr) {
        const std::size_t wanted = has_parameter(expr.text) ? 2 : 1;
        if (expr.operands.size() == wanted) return true;
        if (expr.operands.empty())
            return fail(expr.position, "no arguments for aggregate expression provided");
        return fail(expr.position,
                    "wrong number of arguments for aggregate expression provided, expected " +
                        std::to_string(wanted) + ", got " + std::to_string(expr.operands.size()));
    }

    // ---- Parsing of series selectors

    bool selector(Expr& expr) {
        expr.kind = Expr::Kind::kSelector;
        expr.type = Type::kVector;
        selector_patterns_ = 0;
        needs_a_label_ = false;
        const std::string name(peek().kind == Token::Kind::kWord ? take().text : "");
        if (accept("{")) {
            while (!accept("}")) {
                if (!matcher(expr.matchers.emplace_back())) return false;
                if (!accept(",") && !is_at("}"))
                    return unexpected("label matching", "\",\" or \"}\"");
            }
        }
        if (name.empty()) return true;
        for (const Matcher& other : expr.matchers) {
            if (other.name != kNameLabel) continue;
            return fail(expr.position, "metric name must not be set twice: " + quote(name) +
                                           " or " + quote(other.value));
        }
        expr.matchers.push_back({.name = std::string(kNameLabel), .value = name});
        return true;
    }

    bool is_selective(const Expr& expr) {
        return needs_a_label_ ||
               fail(expr.position, "vector selector must contain at least one non-empty matcher");
    }

    bool matcher(Matcher& into) {
        constexpr std::string_view kPlace = "label matching";
        constexpr std::string_view kKinds[] = {"=", "!=", "=~", "!~"};  // as in Matcher::Kind
        if (peek().kind != Token::Kind::kWord && peek().kind != Token::Kind::kString)
            return unexpected(kPlace, "identifier or \"}\"");
        const Token& name = take();
        const auto* kind = std::ranges::find_if(kKinds, [&](auto text) { return is_at(text); });
        if (kind != std::end(kKinds)) {
            take();
            if (peek().kind != Token::Kind::kString) return unexpected(kPlace, "string");
            into = {.name = name.kind == Token::Kind::kWord ? std::string(name.text) : name.value,
                    .kind = static_cast<Matcher::Kind>(kind - kKinds),
                    .value = take().value};
        } else if (name.kind == Token::Kind::kString) {
            into = {.name = std::string(kNameLabel), .value = name.value};
        } else {
            return unexpected(kPlace, "label matching operator");
        }
        return compiles(into, name.position);
    }

    bool compiles(const Matcher& checked, std::size_t position) {
        const auto test = LabelTest::make(checked);
        if (!test) return fail(position, test.error());
        needs_a_label_ = needs_a_label_ || !test->passes("");
        if (!test->has_pattern()) return true;
        // The parser cannot be cancelled, so its work is bounded.
        constexpr std::size_t kProgramSizeMax = 200'000;
        if ((program_size_ += test->program_size()) > kProgramSizeMax)
            return fail(position, "the regular expressions are too large");
        if (++patterns_ <= kPatternsMax && ++selector_patterns_ <= kSelectorPatternsMax)
            return true;
        return fail(position, "too many regular expressions: the limit is " +
                                  std::to_string(kSelectorPatternsMax) +
                                  " per selector, and per query " + std::to_string(kPatternsMax));
    }

    // Modifiers after a selector or subquery

    static bool is_bare(const Expr& expr, Expr::Kind kind) {
        return expr.kind == kind && expr.position == expr.outer_position;
    }

    bool modifiers(Expr& expr) {
        while (true) {
            bool is_read = false;
            if (is_at("[")) {
                is_read = range(expr);
            } else if (accept("offset")) {
                is_read = offset(expr);
            } else if (accept("@")) {
                is_read = at_time(expr);
            } else if (is_at("anchored") || is_at("smoothed")) {
                is_read = edges(expr);
            } else {
                return true;
            }
            if (!is_read) return false;
        }
    }

    bool takes_modifier(const Expr& expr, const std::string& name) {
        if (is_bare(expr, Expr::Kind::kSelector) || is_bare(expr, Expr::Kind::kSubquery))
            return true;
        return fail(expr.outer_position, name +
                                             " modifier must be preceded by an instant vector "
                                             "selector or range vector selector or a subquery");
    }

    [[gnu::noinline]] bool range(Expr& expr) {
        const std::size_t bracket = take().position;
        Window window;
        if (!is_at_duration()) {
            return unexpected("subquery or range selector", "number, duration, step(), or range()");
        }
        if (!positive_duration(window.range.emplace())) return false;
        if (accept(":")) {
            if (!is_at("]") && !is_at_duration())
                return unexpected("subquery selector",
                                  "number, duration, step(), range(), or \"]\"");
            if (!is_at("]") && !positive_duration(window.step.emplace())) return false;
            if (!accept("]")) return unexpected("subquery selector", "\"]\"");
            wrap(expr, Expr::Kind::kSubquery);
            expr.type = Type::kMatrix;
            expr.window = std::move(window);
            return set_depth(expr);
        }
        if (!accept("]")) return unexpected("subquery or range", "\":\" or \"]\"");
        if (!is_bare(expr, Expr::Kind::kSelector) || expr.window.range)
            return fail(bracket, "ranges only allowed for vector selectors");
        if (expr.window.offset) return fail(bracket, "no offset modifiers allowed before range");
        if (expr.window.at != Window::At::kEachStep)
            return fail(bracket, "no @ modifiers allowed before range");
        expr.type = Type::kMatrix;
        expr.window.range = std::move(window.range);
        return true;
    }

    bool offset(Expr& expr) {
        if (!is_at_duration()) return unexpected("offset", "number, duration, step(), or range()");
        if (!takes_modifier(expr, "offset")) return false;
        if (expr.window.offset) return fail(expr.position, "offset may not be set multiple times");
        // `a offset 1 + 2` adds 2 to the series, so the duration ends before any operator.
        duration_terms_ = 0;
        return duration_term(expr.window.offset.emplace(), kPowerPrecedence + 1);
    }

    bool at_time(Expr& expr) {
        Window::At at = Window::At::kTime;
        double seconds = 0;
        if (is_at("start") || is_at("end")) {
            at = take().value == "start" ? Window::At::kStart : Window::At::kEnd;
            if (!expect("(") || !expect(")")) return false;
        } else {
            const bool is_negative = is_at("-");
            if (is_negative || is_at("+")) take();
            if (!is_at_number()) return unexpected("@", "timestamp");
            if (!number(seconds)) return false;
            if (is_negative) seconds = -seconds;
        }
        if (!(std::fabs(seconds) * 1000 <= static_cast<double>(kTimeMsMax))) {
            return fail(expr.outer_position,
                        "timestamp out of bounds for @ modifier: " +
                            (std::isfinite(seconds) ? decimal(seconds, 6) : value_text(seconds)));
        }
        if (!takes_modifier(expr, "@")) return false;
        if (expr.window.at != Window::At::kEachStep)
            return fail(expr.position, "@ <timestamp> may not be set multiple times");
        expr.window.at = at;
        expr.window.at_ms = std::llround(seconds * 1000);
        return true;
    }

    bool edges(Expr& expr) {
        const std::string& word = take().value;
        if (is_bare(expr, Expr::Kind::kSubquery))
            return fail(expr.position, word + " modifier is not supported for subqueries");
        // The modifier is valid only for selectors. The error message is copied from Prometheus.
        if (!is_bare(expr, Expr::Kind::kSelector))
            return fail(expr.outer_position, word + " modifier not implemented");
        const auto wanted =
            word == "anchored" ? Window::Edges::kAnchored : Window::Edges::kSmoothed;
        if (expr.window.edges != Window::Edges::kPlain && expr.window.edges != wanted)
            return fail(expr.position, "anchored and smoothed modifiers cannot be used together");
        expr.window.edges = wanted;
        return true;
    }

    // ---- Parsing of durations

    [[nodiscard]] bool is_at_duration() const {
        const auto is_next = [&](std::string_view text) { return is_at(text); };
        return is_at_number() ||
               std::ranges::any_of(std::array{"(", "+", "-", "step", "range", "min_of", "max_of"},
                                   is_next);
    }

    bool positive_duration(DurationExpr& into) {
        duration_terms_ = 0;
        if (!duration(into, kAddPrecedence)) return false;
        if (into.kind != DurationExpr::Kind::kNumber || into.seconds > 0) return true;
        return fail(into.position, "duration must be greater than 0");
    }

    static void wrap(DurationExpr& expr, DurationExpr::Kind kind) {
        DurationExpr outer{.kind = kind, .position = expr.position};
        outer.operands.push_back(std::move(expr));
        expr = std::move(outer);
    }

    bool duration(DurationExpr& into, int least_precedence) {
        if (!duration_term(into, kPowerPrecedence)) return false;
        while (true) {
            const BinaryOperator* found = find_operator(peek());
            if (found == nullptr || found->precedence < least_precedence ||
                found->op == Operator::kAtan2)
                return true;
            const std::size_t position = take().position;
            wrap(into, DurationExpr::Kind::kBinary);
            into.op = found->op;
            DurationExpr& right = into.operands.emplace_back();
            if (!duration(right, right_precedence(*found))) return false;
            if (right.kind != DurationExpr::Kind::kNumber || right.seconds != 0) continue;
            if (into.op == Operator::kDivide) return fail(position, "division by zero");
            if (into.op == Operator::kModulo) return fail(position, "modulo by zero");
        }
    }

    /// A unary + or - covers the following operators of at least `signed_precedence`.
    bool duration_term(DurationExpr& into, int signed_precedence) {
        // Limiting the number of terms also limits the depth.
        if (!is_shallow(nesting_ + ++duration_terms_)) return false;
        into.position = peek().position;
        if (is_at_number()) {
            if (!number(into.seconds)) return false;
            return std::fabs(into.seconds) * 1000 <= static_cast<double>(kDurationMsMax) ||
                   fail(into.position, "duration out of range");
        }
        if (is_at("+") || is_at("-")) {
            const Token& sign = take();
            if (!duration(into, signed_precedence)) return false;
            if (sign.text == "-" && into.kind == DurationExpr::Kind::kNumber) {
                into.seconds = -into.seconds;
            } else if (sign.text == "-") {
                wrap(into, DurationExpr::Kind::kNegation);
            }
            into.position = sign.position;
            return true;
        }
        if (accept("(")) return duration(into, kAddPrecedence) && expect(")");
        if (is_at("step") || is_at("range")) {
            const bool is_step = take().value == "step";
            into.kind = is_step ? DurationExpr::Kind::kStep : DurationExpr::Kind::kRange;
            return expect("(") && expect(")");
        }
        if (!is_at("min_of") && !is_at("max_of")) return unexpected("duration expression");
        into.kind = take().value == "min_of" ? DurationExpr::Kind::kMin : DurationExpr::Kind::kMax;
        into.operands.resize(2);
        return expect("(") && duration(into.operands[0], kAddPrecedence) && expect(",") &&
               duration(into.operands[1], kAddPrecedence) && expect(")");
    }

    const std::vector<Token> tokens_;
    std::size_t at_ = 0;
    SyntaxError error_;
    std::size_t nesting_ = 0;
    std::size_t duration_terms_ = 0;
    std::size_t patterns_ = 0;
    std::size_t program_size_ = 0;
    // These two members describe the most recently parsed selector.
    std::size_t selector_patterns_ = 0;
    bool needs_a_label_ = false;
};

std::unexpected<std::string> reject(std::string_view text, const SyntaxError& error) {
    const std::string place =
        text.empty() ? "unknown position" : position_text(text, error.position);
    return std::unexpected(place + ": parse error: " + error.message);
}

std::expected<void, std::string> check_size(std::string_view text) {
    if (text.size() <= kQueryBytesMax) return {};
    return reject(text,
                  {0, "the expression has more than " + std::to_string(kQueryBytesMax) + " bytes"});
}

void add_selectors(const Expr& expr, std::vector<Matchers>& to) {
    if (expr.kind == Expr::Kind::kSelector) to.push_back(expr.matchers);
    for (const Expr& operand : expr.operands) add_selectors(operand, to);
}

}  // namespace

std::expected<Expr, std::string> parse(std::string_view text) {
    DLOG_TRY(check_size(text));
    Parser parser(text);
    Expr expr;
    if (!parser.whole_expression(expr)) return reject(text, parser.error());
    if (const auto checked = check_types(expr); !checked) return reject(text, checked.error());
    DLOG_ASSERT(expr.depth <= kDepthMax, expr.depth);
    return expr;
}

std::expected<Matchers, std::string> parse_selector(std::string_view text) {
    DLOG_TRY(check_size(text));
    Parser parser(text);
    Expr expr;
    if (!parser.whole_selector(expr)) return reject(text, parser.error());
    return std::move(expr.matchers);
}

std::vector<Matchers> selectors_of(const Expr& expr) {
    std::vector<Matchers> selectors;
    add_selectors(expr, selectors);
    return selectors;
}

}  // namespace dlog::promql
