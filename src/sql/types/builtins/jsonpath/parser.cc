#include "builtins/jsonpath/parser.h"

#include <array>
#include <charconv>
#include <system_error>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "builtins/jsonpath/text_literal.h"

namespace dlog::jsonpath {

namespace {

/// The largest integer in the range that doubles represent exactly (RFC 7493 §2.2).
constexpr std::int64_t kIntegerMax = (std::int64_t{1} << 53) - 1;

struct Signature {
    std::string_view name;
    Function function = Function::kLength;
    /// One letter per parameter: 'v' for a value, 'n' for a nodelist.
    std::string_view parameters;
    /// The function returns LogicalType, which is not a value (RFC 9535 §2.4.1).
    bool is_test = false;
};

/// RFC 9535 §2.4.4 to §2.4.8.
constexpr std::array kSignatures = {
    Signature{"length", Function::kLength, "v", false},
    Signature{"count", Function::kCount, "n", false},
    Signature{"match", Function::kMatch, "vv", true},
    Signature{"search", Function::kSearch, "vv", true},
    Signature{"value", Function::kValue, "n", false},
};

/// Longer operators come first, so that `<=` is not parsed as `<`.
constexpr std::array<std::pair<std::string_view, Relation>, 6> kRelations = {{
    {"==", Relation::kEqual},
    {"!=", Relation::kNotEqual},
    {"<=", Relation::kLessOrEqual},
    {">=", Relation::kGreaterOrEqual},
    {"<", Relation::kLess},
    {">", Relation::kGreater},
}};

bool is_lower(char c) {
    return c >= 'a' && c <= 'z';
}

/// RFC 9535 §2.5.1.1, name-first. Every non-ASCII character counts as a letter.
bool begins_name(char c) {
    return is_letter(c) || c == '_' || static_cast<unsigned char>(c) > 127;
}

bool is_singular(const Segment& segment) {
    return !segment.is_descendant && segment.selectors.size() == 1 &&
           (std::holds_alternative<Name>(segment.selectors[0]) ||
            std::holds_alternative<Index>(segment.selectors[0]));
}

const Signature& signature_of(const Call& call) {
    return kSignatures[static_cast<std::size_t>(call.function)];
}

/// A recursive descent parser, so `depth_` is limited.
class Parser {
  public:
    explicit Parser(std::string_view text) : text_(text) {}

    Result<Query> read_path() {
        if (text_.size() > kPathBytesMax)
            return fail_at(kPathBytesMax,
                           "a path can have at most " + std::to_string(kPathBytesMax) + " bytes");
        if (peek() != '$') return fail("a path must begin with $");
        DLOG_TRY_ASSIGN(Query query, read_query());
        if (at_ < text_.size())
            return fail("expected . or [, or the end of the path without trailing whitespace");
        return query;
    }

  private:
    /// Returns NUL past the end of the input. No token contains NUL.
    [[nodiscard]] char peek(std::size_t ahead = 0) const {
        return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
    }
    bool take(std::string_view token) {
        if (!text_.substr(at_).starts_with(token)) return false;
        at_ += token.size();
        return true;
    }
    void skip_whitespace() {
        while (peek() == ' ' || peek() == '\t' || peek() == '\n' || peek() == '\r') ++at_;
    }
    static std::unexpected<Error> fail_at(std::size_t at, std::string message) {
        return std::unexpected(Error{.at = at, .message = std::move(message)});
    }
    [[nodiscard]] std::unexpected<Error> fail(std::string message) const {
        return fail_at(at_, std::move(message));
    }
    Result<void> descend() {
        if (depth_ == kDepthMax)
            return fail("a path can be nested at most " + std::to_string(kDepthMax) +
                        " levels deep");
        ++depth_;
        return {};
    }

    Result<Query> read_query();
    Result<Segment> read_segment();
    Result<Selector> read_short_selector();
    Result<Selector> read_selector();
    Result<Selector> read_index_or_slice();
    Result<std::int64_t> read_integer();
    Result<std::string> read_text();

    Result<Condition> read_condition(bool is_any);
    Result<Condition> read_basic_condition();
    Result<Condition> read_test(bool is_negated);
    Result<Operand> read_operand();
    Result<Operand> read_number();
    Result<Operand> read_word();
    Result<Operand> read_call(std::string_view name, std::size_t start);
    static Result<void> check_argument(char type, const Operand& argument, std::size_t at);
    static Result<void> check_comparable(const Operand& operand, std::size_t at);

    std::string_view text_;
    std::size_t at_ = 0;
    int depth_ = 0;
    int segments_ = 0;
};

/// The current character must be `$` or `@`.
Result<Query> Parser::read_query() {
    Query query{.is_relative = peek() == '@'};
    ++at_;
    while (true) {
        const std::size_t end = at_;
        skip_whitespace();
        if (peek() != '.' && peek() != '[') {
            at_ = end;
            return query;
        }
        if (++segments_ > kSegmentsMax)
            return fail("a path can have at most " + std::to_string(kSegmentsMax) + " segments");
        DLOG_TRY_ASSIGN(Segment segment, read_segment());
        query.is_singular = query.is_singular && is_singular(segment);
        query.segments.push_back(std::move(segment));
    }
}

Result<Segment> Parser::read_segment() {
    Segment segment{.is_descendant = take("..")};
    if (peek() != '[') {
        if (!segment.is_descendant) ++at_;
        DLOG_TRY_ASSIGN(Selector selector, read_short_selector());
        segment.selectors.push_back(std::move(selector));
        return segment;
    }
    do {
        ++at_;
        skip_whitespace();
        DLOG_TRY_ASSIGN(Selector selector, read_selector());
        segment.selectors.push_back(std::move(selector));
        skip_whitespace();
    } while (peek() == ',');
    if (!take("]")) return fail("expected , or ]");
    return segment;
}

/// Parses the shorthand selector after a dot.
Result<Selector> Parser::read_short_selector() {
    if (take("*")) return Wildcard();
    if (!begins_name(peek()))
        return fail("expected a name or * (a name with other characters is written ['like this'])");
    const std::size_t start = at_;
    while (begins_name(peek()) || is_digit(peek())) ++at_;
    return Name{std::string(text_.substr(start, at_ - start))};
}

Result<Selector> Parser::read_selector() {
    if (take("*")) return Wildcard();
    if (peek() == '\'' || peek() == '"') {
        DLOG_TRY_ASSIGN(std::string name, read_text());
        return Name{std::move(name)};
    }
    if (take("?")) {
        DLOG_TRY(descend());
        DLOG_TRY_ASSIGN(Condition condition, read_condition(true));
        --depth_;
        return Filter{std::make_shared<const Condition>(std::move(condition))};
    }
    if (peek() == ':' || peek() == '-' || is_digit(peek())) return read_index_or_slice();
    return fail("expected a name in quotes, a number, a slice, * or ?");
}

Result<Selector> Parser::read_index_or_slice() {
    Slice slice;
    if (peek() != ':') {
        DLOG_TRY_ASSIGN(slice.start, read_integer());
        const std::size_t end = at_;
        skip_whitespace();
        if (peek() != ':') {
            at_ = end;
            return Index{*slice.start};
        }
    }
    const auto has_number = [&] {
        skip_whitespace();
        return peek() == '-' || is_digit(peek());
    };
    ++at_;
    if (has_number()) {
        DLOG_TRY_ASSIGN(slice.end, read_integer());
        skip_whitespace();
    }
    if (take(":") && has_number()) {
        DLOG_TRY_ASSIGN(slice.step, read_integer());
    }
    return slice;
}

Result<std::int64_t> Parser::read_integer() {
    const std::size_t start = at_;
    if (peek() == '-') ++at_;
    if (!is_digit(peek())) return fail("expected a digit");
    if (peek() == '0' && (at_ > start || is_digit(peek(1))))
        return fail_at(start, "an integer cannot have a leading 0 or be -0");
    while (is_digit(peek())) ++at_;
    std::int64_t number = 0;
    const auto [end, failed] = std::from_chars(text_.data() + start, text_.data() + at_, number);
    if (failed != std::errc() || number > kIntegerMax || number < -kIntegerMax)
        return fail_at(start, "an index must be between -2^53 and 2^53");
    return number;
}

Result<std::string> Parser::read_text() {
    StringLiteral literal = read_string_literal(text_.substr(at_));
    at_ += literal.size;
    if (literal.problem != nullptr) return fail(literal.problem);
    return std::move(literal.text);
}

/// Parses conditions joined by `||` if `is_any`, otherwise by `&&`, which has higher precedence.
Result<Condition> Parser::read_condition(bool is_any) {
    Junction junction{.is_any = is_any};
    do {
        skip_whitespace();
        DLOG_TRY_ASSIGN(Condition part, is_any ? read_condition(false) : read_basic_condition());
        junction.parts.push_back(std::move(part));
        skip_whitespace();
    } while (take(is_any ? "||" : "&&"));
    if (junction.parts.size() == 1) return std::move(junction.parts[0]);
    return Condition{.test = std::move(junction)};
}

Result<Condition> Parser::read_basic_condition() {
    const bool is_negated = take("!");
    if (is_negated) skip_whitespace();
    if (!take("(")) return read_test(is_negated);
    DLOG_TRY(descend());
    DLOG_TRY_ASSIGN(Condition condition, read_condition(true));
    --depth_;
    if (!take(")")) return fail("expected )");
    condition.is_negated = condition.is_negated != is_negated;
    return condition;
}

/// Parses a test expression or a comparison. A comparison cannot directly follow `!`.
Result<Condition> Parser::read_test(bool is_negated) {
    const std::size_t start = at_;
    DLOG_TRY_ASSIGN(Operand left, read_operand());
    skip_whitespace();
    for (const auto& [token, relation] : kRelations) {
        if (is_negated || !take(token)) continue;
        DLOG_TRY(check_comparable(left, start));
        skip_whitespace();
        const std::size_t right_start = at_;
        DLOG_TRY_ASSIGN(Operand right, read_operand());
        DLOG_TRY(check_comparable(right, right_start));
        return Condition{.test = Comparison{std::move(left), relation, std::move(right)}};
    }
    if (std::holds_alternative<Literal>(left.value))
        return fail_at(start, "a literal is not a condition: compare it with something");
    if (const auto* const call = std::get_if<Call>(&left.value);
        call != nullptr && !signature_of(*call).is_test)
        return fail_at(start, std::string(signature_of(*call).name) +
                                  "() returns a value, not a condition: compare it with something");
    return Condition{.is_negated = is_negated, .test = std::move(left)};
}

Result<Operand> Parser::read_operand() {
    const char c = peek();
    if (c == '$' || c == '@') {
        DLOG_TRY_ASSIGN(Query query, read_query());
        return Operand{std::move(query)};
    }
    if (c == '\'' || c == '"') {
        DLOG_TRY_ASSIGN(std::string text, read_text());
        return Operand{Literal(std::move(text))};
    }
    if (c == '-' || is_digit(c)) return read_number();
    if (is_lower(c)) return read_word();
    return fail("expected @, $, a function, a number, a quoted string, true, false or null");
}

/// Parses a JSON number, including -0 (RFC 9535 §2.3.5.1, number).
Result<Operand> Parser::read_number() {
    const std::size_t start = at_;
    bool is_whole = true;
    const auto skip_digits = [&] {
        const std::size_t first = at_;
        while (is_digit(peek())) ++at_;
        return at_ > first;
    };
    if (peek() == '-') ++at_;
    if (peek() == '0' && is_digit(peek(1))) return fail("a number cannot have a leading 0");
    if (!skip_digits()) return fail("expected a digit");
    if (take(".")) {
        is_whole = false;
        if (!skip_digits()) return fail("expected a digit after the decimal point");
    }
    if (peek() == 'e' || peek() == 'E') {
        is_whole = false;
        ++at_;
        if (peek() == '-' || peek() == '+') ++at_;
        if (!skip_digits()) return fail("expected a digit in the exponent");
    }
    const char* const first = text_.data() + start;
    const char* const last = text_.data() + at_;
    if (std::int64_t number = 0; is_whole && std::from_chars(first, last, number).ec == std::errc())
        return Operand{Literal(number)};
    double number = 0;
    if (std::from_chars(first, last, number).ec != std::errc())
        return fail_at(start, "the number is out of range");
    return Operand{Literal(number)};
}

/// Parses true, false, null or a function call.
Result<Operand> Parser::read_word() {
    const std::size_t start = at_;
    while (is_lower(peek()) || is_digit(peek()) || peek() == '_') ++at_;
    const std::string_view word = text_.substr(start, at_ - start);
    if (take("(")) return read_call(word, start);
    if (word == "true" || word == "false") return Operand{Literal(word == "true")};
    if (word == "null") return Operand{Literal()};
    return fail_at(start, "expected true, false, null or a function; strings need quotes");
}

/// Parses the arguments after the opening parenthesis. `start` is the offset of the function name.
Result<Operand> Parser::read_call(std::string_view name, std::size_t start) {
    const Signature* signature = nullptr;
    for (const Signature& each : kSignatures)
        if (each.name == name) signature = &each;
    if (signature == nullptr)
        return fail_at(start, "unknown function: use length, count, match, search or value");
    DLOG_TRY(descend());
    Call call{.function = signature->function};
    for (const char type : signature->parameters) {
        if (!call.arguments.empty() && !take(","))
            return fail("expected , and another argument of " + std::string(name) + "()");
        skip_whitespace();
        const std::size_t argument_start = at_;
        DLOG_TRY_ASSIGN(Operand argument, read_operand());
        DLOG_TRY(check_argument(type, argument, argument_start));
        call.arguments.push_back(std::move(argument));
        skip_whitespace();
    }
    if (!take(")")) return fail("expected ) after the arguments of " + std::string(name) + "()");
    --depth_;
    return Operand{std::move(call)};
}

Result<void> Parser::check_argument(char type, const Operand& argument, std::size_t at) {
    if (type == 'v') return check_comparable(argument, at);
    if (!std::holds_alternative<Query>(argument.value))
        return fail_at(at, "expected a query, such as @.items[*]");
    return {};
}

/// Only operands that produce at most one value are comparable.
Result<void> Parser::check_comparable(const Operand& operand, std::size_t at) {
    if (const auto* const query = std::get_if<Query>(&operand.value);
        query != nullptr && !query->is_singular)
        return fail_at(at,
                       "this query may select several values: only names and indexes select one");
    if (const auto* const call = std::get_if<Call>(&operand.value);
        call != nullptr && signature_of(*call).is_test)
        return fail_at(
            at, std::string(signature_of(*call).name) + "() returns a logical result, not a value");
    return {};
}

}  // namespace

Result<Query> parse(std::string_view text) {
    return Parser(text).read_path();
}

}  // namespace dlog::jsonpath
