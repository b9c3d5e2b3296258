#include "builtins/engine/json_path.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <optional>
#include <utility>

#include "base/sqlstate.h"
#include "base/utf8.h"
#include "duck/errors.h"
#include "duck/types/json_values.h"

namespace dlog::duck {
namespace {

using namespace duckdb_yyjson;  // NOLINT(google-build-using-namespace): a C library, wrapped

/// Repeated selectors, as in $[0,0][0,0][0,0], multiply the number of matches.
constexpr std::size_t kMatchesMax = std::size_t{4} << 20;
constexpr std::uint32_t kStepsBetweenChecks = 4096;
constexpr std::size_t kExpressionsMax = 100;

/// Converts an I-Regexp to RE2, whose dot differs (RFC 9485 §5.3). DuckDB's wrapper ignores case by
/// default.
std::string to_re2(std::string_view pattern) {
    std::string text = "(?-i:";
    bool is_in_class = false;
    for (std::size_t i = 0; i < pattern.size(); ++i) {
        const char c = pattern[i];
        if (c == '.' && !is_in_class) {
            text += "[^\\n\\r]";
            continue;
        }
        text += c;
        if (c == '\\' && i + 1 < pattern.size()) text += pattern[++i];
        if (c == '[') is_in_class = true;
        if (c == ']') is_in_class = false;
    }
    return text + ')';
}

using Members = std::vector<std::pair<std::string_view, yyjson_val*>>;

/// Sorts members by name, and duplicate names by position.
Members sorted_members(yyjson_val* object) {
    Members members;
    for_each_child(object, [&](yyjson_val* value) {
        members.emplace_back(text_of(value - 1), value);
        return true;
    });
    std::ranges::sort(members);
    return members;
}

}  // namespace

bool JsonPathFinder::Matches::add(Node* node) {
    if (count == 0) first = node;
    if (++count > kMatchesMax)
        raise(sqlstate::kProgramLimitExceeded, "the path selects more than " +
                                                   std::to_string(kMatchesMax) +
                                                   " values in one document");
    if (all != nullptr) all->push_back(node);
    return count < most;
}

void JsonPathFinder::find(const jsonpath::Query& query, Node* root, std::size_t most,
                          std::vector<Node*>& found) {
    root_ = root;
    Matches matches{.most = most, .all = &found};
    select({query, 0, matches}, root);
}

void JsonPathFinder::count_step() {
    if (++steps_ % kStepsBetweenChecks == 0 && context_.IsInterrupted())
        throw duckdb::InterruptException();
}

bool JsonPathFinder::select(const Rest& rest, Node* node) {
    count_step();
    if (rest.segment == rest.query.segments.size()) return rest.matches.add(node);
    const jsonpath::Segment& segment = rest.query.segments[rest.segment];
    const Rest next{rest.query, rest.segment + 1, rest.matches};
    // yyjson stores a value's descendants right after it in document order, so no stack is needed.
    // The range includes member names, which are skipped.
    const Node* const end = segment.is_descendant ? unsafe_yyjson_get_next(node) : node + 1;
    for (Node* at = node; at < end; ++at) {
        if (!yyjson_is_ctn(at)) continue;
        if (at != node) count_step();
        for (const jsonpath::Selector& selector : segment.selectors)
            if (!std::visit([&](const auto& each) { return take(each, at, next); }, selector))
                return false;
    }
    return true;
}

bool JsonPathFinder::take(const jsonpath::Name& name, Node* node, const Rest& rest) {
    Node* const value = yyjson_obj_getn(node, name.text.data(), name.text.size());
    return value == nullptr || select(rest, value);
}

bool JsonPathFinder::take(const jsonpath::Wildcard& /*all*/, Node* node, const Rest& rest) {
    return for_each_child(node, [&](Node* child) { return select(rest, child); });
}

namespace {

yyjson_val* element_at(yyjson_val* array, std::int64_t index) {
    const auto size = static_cast<std::int64_t>(yyjson_arr_size(array));
    if (index < 0) index += size;
    return index < 0 || index >= size ? nullptr
                                      : yyjson_arr_get(array, static_cast<std::size_t>(index));
}

}  // namespace

bool JsonPathFinder::take(const jsonpath::Index& index, Node* node, const Rest& rest) {
    Node* const value = element_at(node, index.value);
    return value == nullptr || select(rest, value);
}

/// Applies an array slice selector (RFC 9535 §2.3.4.2.2).
bool JsonPathFinder::take(const jsonpath::Slice& slice, Node* node, const Rest& rest) {
    if (!yyjson_is_arr(node) || slice.step == 0) return true;
    const auto size = static_cast<std::int64_t>(yyjson_arr_size(node));
    const bool is_forward = slice.step > 0;
    const std::int64_t lowest = is_forward ? 0 : -1;
    const auto bound = [&](std::optional<std::int64_t> given, std::int64_t otherwise) {
        if (!given) return otherwise;
        return std::clamp(*given < 0 ? *given + size : *given, lowest, size + lowest);
    };
    const std::int64_t start = bound(slice.start, is_forward ? 0 : size - 1);
    const std::int64_t end = bound(slice.end, is_forward ? size : -1);
    if (is_forward ? start >= end : start <= end) return true;
    std::vector<Node*> elements;
    elements.reserve(static_cast<std::size_t>(size));
    for_each_child(node, [&](Node* child) {
        elements.push_back(child);
        return true;
    });
    for (std::int64_t i = start; is_forward ? i < end : i > end; i += slice.step)
        if (!select(rest, elements[static_cast<std::size_t>(i)])) return false;
    return true;
}

bool JsonPathFinder::take(const jsonpath::Filter& filter, Node* node, const Rest& rest) {
    return for_each_child(node, [&](Node* child) {
        count_step();
        return !holds(*filter.condition, child) || select(rest, child);
    });
}

bool JsonPathFinder::holds(const jsonpath::Condition& condition, Node* node) {
    return condition.is_negated !=
           std::visit([&](const auto& each) { return test(each, node); }, condition.test);
}

bool JsonPathFinder::test(const jsonpath::Operand& operand, Node* node) {
    const auto* const query = std::get_if<jsonpath::Query>(&operand.value);
    if (query == nullptr) return matches_pattern(std::get<jsonpath::Call>(operand.value), node);
    if (query->is_singular) return find_single(*query, node) != nullptr;
    return select_for(*query, node, 1).count > 0;
}

bool JsonPathFinder::test(const jsonpath::Junction& junction, Node* node) {
    const auto is_true = [&](const jsonpath::Condition& part) { return holds(part, node); };
    return junction.is_any ? std::ranges::any_of(junction.parts, is_true)
                           : std::ranges::all_of(junction.parts, is_true);
}

bool JsonPathFinder::test(const jsonpath::Comparison& comparison, Node* node) {
    const Value left = value_of(comparison.left, node);
    const Value right = value_of(comparison.right, node);
    switch (comparison.relation) {
        case jsonpath::Relation::kEqual:
            return is_equal(left, right);
        case jsonpath::Relation::kNotEqual:
            return !is_equal(left, right);
        case jsonpath::Relation::kLess:
            return is_less(left, right);
        case jsonpath::Relation::kLessOrEqual:
            return is_less(left, right) || is_equal(left, right);
        case jsonpath::Relation::kGreater:
            return is_less(right, left);
        case jsonpath::Relation::kGreaterOrEqual:
            return is_less(right, left) || is_equal(left, right);
    }
    return false;
}

/// match() and search(). They return false for a non-string argument or an invalid pattern.
bool JsonPathFinder::matches_pattern(const jsonpath::Call& call, Node* node) {
    const Value subject = value_of(call.arguments[0], node);
    const Value pattern = value_of(call.arguments[1], node);
    const auto* const text = std::get_if<std::string_view>(&subject);
    const auto* const expression_text = std::get_if<std::string_view>(&pattern);
    if (text == nullptr || expression_text == nullptr) return false;
    const duckdb_re2::Regex& regex = expression(*expression_text);
    duckdb_re2::Match match;
    return call.function == jsonpath::Function::kMatch
               ? duckdb_re2::RegexMatch(text->data(), text->data() + text->size(), match, regex)
               : duckdb_re2::RegexSearch(std::string(*text), match, regex);
}

const duckdb_re2::Regex& JsonPathFinder::expression(std::string_view pattern) {
    const auto known = expressions_.find(pattern);
    if (known != expressions_.end()) return known->second;
    if (expressions_.size() == kExpressionsMax) expressions_.clear();
    return expressions_.emplace(pattern, duckdb_re2::Regex(to_re2(pattern))).first->second;
}

JsonPathFinder::Matches JsonPathFinder::select_for(const jsonpath::Query& query, Node* node,
                                                   std::size_t most) {
    Matches matches{.most = most};
    select({query, 0, matches}, query.is_relative ? node : root_);
    return matches;
}

/// A fast path of `select_for` for singular queries, as in most filters. Returns null if no match.
JsonPathFinder::Node* JsonPathFinder::find_single(const jsonpath::Query& query, Node* node) {
    Node* at = query.is_relative ? node : root_;
    for (const jsonpath::Segment& segment : query.segments) {
        const auto* const name = std::get_if<jsonpath::Name>(&segment.selectors[0]);
        at = name != nullptr
                 ? yyjson_obj_getn(at, name->text.data(), name->text.size())
                 : element_at(at, std::get<jsonpath::Index>(segment.selectors[0]).value);
        if (at == nullptr) return nullptr;
    }
    return at;
}

JsonPathFinder::Value JsonPathFinder::value_of(const jsonpath::Operand& operand, Node* node) {
    if (const auto* const literal = std::get_if<jsonpath::Literal>(&operand.value))
        return value_of(*literal);
    if (const auto* const query = std::get_if<jsonpath::Query>(&operand.value))
        return value_of(find_single(*query, node));
    return value_of(std::get<jsonpath::Call>(operand.value), node);
}

JsonPathFinder::Value JsonPathFinder::value_of(const jsonpath::Literal& literal) {
    return std::visit(
        [](const auto& value) -> Value {
            if constexpr (std::is_same_v<std::decay_t<decltype(value)>, std::string>) {
                return std::string_view(value);
            } else {
                return value;
            }
        },
        literal);
}

JsonPathFinder::Value JsonPathFinder::value_of(Node* node) {
    switch (yyjson_get_type(node)) {
        case YYJSON_TYPE_NULL:
            return std::monostate();
        case YYJSON_TYPE_BOOL:
            return unsafe_yyjson_get_bool(node);
        case YYJSON_TYPE_RAW: {
            // Numbers are compared as integers if they fit in 64 bits.
            const std::string text(text_of(node));
            std::int64_t whole = 0;
            const char* const end = text.data() + text.size();
            const auto read = std::from_chars(text.data(), end, whole);
            if (read.ec == std::errc() && read.ptr == end) return whole;
            return std::strtod(text.c_str(), nullptr);
        }
        case YYJSON_TYPE_STR:
            return text_of(node);
        case YYJSON_TYPE_ARR:
        case YYJSON_TYPE_OBJ:
            return node;
        default:
            return Nothing();
    }
}

/// Evaluates a function call in a filter (RFC 9535 §2.4.4 to §2.4.8).
JsonPathFinder::Value JsonPathFinder::value_of(const jsonpath::Call& call, Node* node) {
    const jsonpath::Operand& argument = call.arguments[0];
    if (call.function == jsonpath::Function::kLength) {
        const Value value = value_of(argument, node);
        if (const auto* const text = std::get_if<std::string_view>(&value))
            return static_cast<std::int64_t>(count_characters(*text));
        if (const auto* const holder = std::get_if<Node*>(&value))
            return static_cast<std::int64_t>(unsafe_yyjson_get_len(*holder));
        return Nothing();
    }
    const auto& query = std::get<jsonpath::Query>(argument.value);
    if (call.function == jsonpath::Function::kCount)
        return static_cast<std::int64_t>(select_for(query, node, SIZE_MAX).count);
    const Matches matches = select_for(query, node, 2);
    return matches.count == 1 ? value_of(matches.first) : Nothing();
}

namespace {

template <class Value>
std::optional<double> number_of(const Value& value) {
    if (const auto* const whole = std::get_if<std::int64_t>(&value))
        return static_cast<double>(*whole);
    if (const auto* const real = std::get_if<double>(&value)) return *real;
    return std::nullopt;
}

}  // namespace

bool JsonPathFinder::is_equal(const Value& left, const Value& right) {
    if (left.index() != right.index()) {
        const auto number = number_of(left);
        return number && number == number_of(right);
    }
    if (const auto* const node = std::get_if<Node*>(&left))
        return is_same_tree(*node, std::get<Node*>(right));
    return std::visit(
        [&](const auto& value) {
            using Type = std::decay_t<decltype(value)>;
            if constexpr (std::is_same_v<Type, Nothing>) {
                return true;
            } else {
                return value == std::get<Type>(right);
            }
        },
        left);
}

/// Only numbers and strings are ordered (RFC 9535 §2.3.5.2.2). UTF-8 bytes sort in code point
/// order.
bool JsonPathFinder::is_less(const Value& left, const Value& right) {
    if (left.index() == right.index()) {
        if (const auto* const whole = std::get_if<std::int64_t>(&left))
            return *whole < std::get<std::int64_t>(right);
        if (const auto* const text = std::get_if<std::string_view>(&left))
            return *text < std::get<std::string_view>(right);
    }
    const auto number = number_of(left);
    const auto other = number_of(right);
    return number && other && *number < *other;
}

/// Compares arrays and objects without recursion, since a document may be nested to any depth.
bool JsonPathFinder::is_same_tree(Node* left, Node* right) {
    std::vector<std::pair<Node*, Node*>> pairs{{left, right}};
    while (!pairs.empty()) {
        const auto [a, b] = pairs.back();
        pairs.pop_back();
        count_step();
        if (!yyjson_is_ctn(a) || !yyjson_is_ctn(b)) {
            if (!is_equal(value_of(a), value_of(b))) return false;
            continue;
        }
        if (yyjson_get_type(a) != yyjson_get_type(b) ||
            unsafe_yyjson_get_len(a) != unsafe_yyjson_get_len(b))
            return false;
        if (yyjson_is_arr(a)) {
            Node* other = unsafe_yyjson_get_first(b);
            for_each_child(a, [&](Node* child) {
                pairs.emplace_back(child, other);
                other = unsafe_yyjson_get_next(other);
                return true;
            });
            continue;
        }
        const Members members = sorted_members(a);
        const Members others = sorted_members(b);
        for (std::size_t i = 0; i < members.size(); ++i) {
            if (members[i].first != others[i].first) return false;
            pairs.emplace_back(members[i].second, others[i].second);
        }
    }
    return true;
}

}  // namespace dlog::duck
