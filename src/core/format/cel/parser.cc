/// A recursive descent parser for the grammar in CEL's language definition. It resolves names,
/// expands macros and folds constants as it goes. After the first error it sees only the end of the
/// input, so no caller needs to check for errors.
#include <algorithm>
#include <utility>

#include "base/joined.h"
#include "base/nearest.h"
#include "base/parse_number.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cel/lexer.h"
#include "cel/tree.h"

namespace dlog::cel {

namespace {

using NodeKind = Node::Kind;

constexpr std::size_t kNestingMax = 64;
constexpr std::size_t kHeightMax = 128;
/// The limits of an expression's patterns. They bound the time to compile it on an event loop.
constexpr std::size_t kPatternBytesMax = 1024;
constexpr std::size_t kPatternInstructionsMax = 10'000;
constexpr std::size_t kPatternMemoryBytes = 256 << 10;

/// The binary operators that bind more tightly than `&&`, loosest first.
constexpr std::string_view kPrecedence[][7] = {
    {"==", "!=", "<", "<=", ">", ">=", "in"}, {"+", "-"}, {"*", "/", "%"}};

constexpr std::pair<std::string_view, NodeKind> kMacros[] = {{"all", NodeKind::kAll},
                                                             {"exists", NodeKind::kExists},
                                                             {"exists_one", NodeKind::kExistsOne},
                                                             {"filter", NodeKind::kTransform},
                                                             {"map", NodeKind::kTransform}};

template <class... Nodes>
std::vector<Node> nodes_of(Nodes... nodes) {
    std::vector<Node> all;
    (all.push_back(std::move(nodes)), ...);
    return all;
}

class Parser {
  public:
    Parser(Tree& tree, std::span<const std::string_view> variables)
        : tree_(tree), rest_(tree.text), names_(variables.begin(), variables.end()) {
        tree_.variable_count = tree_.slot_count = names_.size();
        advance();
    }

    std::expected<void, std::string> parse() {
        tree_.root = expression();
        if (token_.kind != Token::Kind::kEnd) fail_to_find("an operator");
        if (tree_.constants.is_exhausted()) fail(tree_.text, "the constants are too large");
        if (!error_.empty()) return std::unexpected(std::move(error_));
        return {};
    }

  private:
    // --- Tokens

    Node fail(std::string_view where, const std::string& message) {
        if (error_.empty()) {
            const std::size_t before = count_characters({tree_.text.data(), where.data()});
            error_ = "at character " + std::to_string(before + 1) + ", " + message;
        }
        rest_.remove_prefix(rest_.size());
        token_ = {.text = rest_};
        return {};
    }
    Node fail_to_find(const std::string& wanted) {
        static constexpr std::pair<std::string_view, std::string_view> kFromSql[] = {
            {"=", "=="}, {"and", "&&"}, {"AND", "&&"}, {"or", "||"}, {"OR", "||"}};
        std::string message = "expected " + wanted;
        if (token_.kind != Token::Kind::kEnd) message += ", not " + printable(token_.text);
        for (const auto& [sql, cel] : kFromSql) {
            if (token_.text == sql) message += ": write " + std::string(cel);
        }
        return fail(token_.text, message);
    }
    Token advance() {
        Token passed = std::exchange(token_, take_token(rest_));
        if (token_.kind == Token::Kind::kInvalid) fail(token_.text, std::string(token_.content));
        return passed;
    }
    bool take(std::string_view text) {
        if (text.empty() || token_.text != text) return false;
        advance();
        return true;
    }
    void expect(std::string_view sign) {
        if (!take(sign)) fail_to_find(std::string(sign));
    }

    // --- Nodes

    Node text_constant(Type type, std::string_view text) {
        return {.constant = Value::view(type, tree_.constants.join({text}))};
    }

    Node make(Node node) {
        for (const Node& child : node.children)
            node.height = std::max(node.height, child.height + 1);
        if (node.height > kHeightMax)
            return fail(token_.text, "the expression is nested too deeply");
        const auto is_constant = [](const Node& child) {
            return child.kind == NodeKind::kConstant;
        };
        if (!error_.empty() || node.kind >= NodeKind::kAll ||
            !std::ranges::all_of(node.children, is_constant))
            return node;
        return {.constant = evaluate_tree(tree_, node, nullptr, tree_.constants)};
    }

    Node make_call(std::string_view name, Function::Style style, std::vector<Node> arguments) {
        if (name == "matches" && arguments.size() == 2)
            return make_match(name, std::move(arguments));
        for (const Function& function : all_functions()) {
            if (function.name == name && (function.style & style) != 0 &&
                arguments.size() >= function.arguments_min &&
                arguments.size() <= function.arguments_max)
                return make({.kind = NodeKind::kCall,
                             .function = &function,
                             .children = std::move(arguments)});
        }
        std::vector<std::string> names = {"matches"};
        for (const Function& function : all_functions()) names.emplace_back(function.name);
        const std::string given(name);
        const std::string nearest(nearest_name(name, names));
        if (nearest == name) return fail(name, given + " is not called in this way");
        return fail(name,
                    "there is no function " + given + (nearest.empty() ? "" : ": try ") + nearest);
    }

    Node make_operator(std::string_view sign, std::vector<Node> operands) {
        return make_call(sign, Function::kGlobal, std::move(operands));
    }

    Node make_match(std::string_view where, std::vector<Node> arguments) {
        const Value text = arguments[1].constant;
        // A pattern from a record would have to be compiled for each record.
        if (!text.is(Type::kString)) return fail(where, "the pattern must be a constant string");
        pattern_bytes_ += text.text().size();
        if (pattern_bytes_ > kPatternBytesMax || tree_.patterns.size() == kPatternsMax)
            return fail(where, "the patterns are too many or too long");
        auto search = pattern::Search::make(text.text(), false, kPatternMemoryBytes);
        if (!search) return fail(where, "the pattern is invalid: " + printable(search.error()));
        pattern_instructions_ += search->program_size();
        if (pattern_instructions_ > kPatternInstructionsMax)
            return fail(where, "the patterns are too complex");
        tree_.patterns.push_back(*std::move(search));
        arguments.pop_back();
        return make({.kind = NodeKind::kMatches,
                     .index = tree_.patterns.size() - 1,
                     .children = std::move(arguments)});
    }

    // --- Grammar

    Node expression() {
        if (nesting_ == kNestingMax)
            return fail(token_.text, "the expression is nested too deeply");
        ++nesting_;
        Node node = junction(NodeKind::kOr);
        if (take("?")) {
            std::vector<Node> children = nodes_of(std::move(node), junction(NodeKind::kOr));
            expect(":");
            children.push_back(expression());
            node = make({.kind = NodeKind::kConditional, .children = std::move(children)});
        }
        --nesting_;
        return node;
    }

    Node junction(NodeKind kind) {
        const bool is_or = kind == NodeKind::kOr;
        std::vector<Node> operands;
        do {
            operands.push_back(is_or ? junction(NodeKind::kAnd) : binary(0));
        } while (take(is_or ? "||" : "&&"));
        if (operands.size() == 1) return std::move(operands.front());
        return make({.kind = kind, .children = std::move(operands)});
    }

    Node binary(std::size_t level) {
        if (level == std::size(kPrecedence)) return unary();
        Node left = binary(level + 1);
        while (true) {
            const auto* const sign = std::ranges::find(kPrecedence[level], token_.text);
            if (sign == std::end(kPrecedence[level]) || !take(*sign)) return left;
            left = make_operator(*sign, nodes_of(std::move(left), binary(level + 1)));
        }
    }

    Node unary() {
        std::vector<std::string_view> signs;
        while (token_.text == "!" || token_.text == "-") signs.push_back(advance().text);
        // The sign belongs to the literal, because 2^63 is not an int.
        const bool is_negative =
            !signs.empty() && signs.back() == "-" && token_.kind == Token::Kind::kInt;
        if (is_negative) signs.pop_back();
        Node node = suffixes(is_negative ? number(true) : primary());
        for (; !signs.empty(); signs.pop_back())
            node = make_operator(signs.back(), nodes_of(std::move(node)));
        return node;
    }

    Node suffixes(Node node) {
        while (true) {
            if (take("[")) {
                node = make_operator("[]", nodes_of(std::move(node), expression()));
                expect("]");
            } else if (take(".")) {
                node = member(std::move(node));
            } else {
                return node;
            }
        }
    }

    Node member(Node operand) {
        const bool is_word = token_.kind == Token::Kind::kWord;
        if (!is_word && token_.kind != Token::Kind::kQuotedName) return fail_to_find("a name");
        const Token name = advance();
        if (is_word && take("(")) {
            for (const auto& [macro_name, kind] : kMacros) {
                if (name.text == macro_name) return macro(macro_name, kind, std::move(operand));
            }
            return make_call(name.text, Function::kMethod, list(")", nodes_of(std::move(operand))));
        }
        Node key = text_constant(Type::kString, is_word ? name.text : name.content);
        // `has(a.b)` is `"b" in a`. It is recognized here, before `a.b` could be folded.
        if (nesting_ == has_nesting_ && token_.text == ")") {
            has_nesting_ = 0;
            return make_operator("has", nodes_of(std::move(key), std::move(operand)));
        }
        return make_operator("[]", nodes_of(std::move(operand), std::move(key)));
    }

    Node has(std::string_view where) {
        if (nesting_ == kNestingMax) return fail(where, "the expression is nested too deeply");
        const std::size_t outer = std::exchange(has_nesting_, ++nesting_);
        Node node = suffixes(primary());
        --nesting_;
        if (std::exchange(has_nesting_, outer) != 0)
            return fail(where, "has needs a field, as in has(a.b)");
        expect(")");
        return node;
    }

    Node macro(std::string_view name, NodeKind kind, Node range) {
        if (token_.kind != Token::Kind::kWord) return fail_to_find("a name for the element");
        const std::size_t slot = names_.size();
        names_.push_back(advance().text);
        tree_.slot_count = std::max(tree_.slot_count, names_.size());
        expect(",");
        std::vector<Node> children = nodes_of(std::move(range), expression());
        if (name == "filter") children.push_back({.kind = NodeKind::kSlot, .index = slot});
        if (name == "map" && take(",")) children.push_back(expression());
        if (name == "map" && children.size() == 2)
            children.insert(children.begin() + 1, {.constant = Value::boolean(true)});
        expect(")");
        names_.pop_back();
        return make({.kind = kind, .index = slot, .children = std::move(children)});
    }

    /// Parses the elements of a list, a map or a call up to `closer`, and appends them.
    std::vector<Node> list(std::string_view closer, std::vector<Node> elements = {}) {
        while (!take(closer)) {
            elements.push_back(expression());
            if (closer == "}") {
                expect(":");
                elements.push_back(expression());
            }
            if (take(",")) continue;
            expect(closer);
            break;
        }
        return elements;
    }

    Node primary() {
        using enum Token::Kind;
        if (token_.kind == kInt || token_.kind == kUint || token_.kind == kDouble)
            return number(false);
        if (token_.kind == kString) return text_constant(Type::kString, advance().content);
        if (token_.kind == kBytes) return text_constant(Type::kBytes, advance().content);
        if (token_.kind == kWord) return word(advance().text);
        if (take("[")) return make({.kind = NodeKind::kList, .children = list("]")});
        if (take("{")) return make({.kind = NodeKind::kMap, .children = list("}")});
        if (!take("(")) return fail_to_find("a value");
        Node node = expression();
        expect(")");
        return node;
    }

    Node number(bool is_negative) {
        const Token token = advance();
        std::string_view digits = token.text;
        if (token.kind == Token::Kind::kDouble) {
            if (const auto real = parse_as<double>(digits)) return {.constant = Value::real(*real)};
            // `from_chars` also fails for a number that rounds to zero.
            if (digits.contains('-')) return {.constant = Value::real(0)};
            return fail(token.text, "the number is out of range");
        }
        const bool is_unsigned = token.kind == Token::Kind::kUint;
        if (is_unsigned) digits.remove_suffix(1);
        const auto bits = digits.starts_with("0x") ? parse_as<std::uint64_t>(digits.substr(2), 16)
                                                   : parse_as<std::uint64_t>(digits);
        if (bits && is_unsigned) return {.constant = Value::unsigned_integer(*bits)};
        if (!bits || *bits > std::uint64_t{INT64_MAX} + (is_negative ? 1 : 0))
            return fail(token.text, "the number is out of range");
        return {.constant =
                    Value::integer(static_cast<std::int64_t>(is_negative ? -*bits : *bits))};
    }

    Node word(std::string_view name) {
        if (name == "null") return {};
        if (name == "true" || name == "false") return {.constant = Value::boolean(name == "true")};
        if (take("("))
            return name == "has" ? has(name) : make_call(name, Function::kGlobal, list(")"));
        // An inner macro's element hides an outer name.
        for (std::size_t slot = names_.size(); slot-- > 0;) {
            if (names_[slot] != name) continue;
            if (slot < tree_.variable_count) tree_.used_variables |= 1U << slot;
            return {.kind = NodeKind::kSlot, .index = slot};
        }
        std::string full(name);
        while (full.starts_with("google") && take(".")) full += '.' + std::string(advance().text);
        for (std::uint8_t type = 0; Type{type} != Type::kError; ++type) {
            if (name_of(Type{type}) == full) return {.constant = Value::type_value(Type{type})};
        }
        const auto as_string = [](std::string_view known) { return std::string(known); };
        return fail(name, std::string(name) +
                              " is not one of the variables: " + joined(names_, ", ", as_string));
    }

    Tree& tree_;
    std::string_view rest_;
    Token token_;
    /// By slot: the variables, and then the elements of the enclosing macros.
    std::vector<std::string_view> names_;
    std::size_t nesting_ = 0;
    /// The nesting of the argument of `has`, until its last field is parsed; otherwise 0.
    std::size_t has_nesting_ = 0;
    std::size_t pattern_bytes_ = 0;
    std::size_t pattern_instructions_ = 0;
    std::string error_;
};

}  // namespace

std::expected<void, std::string> parse_tree(Tree& tree,
                                            std::span<const std::string_view> variables) {
    return Parser(tree, variables).parse();
}

}  // namespace dlog::cel
