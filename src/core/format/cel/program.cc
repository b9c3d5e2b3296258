#include "cel/program.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "cel/operators.h"
#include "cel/tree.h"

namespace dlog::cel {

namespace {

/// Combines the operands of `&&`, `||`, `all` or `exists`. These are commutative: an operand that
/// decides the result hides the errors of the others.
class Junction {
  public:
    explicit Junction(bool deciding) : deciding_(deciding), result_(Value::boolean(!deciding)) {}

    /// Returns false once the result is decided. The operand is a bool or an error.
    bool add(Value operand) {
        const bool decides = !operand.is_error() && operand.as_bool() == deciding_;
        if (decides || !result_.is_error()) result_ = operand;
        return !decides;
    }
    [[nodiscard]] Value result() const { return result_; }

  private:
    bool deciding_;
    Value result_;
};

class Evaluator {
  public:
    Evaluator(const Tree& tree, const Variables* variables, Evaluation& evaluation)
        : tree_(tree),
          variables_(variables),
          evaluation_(evaluation),
          slots_(evaluation.allocate<Value>(variables == nullptr ? 0 : tree.slot_count)),
          unloaded_(tree.used_variables) {}

    /// Small enough to be inlined, so that the leaves of the tree cost no call.
    Value evaluate(const Node& node) {
        if (!evaluation_.charge(1)) return exhausted();
        if (node.kind == Node::Kind::kConstant) return node.constant;
        if (node.kind == Node::Kind::kSlot) return slot(node.index);
        return node.kind == Node::Kind::kCall ? call(node) : special_form(node);
    }

  private:
    [[gnu::noinline]] Value special_form(const Node& node) {
        switch (node.kind) {
            case Node::Kind::kMatches:
                return match(evaluate(node.children[0]), tree_.patterns[node.index]);
            case Node::Kind::kAnd:
            case Node::Kind::kOr:
                return junction(node);
            case Node::Kind::kConditional: {
                const Value choice = condition(node.children[0]);
                return choice.is_error() ? choice
                                         : evaluate(node.children[choice.as_bool() ? 1 : 2]);
            }
            case Node::Kind::kList:
            case Node::Kind::kMap:
                return container(node);
            default:
                return macro(node);
        }
    }

    Value slot(std::size_t index) {
        if (index < tree_.variable_count && (unloaded_ >> index & 1) != 0) {
            unloaded_ &= ~(1U << index);
            slots_[index] = variables_->get(index, evaluation_);
        }
        return slots_[index];
    }

    /// Returns a bool or an error.
    Value condition(const Node& node) {
        const Value value = evaluate(node);
        if (value.is(Type::kBool) || value.is_error()) return value;
        return error_about("a condition has the type ", name_of(value.type()), evaluation_);
    }

    [[gnu::noinline]] Value call(const Node& node) {
        std::array<Value, kArgumentsMax> values;
        for (std::size_t i = 0; i < node.children.size(); ++i) {
            values[i] = evaluate(node.children[i]);
            if (values[i].is_error()) return values[i];
        }
        const Arguments arguments(values.data(), node.children.size());
        const Value result = node.function->call(arguments, evaluation_);
        if (!result.is_error() || !result.text().empty()) return result;
        return no_overload(node.function->name, arguments, evaluation_);
    }

    Value match(Value text, const pattern::Search& search) {
        if (text.is_error()) return text;
        if (!text.is(Type::kString)) return no_overload("matches", {&text, 1}, evaluation_);
        // The worst case is charged, because the actual time depends on RE2's cache, and a result
        // must not.
        if (!evaluation_.charge(kConversionSteps + text.text().size() * search.program_size() / 2))
            return exhausted();
        return Value::boolean(search.find(text.text(), 0, {}));
    }

    Value junction(const Node& node) {
        Junction junction(node.kind == Node::Kind::kOr);
        for (const Node& child : node.children) {
            if (!junction.add(condition(child))) break;
        }
        return junction.result();
    }

    Value container(const Node& node) {
        const std::span<Value> values = evaluation_.allocate<Value>(node.children.size());
        for (std::size_t i = 0; i < values.size(); ++i) {
            values[i] = evaluate(node.children[i]);
            if (values[i].is_error()) return values[i];
        }
        return node.kind == Node::Kind::kList ? Value::list(values) : make_map(values, evaluation_);
    }

    Value macro(const Node& node) {
        const Value range = expand(evaluate(node.children[0]), evaluation_);
        if (range.is_error()) return range;
        if (!range.is(Type::kList) && !range.is(Type::kMap))
            return error_about("cannot iterate over ", name_of(range.type()), evaluation_);
        const bool is_junction = node.kind == Node::Kind::kAll || node.kind == Node::Kind::kExists;
        Junction junction(node.kind == Node::Kind::kExists);
        Growing<Value> results;
        std::size_t count = 0;
        for (std::size_t i = 0; i < range.elements().size(); i += range.is(Type::kMap) ? 2 : 1) {
            slots_[node.index] = range.elements()[i];
            const Value holds = condition(node.children[1]);
            if (evaluation_.is_exhausted()) return exhausted();
            if (is_junction && !junction.add(holds)) break;
            if (is_junction) continue;
            if (holds.is_error()) return holds;
            if (!holds.as_bool()) continue;
            ++count;
            if (node.kind != Node::Kind::kTransform) continue;
            results.push(evaluate(node.children[2]), evaluation_);
            if (results.all().back().is_error()) return results.all().back();
        }
        if (node.kind == Node::Kind::kTransform) return Value::list(results.all());
        return is_junction ? junction.result() : Value::boolean(count == 1);
    }

    const Tree& tree_;
    const Variables* variables_;
    Evaluation& evaluation_;
    std::span<Value> slots_;
    std::uint32_t unloaded_;  ///< a bit for each variable
};

bool may_give_bool(const Node& node) {
    switch (node.kind) {
        case Node::Kind::kConstant:
            return node.constant.is(Type::kBool);
        case Node::Kind::kCall:
            return node.function->may_be_bool;
        case Node::Kind::kConditional:
            return may_give_bool(node.children[1]) || may_give_bool(node.children[2]);
        case Node::Kind::kList:
        case Node::Kind::kMap:
        case Node::Kind::kTransform:
            return false;
        default:
            return true;
    }
}

}  // namespace

Value evaluate_tree(const Tree& tree, const Node& node, const Variables* variables,
                    Evaluation& evaluation) {
    const Value result = Evaluator(tree, variables, evaluation).evaluate(node);
    return evaluation.is_exhausted() ? exhausted() : result;
}

std::expected<Program, std::string> Program::compile(std::string_view text,
                                                     std::span<const std::string_view> variables,
                                                     std::size_t bytes_max) {
    DLOG_ASSERT(variables.size() <= kVariablesMax, variables.size());
    if (text.size() > bytes_max) {
        return unexpected("the expression has " + std::to_string(text.size()) +
                          " bytes, and may have at most " + std::to_string(bytes_max));
    }
    if (!is_utf8(text)) return unexpected("the expression is not valid UTF-8");
    auto tree = std::make_shared<Tree>(text);
    DLOG_TRY(parse_tree(*tree, variables));
    Program program;
    program.tree_ = std::move(tree);
    return program;
}

Value Program::evaluate(const Variables& variables, Evaluation& evaluation) const {
    return evaluate_tree(*tree_, tree_->root, &variables, evaluation);
}

std::expected<bool, std::string> Program::test(const Variables& variables,
                                               Evaluation& evaluation) const {
    const Value result = evaluate(variables, evaluation);
    if (result.is(Type::kBool)) return result.as_bool();
    if (result.is_error()) return unexpected(std::string(result.text()));
    return unexpected("the result has the type " + std::string(name_of(result.type())) +
                      ", not bool");
}

const std::string& Program::text() const {
    return tree_->text;
}

bool Program::uses(std::size_t variable) const {
    return (tree_->used_variables >> variable & 1) != 0;
}

bool Program::may_be_bool() const {
    return may_give_bool(tree_->root);
}

std::size_t Program::pattern_count() const {
    return tree_->patterns.size();
}

}  // namespace dlog::cel
