#include "graphs/cypher/value.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>

#include "graphs/cypher/temporal.h"

namespace dlog::cypher {

namespace {

constexpr std::array<std::string_view, 12> kKindNames = {
    "null",  "a boolean", "an integer",     "a float", "a string",       "a list",
    "a map", "a node",    "a relationship", "a path",  "a date or time", "a duration"};

/// openCypher, "Orderability": the order of values of different kinds.
int rank(const Value& value) {
    switch (value.kind()) {
        case Kind::kMap:
            return 1;
        case Kind::kNode:
            return 2;
        case Kind::kRelationship:
            return 3;
        case Kind::kList:
            return 4;
        case Kind::kPath:
            return 5;
        case Kind::kTemporal:
            return 6 + static_cast<int>(value.temporal().kind);
        case Kind::kDuration:
            return 11;
        case Kind::kString:
            return 12;
        case Kind::kBoolean:
            return 13;
        case Kind::kInteger:
        case Kind::kFloat:
            return 14;
        case Kind::kNull:
            return 15;
    }
    return 0;
}

template <class T>
int three_way(const T& left, const T& right) {
    return left < right ? -1 : right < left ? 1 : 0;
}

/// Returns the rounding error of converting an integer to double, or 0 for a float.
std::int64_t lost_by_double(const Value& value) {
    const double shared = value.number();
    if (value.kind() != Kind::kInteger || std::abs(shared) < 0x1p53) return 0;
    if (shared >= 0x1p63) return value.integer() - INT64_MAX - 1;
    return value.integer() - static_cast<std::int64_t>(shared);
}

/// Compares exactly, even for integers that a double cannot represent.
int order_numbers(const Value& left, const Value& right) {
    if (left.kind() == Kind::kInteger && right.kind() == Kind::kInteger)
        return three_way(left.integer(), right.integer());
    const double a = left.number();
    const double b = right.number();
    if (std::isnan(a) || std::isnan(b)) return three_way(std::isnan(a), std::isnan(b));
    return a == b ? three_way(lost_by_double(left), lost_by_double(right)) : three_way(a, b);
}

/// Three-valued AND: false if any element differs, otherwise null if any is unknown.
void join(std::optional<bool>& all, std::optional<bool> one) {
    if (all == false) return;
    if (one != true) all = one;
}

std::optional<bool> equal_lists(const List& left, const List& right) {
    if (left.size() != right.size()) return false;
    std::optional<bool> all = true;
    for (std::size_t i = 0; i < left.size() && all != false; ++i)
        join(all, equals(left[i], right[i]));
    return all;
}

std::optional<bool> equal_maps(const Map& left, const Map& right) {
    const auto same_key = [](const auto& a, const auto& b) { return a.first == b.first; };
    if (!std::ranges::equal(left, right, same_key)) return false;
    std::optional<bool> all = true;
    for (auto a = left.begin(), b = right.begin(); a != left.end(); ++a, ++b)
        join(all, equals(a->second, b->second));
    return all;
}

std::vector<std::int64_t> ids_of(const Path& path) {
    std::vector<std::int64_t> ids = {path.nodes.front()->id};
    for (std::size_t i = 0; i < path.relationships.size(); ++i) {
        ids.push_back(path.relationships[i]->id);
        ids.push_back(path.nodes[i + 1]->id);
    }
    return ids;
}

template <class T>
int order_all(const T& left, const T& right) {
    auto a = left.begin();
    auto b = right.begin();
    for (; a != left.end() && b != right.end(); ++a, ++b)
        if (const int each = order(*a, *b); each != 0) return each;
    return three_way(left.size(), right.size());
}

int order_maps(const Map& left, const Map& right) {
    auto a = left.begin();
    auto b = right.begin();
    for (; a != left.end() && b != right.end(); ++a, ++b) {
        if (const int key = three_way(a->first, b->first); key != 0) return key;
        if (const int each = order(a->second, b->second); each != 0) return each;
    }
    return three_way(left.size(), right.size());
}

void add_part(Extent& whole, const Value& part) {
    const Extent inner = part.extent();
    whole.depth = std::max(whole.depth, inner.depth + 1);
    whole.count += inner.count + 1;
    whole.bytes += part.text_bytes();
}

void append_big_endian(std::string& to, std::uint64_t bits) {
    for (int shift = 56; shift >= 0; shift -= 8) to += static_cast<char>(bits >> shift);
}

void append_integer(std::string& to, std::int64_t value) {
    append_big_endian(to, static_cast<std::uint64_t>(value) ^ (std::uint64_t{1} << 63));
}

void append_double(std::string& to, double value) {
    if (value == 0) value = 0;  // -0.0 equals 0.0
    const auto bits =
        std::isnan(value) ? ~std::uint64_t{0} >> 1 : std::bit_cast<std::uint64_t>(value);
    append_big_endian(to, (bits >> 63) != 0 ? ~bits : bits | (std::uint64_t{1} << 63));
}

/// Escapes NUL bytes and appends a terminator that sorts before any continuation of the string.
void append_text(std::string& to, std::string_view text) {
    for (const char c : text) {
        to += c;
        if (c == '\0') to += '\xff';
    }
    to.append(2, '\0');
}

void append_number(std::string& to, const Value& value) {
    append_double(to, value.number());
    append_integer(to, lost_by_double(value));
}

void append_key(std::string& to, const Value& value) {
    to += static_cast<char>(rank(value));
    switch (value.kind()) {
        case Kind::kNull:
            break;
        case Kind::kBoolean:
            to += value.boolean() ? '\1' : '\0';
            break;
        case Kind::kInteger:
        case Kind::kFloat:
            append_number(to, value);
            break;
        case Kind::kString:
            append_text(to, value.text());
            break;
        case Kind::kList:
            for (const Value& each : value.list()) append_key(to, each);
            to += '\0';
            break;
        case Kind::kMap:
            for (const auto& [key, each] : value.map()) {
                to += '\1';
                append_text(to, key);
                append_key(to, each);
            }
            to += '\0';
            break;
        case Kind::kNode:
            append_integer(to, value.node()->id);
            break;
        case Kind::kRelationship:
            append_integer(to, value.relationship()->id);
            break;
        case Kind::kPath:
            for (const std::int64_t id : ids_of(value.path())) {
                to += '\1';
                append_integer(to, id);
            }
            to += '\0';
            break;
        case Kind::kTemporal: {
            const Moment moment = moment_of(value.temporal());
            append_integer(to, moment.days);
            append_integer(to, moment.nanos);
            append_integer(to, value.temporal().nanos);
            break;
        }
        case Kind::kDuration: {
            const Duration& length = value.duration();
            append_integer(to, average_seconds(length));
            append_integer(to, length.nanos);
            append_integer(to, length.months);
            append_integer(to, length.days);
            break;
        }
    }
}

}  // namespace

Value::Value(List list) {
    Extent extent{.depth = 1};
    for (const Value& each : list) add_part(extent, each);
    data_ = std::make_shared<const Container<List>>(Container<List>{std::move(list), extent});
}

Value::Value(Map map) {
    Extent extent{.depth = 1};
    for (const auto& [name, each] : map) add_part(extent, each);
    data_ = std::make_shared<const Container<Map>>(Container<Map>{std::move(map), extent});
}

Value::Value(Path path) : data_(std::make_shared<const Path>(std::move(path))) {}

bool Node::has_label(std::string_view label) const {
    return std::ranges::find(labels, label) != labels.end();
}

std::string_view describe(Kind kind) {
    return kKindNames[static_cast<std::size_t>(kind)];
}

std::optional<bool> equals(const Value& left, const Value& right) {
    if (left.is_null() || right.is_null()) return std::nullopt;
    if (left.is_number() && right.is_number()) {
        if (std::isnan(left.number()) || std::isnan(right.number())) return false;
        return order_numbers(left, right) == 0;
    }
    if (left.kind() != right.kind()) return false;
    switch (left.kind()) {
        case Kind::kList:
            return equal_lists(left.list(), right.list());
        case Kind::kMap:
            return equal_maps(left.map(), right.map());
        case Kind::kDuration:
            return left.duration() == right.duration();
        default:
            return order(left, right) == 0;
    }
}

int order(const Value& left, const Value& right) {
    if (const int kinds = three_way(rank(left), rank(right)); kinds != 0) return kinds;
    switch (left.kind()) {
        case Kind::kNull:
            return 0;
        case Kind::kBoolean:
            return three_way(left.boolean(), right.boolean());
        case Kind::kInteger:
        case Kind::kFloat:
            return order_numbers(left, right);
        case Kind::kString:
            return three_way(left.text(), right.text());
        case Kind::kList:
            return order_all(left.list(), right.list());
        case Kind::kMap:
            return order_maps(left.map(), right.map());
        case Kind::kNode:
            return three_way(left.node()->id, right.node()->id);
        case Kind::kRelationship:
            return three_way(left.relationship()->id, right.relationship()->id);
        case Kind::kPath:
            return three_way(ids_of(left.path()), ids_of(right.path()));
        default:
            return three_way(sort_key(left), sort_key(right));
    }
}

std::optional<int> compare(const Value& left, const Value& right, bool& is_unordered) {
    if (left.is_null() || right.is_null()) return std::nullopt;
    if (left.is_number() && right.is_number()) {
        is_unordered = std::isnan(left.number()) || std::isnan(right.number());
        return order_numbers(left, right);
    }
    if (left.kind() != right.kind()) return std::nullopt;
    switch (left.kind()) {
        case Kind::kBoolean:
        case Kind::kString:
            return order(left, right);
        case Kind::kTemporal:
            if (left.temporal().kind != right.temporal().kind) return std::nullopt;
            return order(left, right);
        case Kind::kList: {
            const List& a = left.list();
            const List& b = right.list();
            for (std::size_t i = 0; i < std::min(a.size(), b.size()); ++i) {
                const auto is_equal = equals(a[i], b[i]);
                if (!is_equal) return std::nullopt;
                if (!*is_equal) return compare(a[i], b[i], is_unordered);
            }
            return three_way(a.size(), b.size());
        }
        default:
            return std::nullopt;
    }
}

std::string sort_key(const Value& value) {
    std::string key;
    append_key(key, value);
    return key;
}

}  // namespace dlog::cypher
