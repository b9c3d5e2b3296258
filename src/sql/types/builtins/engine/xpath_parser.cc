#include "builtins/engine/xpath_parser.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "builtins/engine/xpath_text.h"

namespace dlog::duck::xpath {
namespace {

struct AxisName {
    std::string_view name;
    Axis axis;
};
constexpr std::array<AxisName, 13> kAxes = {{
    {"ancestor", Axis::kAncestor},
    {"ancestor-or-self", Axis::kAncestorOrSelf},
    {"attribute", Axis::kAttribute},
    {"child", Axis::kChild},
    {"descendant", Axis::kDescendant},
    {"descendant-or-self", Axis::kDescendantOrSelf},
    {"following", Axis::kFollowing},
    {"following-sibling", Axis::kFollowingSibling},
    {"namespace", Axis::kNamespace},
    {"parent", Axis::kParent},
    {"preceding", Axis::kPreceding},
    {"preceding-sibling", Axis::kPrecedingSibling},
    {"self", Axis::kSelf},
}};

struct FunctionSignature {
    std::string_view name;
    Function function;
    std::size_t least;
    std::size_t most;
    Type type;
    bool takes_nodes = false;  ///< the first argument must be a node-set
};
constexpr std::size_t kAnyCount = 1000;
constexpr std::array<FunctionSignature, 27> kSignatures = {{
    {"boolean", Function::kBoolean, 1, 1, Type::kBoolean},
    {"ceiling", Function::kCeiling, 1, 1, Type::kNumber},
    {"concat", Function::kConcat, 2, kAnyCount, Type::kText},
    {"contains", Function::kContains, 2, 2, Type::kBoolean},
    {"count", Function::kCount, 1, 1, Type::kNumber, true},
    {"false", Function::kFalse, 0, 0, Type::kBoolean},
    {"floor", Function::kFloor, 1, 1, Type::kNumber},
    {"id", Function::kId, 1, 1, Type::kNodes},
    {"lang", Function::kLang, 1, 1, Type::kBoolean},
    {"last", Function::kLast, 0, 0, Type::kNumber},
    {"local-name", Function::kLocalName, 0, 1, Type::kText, true},
    {"name", Function::kName, 0, 1, Type::kText, true},
    {"namespace-uri", Function::kNamespaceUri, 0, 1, Type::kText, true},
    {"normalize-space", Function::kNormalizeSpace, 0, 1, Type::kText},
    {"not", Function::kNot, 1, 1, Type::kBoolean},
    {"number", Function::kNumber, 0, 1, Type::kNumber},
    {"position", Function::kPosition, 0, 0, Type::kNumber},
    {"round", Function::kRound, 1, 1, Type::kNumber},
    {"starts-with", Function::kStartsWith, 2, 2, Type::kBoolean},
    {"string", Function::kString, 0, 1, Type::kText},
    {"string-length", Function::kStringLength, 0, 1, Type::kNumber},
    {"substring", Function::kSubstring, 2, 3, Type::kText},
    {"substring-after", Function::kSubstringAfter, 2, 2, Type::kText},
    {"substring-before", Function::kSubstringBefore, 2, 2, Type::kText},
    {"sum", Function::kSum, 1, 1, Type::kNumber, true},
    {"translate", Function::kTranslate, 3, 3, Type::kText},
    {"true", Function::kTrue, 0, 0, Type::kBoolean},
}};

/// Operators with the same `level` have equal precedence. Higher levels bind more tightly.
struct BinaryOperator {
    std::string_view sign;
    Kind kind;
    int level;
    Type type;
};
constexpr int kLevels = 6;
/// An operator must be listed before any operator that is a prefix of it.
constexpr std::array<BinaryOperator, 13> kBinaryOperators = {{
    {"or", Kind::kOr, 0, Type::kBoolean},
    {"and", Kind::kAnd, 1, Type::kBoolean},
    {"=", Kind::kEqual, 2, Type::kBoolean},
    {"!=", Kind::kNotEqual, 2, Type::kBoolean},
    {"<=", Kind::kLessOrEqual, 3, Type::kBoolean},
    {">=", Kind::kGreaterOrEqual, 3, Type::kBoolean},
    {"<", Kind::kLess, 3, Type::kBoolean},
    {">", Kind::kGreater, 3, Type::kBoolean},
    {"+", Kind::kAdd, 4, Type::kNumber},
    {"-", Kind::kSubtract, 4, Type::kNumber},
    {"*", Kind::kMultiply, 5, Type::kNumber},
    {"div", Kind::kDivide, 5, Type::kNumber},
    {"mod", Kind::kModulo, 5, Type::kNumber},
}};

bool begins_name(char c) {
    return is_letter(c) || c == '_' || (c & 0x80) != 0;
}
bool continues_name(char c) {
    return begins_name(c) || is_digit(c) || c == '-' || c == '.';
}

/// Adds `operand` as a child of `whole`, and updates the depth.
void hold(Expression& whole, Expression operand) {
    whole.depth = std::max(whole.depth, operand.depth + 1);
    whole.operands.push_back(std::move(operand));
}

/// Returns whether the expression calls position() or last().
bool asks_position(const Expression& expression) {
    if (expression.kind == Kind::kCall &&
        (expression.function == Function::kPosition || expression.function == Function::kLast))
        return true;
    return std::ranges::any_of(expression.operands, asks_position);
}

/// Adds a step. "//b" abbreviates two steps, which are merged if positions do not matter.
void add_step(std::vector<Step>& steps, Step step, bool is_behind_double_slash) {
    const bool is_one = is_behind_double_slash && step.axis == Axis::kChild &&
                        std::ranges::none_of(step.predicates, [](const Expression& predicate) {
                            return predicate.type == Type::kNumber || asks_position(predicate);
                        });
    if (is_one)
        step.axis = Axis::kDescendant;
    else if (is_behind_double_slash)
        steps.emplace_back().axis = Axis::kDescendantOrSelf;
    steps.push_back(std::move(step));
}

class Parser {
  public:
    explicit Parser(std::string_view text) : text_(text) {}

    Result<Expression> parse_all() {
        auto expression = parse_expression();
        if (expression && !skip_whitespace().empty())
            return fail("an operator or the end of the expression");
        return expression;
    }

  private:
    std::unexpected<Error> fail(std::string_view expected) const {
        return std::unexpected(Error{.at = at_, .message = "expected " + std::string(expected)});
    }

    /// Returns the remaining input.
    std::string_view skip_whitespace() {
        at_ = std::min(text_.find_first_not_of(kWhitespace, at_), text_.size());
        return text_.substr(at_);
    }
    bool take(std::string_view sign) {
        if (!skip_whitespace().starts_with(sign)) return false;
        at_ += sign.size();
        return true;
    }
    /// Consumes a name without a colon. Returns an empty string if there is none.
    std::string_view take_name() {
        const std::string_view rest = skip_whitespace();
        if (rest.empty() || !begins_name(rest[0])) return {};
        const auto* const end = std::ranges::find_if_not(rest, continues_name);
        const auto size = static_cast<std::size_t>(end - rest.begin());
        at_ += size;
        return rest.substr(0, size);
    }

    Result<Expression> parse_expression() {
        if (nesting_ == kDepthMax) return fail("less nesting");
        ++nesting_;
        auto expression = parse_level(0);
        --nesting_;
        return expression;
    }

    /// In operator position, a name such as `div` is an operator (§3.7).
    std::optional<BinaryOperator> take_operator(int level) {
        const std::string_view rest = skip_whitespace();
        for (const BinaryOperator& each : kBinaryOperators) {
            if (!rest.starts_with(each.sign)) continue;
            const bool is_longer_name = begins_name(each.sign[0]) &&
                                        rest.size() > each.sign.size() &&
                                        continues_name(rest[each.sign.size()]);
            if (is_longer_name) continue;
            if (each.level != level) return std::nullopt;
            at_ += each.sign.size();
            return each;
        }
        return std::nullopt;
    }

    Result<Expression> parse_level(int level) {
        if (level == kLevels) return parse_signed();
        auto left = parse_level(level + 1);
        while (left) {
            const auto found = take_operator(level);
            if (!found) break;
            auto right = parse_level(level + 1);
            if (!right) return right;
            Expression both{.kind = found->kind, .type = found->type};
            hold(both, *std::move(left));
            hold(both, *std::move(right));
            if (both.depth > kDepthMax) return fail("fewer operators");
            left = std::move(both);
        }
        return left;
    }

    Result<Expression> parse_signed() {
        bool has_sign = false;
        bool is_negative = false;
        while (take("-")) {
            has_sign = true;
            is_negative = !is_negative;
        }
        auto operand = parse_union();
        if (!operand || !has_sign) return operand;
        Expression number{.kind = Kind::kNegate, .type = Type::kNumber};
        hold(number, *std::move(operand));
        if (is_negative) return number;
        Expression twice{.kind = Kind::kNegate, .type = Type::kNumber};
        hold(twice, std::move(number));
        return twice;
    }

    Result<Expression> parse_union() {
        auto first = parse_path();
        if (!first || !skip_whitespace().starts_with('|')) return first;
        Expression all{.kind = Kind::kUnion};
        if (first->type != Type::kNodes) return fail("a node-set before |");
        hold(all, *std::move(first));
        while (take("|")) {
            auto next = parse_path();
            if (!next) return next;
            if (next->type != Type::kNodes) return fail("a node-set after |");
            hold(all, *std::move(next));
        }
        return all;
    }

    /// Parses a location path or a filter expression (XPath 1.0 §2 and §3.3).
    Result<Expression> parse_path() {
        if (begins_primary()) {
            auto start = parse_filter();
            if (!start || !skip_whitespace().starts_with('/')) return start;
            if (start->type != Type::kNodes) return fail("a node-set before /");
            Expression path;
            hold(path, *std::move(start));
            return parse_steps(std::move(path));
        }
        Expression path;
        path.is_absolute = skip_whitespace().starts_with('/');
        if (path.is_absolute && !text_.substr(at_).starts_with("//")) {
            ++at_;
            const std::string_view rest = skip_whitespace();
            const bool has_step = !rest.empty() && (begins_name(rest[0]) ||
                                                    std::string_view("*@.").contains(rest[0]));
            if (!has_step) return path;
        }
        return parse_steps(std::move(path));
    }

    /// Returns whether a number, string, function call or parenthesis follows, rather than a step.
    bool begins_primary() {
        const std::string_view rest = skip_whitespace();
        if (rest.empty()) return false;
        if (is_digit(rest[0]) || std::string_view("('\"$").contains(rest[0])) return true;
        if (rest[0] == '.') return rest.size() > 1 && is_digit(rest[1]);
        const std::size_t start = at_;
        const std::string_view name = take_name();
        const bool is_call =
            !name.empty() && skip_whitespace().starts_with('(') && !is_node_type(name);
        at_ = start;
        return is_call;
    }

    static bool is_node_type(std::string_view name) {
        return name == "node" || name == "text" || name == "comment" ||
               name == "processing-instruction";
    }

    Result<Expression> parse_filter() {
        auto primary = parse_primary();
        if (!primary || !skip_whitespace().starts_with('[')) return primary;
        if (primary->type != Type::kNodes) return fail("a node-set before [");
        Expression filter{.kind = Kind::kFilter};
        hold(filter, *std::move(primary));
        while (take("[")) {
            auto predicate = parse_expression();
            if (!predicate) return predicate;
            if (!take("]")) return fail("]");
            hold(filter, *std::move(predicate));
        }
        return filter;
    }

    Result<Expression> parse_primary() {
        if (take("(")) {
            auto inner = parse_expression();
            if (inner && !take(")")) return fail(")");
            return inner;
        }
        const std::string_view rest = skip_whitespace();
        if (rest[0] == '$') return fail("a value or path (variables are not supported)");
        if (rest[0] == '"' || rest[0] == '\'') {
            auto text = parse_text();
            if (!text) return std::unexpected(std::move(text).error());
            return Expression{.kind = Kind::kText, .type = Type::kText, .text = *std::move(text)};
        }
        if (is_digit(rest[0]) || rest[0] == '.') return parse_number();
        return parse_call();
    }

    Result<std::string> parse_text() {
        const std::string_view rest = skip_whitespace();
        const std::size_t end = rest.empty() ? std::string_view::npos : rest.find(rest[0], 1);
        if (end == std::string_view::npos || (rest[0] != '"' && rest[0] != '\''))
            return fail("a quoted string");
        at_ += end + 1;
        return std::string(rest.substr(1, end - 1));
    }

    /// Parses digits with an optional decimal point. XPath has no exponent.
    Expression parse_number() {
        const std::string_view rest = skip_whitespace();
        Expression number{.kind = Kind::kNumber, .type = Type::kNumber};
        const auto read = std::from_chars(rest.data(), rest.data() + rest.size(), number.number,
                                          std::chars_format::fixed);
        at_ += static_cast<std::size_t>(read.ptr - rest.data());
        return number;
    }

    Result<Expression> parse_call() {
        const std::size_t start = at_;
        const std::string_view name = take_name();
        const auto* const known = std::ranges::find(kSignatures, name, &FunctionSignature::name);
        if (known == kSignatures.end()) {
            at_ = start;
            return fail("an XPath 1.0 function");
        }
        Expression call{.kind = Kind::kCall, .type = known->type, .function = known->function};
        (void)take("(");
        while (!take(")")) {
            if (!call.operands.empty() && !take(",")) return fail(", or )");
            auto argument = parse_expression();
            if (!argument) return argument;
            hold(call, *std::move(argument));
        }
        const std::size_t count = call.operands.size();
        if (count < known->least || count > known->most)
            return fail("a different number of arguments");
        if (known->takes_nodes && count > 0 && call.operands[0].type != Type::kNodes)
            return fail("a node-set argument");
        return call;
    }

    Result<Expression> parse_steps(Expression path) {
        bool is_first = !path.is_absolute && path.operands.empty();
        // In "/a", `parse_path` has already consumed the slash.
        if (path.is_absolute && !skip_whitespace().starts_with('/')) is_first = true;
        for (;; is_first = false) {
            const bool is_double = !is_first && take("//");
            if (!is_first && !is_double && !take("/")) return path;
            auto step = parse_step();
            if (!step) return std::unexpected(std::move(step).error());
            for (const Expression& predicate : step->predicates)
                path.depth = std::max(path.depth, predicate.depth + 1);
            add_step(path.steps, *std::move(step), is_double);
        }
    }

    Result<Step> parse_step() {
        Step step;
        if (take("..")) {
            step.axis = Axis::kParent;
            return step;
        }
        if (take(".")) {
            step.axis = Axis::kSelf;
            return step;
        }
        if (take("@")) {
            step.axis = Axis::kAttribute;
        } else if (const std::size_t start = at_; const auto axis = take_axis()) {
            step.axis = *axis;
        } else {
            at_ = start;
        }
        if (step.axis == Axis::kNamespace)
            return fail("another axis: namespace:: is not supported, but namespace-uri() is");
        if (auto test = parse_test(step); !test) return std::unexpected(std::move(test).error());
        while (take("[")) {
            auto predicate = parse_expression();
            if (!predicate) return std::unexpected(std::move(predicate).error());
            if (!take("]")) return fail("]");
            step.predicates.push_back(*std::move(predicate));
        }
        return step;
    }

    std::optional<Axis> take_axis() {
        const std::string_view name = take_name();
        const auto* const known = std::ranges::find(kAxes, name, &AxisName::name);
        if (name.empty() || known == kAxes.end() || !take("::")) return std::nullopt;
        return known->axis;
    }

    Result<void> parse_test(Step& step) {
        if (take("*")) {
            step.test = Test::kAnyName;
            return {};
        }
        const std::string_view name = take_name();
        if (name.empty()) return fail("a location step");
        if (is_node_type(name) && take("(")) return parse_node_type(name, step);
        step.test = Test::kName;
        step.name = name;
        // No whitespace is allowed around the colon of a prefixed name.
        const std::string_view rest = text_.substr(at_);
        if (!rest.starts_with(':') || rest.starts_with("::")) return {};
        // §2.3: the caller binds prefixes, not the document. Only `xml` is always bound.
        if (name != "xml")
            return fail(
                "a name without a namespace prefix; write *[local-name() = 'NAME' and "
                "namespace-uri() = 'URI']");
        ++at_;
        if (rest.substr(1).starts_with('*')) {
            ++at_;
            step.test = Test::kPrefix;
            return {};
        }
        const std::string_view local = rest.size() > 1 && begins_name(rest[1]) ? take_name() : "";
        if (local.empty()) return fail("a name");
        step.name += ':';
        step.name += local;
        return {};
    }

    Result<void> parse_node_type(std::string_view name, Step& step) {
        step.test = name == "node"      ? Test::kAnyNode
                    : name == "text"    ? Test::kText
                    : name == "comment" ? Test::kComment
                                        : Test::kInstruction;
        if (step.test == Test::kInstruction && !skip_whitespace().starts_with(')')) {
            auto text = parse_text();
            if (!text) return std::unexpected(std::move(text).error());
            step.name = *std::move(text);
        }
        if (!take(")")) return fail(")");
        return {};
    }

    const std::string_view text_;
    std::size_t at_ = 0;
    int nesting_ = 0;
};

}  // namespace

Result<Expression> parse(std::string_view text) {
    return Parser(text).parse_all();
}

}  // namespace dlog::duck::xpath
