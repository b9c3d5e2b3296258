#include "builtins/engine/xpath_evaluator.h"

#include <algorithm>
#include <cmath>
#include <cstring>

#include "base/sqlstate.h"
#include "base/utf8.h"
#include "builtins/engine/xpath_text.h"
#include "duck/errors.h"

namespace dlog::duck::xpath {
namespace {

/// `std::string_view::find` takes quadratic time for some texts, and cannot be cancelled.
std::size_t find_linear(std::string_view text, std::string_view part) {
    if (part.empty()) return 0;
    const void* const found = ::memmem(text.data(), text.size(), part.data(), part.size());
    if (found == nullptr) return std::string_view::npos;
    return static_cast<std::size_t>(static_cast<const char*>(found) - text.data());
}

/// Limits concat(), which could repeat the whole document many times.
constexpr std::size_t kTextBytesMax = std::size_t{64} << 20;

/// Returns whether the axis yields nodes in document order (§2.4).
bool is_forward(Axis axis) {
    return axis != Axis::kAncestor && axis != Axis::kAncestorOrSelf && axis != Axis::kPreceding &&
           axis != Axis::kPrecedingSibling;
}

/// Converts a value to a boolean, as boolean() does (XPath 1.0 §4.3).
bool truth_of(const Value& value) {
    if (const auto* const nodes = std::get_if<Nodes>(&value)) return !nodes->empty();
    if (const auto* const text = std::get_if<std::string>(&value)) return !text->empty();
    if (const auto* const is_true = std::get_if<bool>(&value)) return *is_true;
    const double number = std::get<double>(value);
    return number != 0 && !std::isnan(number);
}

}  // namespace

Value Evaluator::evaluate(const Expression& expression, const Place& place) {
    steps_.count();
    switch (expression.kind) {
        case Kind::kNumber:
            return expression.number;
        case Kind::kText:
            return expression.text;
        case Kind::kCall:
            return call(expression, place);
        case Kind::kPath:
            return follow(expression, place);
        case Kind::kFilter: {
            Nodes nodes = nodes_of(expression.operands[0], place);
            for (std::size_t i = 1; i < expression.operands.size(); ++i)
                filter(expression.operands[i], nodes);
            return nodes;
        }
        case Kind::kUnion:
            return unite(expression, place);
        case Kind::kOr:
            return truth_of(expression.operands[0], place) ||
                   truth_of(expression.operands[1], place);
        case Kind::kAnd:
            return truth_of(expression.operands[0], place) &&
                   truth_of(expression.operands[1], place);
        case Kind::kNegate:
            return -number_of(expression.operands[0], place);
        default:
            if (expression.type == Type::kBoolean) return compare(expression, place);
            return compute(expression, place);
    }
}

// ---- Conversions (§3.2, §4.2 to §4.4)

std::string Evaluator::text_of(const Value& value) {
    if (const auto* const nodes = std::get_if<Nodes>(&value))
        return nodes->empty() ? std::string() : xpath::text_of(nodes->front(), steps_);
    if (const auto* const truth = std::get_if<bool>(&value)) return *truth ? "true" : "false";
    if (const auto* const number = std::get_if<double>(&value)) return number_to_string(*number);
    return std::get<std::string>(value);
}

double Evaluator::number_of(const Value& value) {
    if (const auto* const truth = std::get_if<bool>(&value)) return *truth ? 1 : 0;
    if (const auto* const number = std::get_if<double>(&value)) return *number;
    return parse_number(text_of(value));
}

bool Evaluator::truth_of(const Expression& expression, const Place& place) {
    return xpath::truth_of(evaluate(expression, place));
}

std::string Evaluator::text_of(const Expression& expression, const Place& place) {
    return text_of(evaluate(expression, place));
}

double Evaluator::number_of(const Expression& expression, const Place& place) {
    return number_of(evaluate(expression, place));
}

Nodes Evaluator::nodes_of(const Expression& expression, const Place& place) {
    return std::get<Nodes>(evaluate(expression, place));
}

// ---- Nodes

Nodes Evaluator::follow(const Expression& path, const Place& place) {
    Nodes nodes;
    if (path.is_absolute) {
        const pugi::xml_node near =
            place.node.attribute() ? place.node.parent() : place.node.node();
        nodes.emplace_back(near.root());
    } else if (path.operands.empty()) {
        nodes.push_back(place.node);
    } else {
        nodes = nodes_of(path.operands[0], place);
    }
    for (const Step& step : path.steps) nodes = take_step(step, nodes);
    return nodes;
}

Nodes Evaluator::take_step(const Step& step, const Nodes& from) {
    constexpr std::size_t kLeast = 4096;
    std::size_t sort_at = kLeast;
    Nodes all;
    for (const Node& node : from) {
        if (step.predicates.empty()) {
            select(step, node, steps_, all);
        } else {
            Nodes found;
            select(step, node, steps_, found);
            for (const Expression& predicate : step.predicates) filter(predicate, found);
            all.insert(all.end(), found.begin(), found.end());
        }
        if (from.size() == 1 && is_forward(step.axis)) return all;
        // Many context nodes may select the same nodes, so deduplicate periodically to bound
        // memory.
        if (all.size() < sort_at) continue;
        sort_nodes(all);
        sort_at = std::max(kLeast, 2 * all.size());
    }
    sort_nodes(all);
    return all;
}

void Evaluator::filter(const Expression& predicate, Nodes& nodes) {
    const std::size_t size = nodes.size();
    std::size_t kept = 0;
    for (std::size_t i = 0; i < size; ++i) {
        const Place place{.node = nodes[i], .position = i + 1, .size = size};
        const bool holds = predicate.type == Type::kNumber
                               ? number_of(predicate, place) == static_cast<double>(i + 1)
                               : truth_of(predicate, place);
        if (holds) nodes[kept++] = nodes[i];
    }
    nodes.resize(kept);
}

Nodes Evaluator::unite(const Expression& expression, const Place& place) {
    Nodes all;
    for (const Expression& operand : expression.operands) {
        const Nodes nodes = nodes_of(operand, place);
        all.insert(all.end(), nodes.begin(), nodes.end());
    }
    sort_nodes(all);
    return all;
}

// ---- Operators (§3.4, §3.5)

namespace {

template <class Left, class Right>
bool is_related(Kind relation, const Left& left, const Right& right) {
    switch (relation) {
        case Kind::kEqual:
            return left == right;
        case Kind::kNotEqual:
            return left != right;
        case Kind::kLess:
            return left < right;
        case Kind::kLessOrEqual:
            return left <= right;
        case Kind::kGreater:
            return left > right;
        default:
            return left >= right;
    }
}

}  // namespace

/// A comparison with a node-set is true if it holds for any node in the set.
template <class Holds>
bool Evaluator::compare(const Value& left, const Value& right, const Holds& holds) {
    const auto each = [&](const Value& value, const auto& use) {
        const auto* const nodes = std::get_if<Nodes>(&value);
        if (nodes == nullptr) return use(value);
        return std::ranges::any_of(*nodes, [&](const Node& node) {
            steps_.count();
            return use(Value(xpath::text_of(node, steps_)));
        });
    };
    return each(left, [&](const Value& one) {
        return each(right, [&](const Value& other) { return holds(one, other); });
    });
}

bool Evaluator::compare(const Expression& expression, const Place& place) {
    const Kind relation = expression.kind;
    const Value left = evaluate(expression.operands[0], place);
    const Value right = evaluate(expression.operands[1], place);
    const bool is_equality = relation == Kind::kEqual || relation == Kind::kNotEqual;
    // When compared with a boolean, a node-set is true if it is not empty.
    const bool has_nodes =
        std::holds_alternative<Nodes>(left) || std::holds_alternative<Nodes>(right);
    if ((is_equality || has_nodes) &&
        (std::holds_alternative<bool>(left) || std::holds_alternative<bool>(right)))
        return is_related(relation, xpath::truth_of(left), xpath::truth_of(right));
    return compare(left, right, [&](const Value& one, const Value& other) {
        const auto* const text = std::get_if<std::string>(&one);
        const auto* const other_text = std::get_if<std::string>(&other);
        if (is_equality && text != nullptr && other_text != nullptr)
            return is_related(relation, *text, *other_text);
        return is_related(relation, number_of(one), number_of(other));
    });
}

Value Evaluator::compute(const Expression& expression, const Place& place) {
    const double left = number_of(expression.operands[0], place);
    const double right = number_of(expression.operands[1], place);
    switch (expression.kind) {
        case Kind::kAdd:
            return left + right;
        case Kind::kSubtract:
            return left - right;
        case Kind::kMultiply:
            return left * right;
        case Kind::kDivide:
            return left / right;
        default:
            return std::fmod(left, right);
    }
}

// ---- Functions (§4)

Value Evaluator::call(const Expression& call, const Place& place) {
    const auto text = [&](std::size_t i) { return text_of(call.operands[i], place); };
    const auto number = [&](std::size_t i) { return number_of(call.operands[i], place); };
    switch (call.function) {
        case Function::kTrue:
            return true;
        case Function::kFalse:
            return false;
        case Function::kNot:
            return !truth_of(call.operands[0], place);
        case Function::kBoolean:
            return truth_of(call.operands[0], place);
        case Function::kLast:
            return static_cast<double>(place.size);
        case Function::kPosition:
            return static_cast<double>(place.position);
        case Function::kCount:
            return static_cast<double>(nodes_of(call.operands[0], place).size());
        case Function::kSum:
            return sum(nodes_of(call.operands[0], place));
        case Function::kCeiling:
            return std::ceil(number(0));
        case Function::kFloor:
            return std::floor(number(0));
        case Function::kRound:
            return round_half_up(number(0));
        case Function::kContains:
            return find_linear(text(0), text(1)) != std::string_view::npos;
        case Function::kStartsWith:
            return text(0).starts_with(text(1));
        case Function::kLang:
            return is_in_language(place.node, text(0));
        case Function::kId:
            // Only a DTD can declare ID attributes, and the DTD is ignored.
            return Nodes();
        case Function::kConcat:
        case Function::kSubstring:
        case Function::kSubstringAfter:
        case Function::kSubstringBefore:
        case Function::kTranslate:
            return call_on_text(call, place);
        default:
            return call_on_node(call, place);
    }
}

/// Evaluates the functions whose argument defaults to the context node.
Value Evaluator::call_on_node(const Expression& call, const Place& place) {
    const Value given =
        call.operands.empty() ? Value(Nodes{place.node}) : evaluate(call.operands[0], place);
    switch (call.function) {
        case Function::kNumber:
            return number_of(given);
        case Function::kString:
            return text_of(given);
        case Function::kStringLength:
            return static_cast<double>(count_characters(text_of(given)));
        case Function::kNormalizeSpace:
            return normalize_space(text_of(given));
        default:
            break;
    }
    const auto& nodes = std::get<Nodes>(given);
    if (nodes.empty()) return std::string();
    const std::string_view name = name_of(nodes.front());
    if (call.function == Function::kName) return std::string(name);
    if (call.function == Function::kLocalName) return std::string(name.substr(name.find(':') + 1));
    return std::string(namespace_of(nodes.front()));
}

std::string Evaluator::call_on_text(const Expression& call, const Place& place) {
    if (call.function == Function::kConcat) return concat(call, place);
    const std::string text = text_of(call.operands[0], place);
    if (call.function == Function::kSubstring) {
        const double start = round_half_up(number_of(call.operands[1], place));
        const double end = call.operands.size() == 2
                               ? HUGE_VAL
                               : start + round_half_up(number_of(call.operands[2], place));
        return std::string(substring(text, start, end));
    }
    const std::string other = text_of(call.operands[1], place);
    if (call.function == Function::kTranslate)
        return translate(text, other, text_of(call.operands[2], place));
    const std::size_t found = find_linear(text, other);
    if (found == std::string::npos) return {};
    return call.function == Function::kSubstringBefore ? text.substr(0, found)
                                                       : text.substr(found + other.size());
}

std::string Evaluator::concat(const Expression& call, const Place& place) {
    std::string all;
    for (const Expression& operand : call.operands) {
        all += text_of(operand, place);
        if (all.size() > kTextBytesMax)
            raise(sqlstate::kProgramLimitExceeded,
                  "the XPath expression builds a string that is too long");
    }
    return all;
}

double Evaluator::sum(const Nodes& nodes) {
    double all = 0;
    for (const Node& node : nodes) all += parse_number(xpath::text_of(node, steps_));
    return all;
}

}  // namespace dlog::duck::xpath
