/// Cypher's runtime values, used for both properties and query results.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace dlog::cypher {

class Value;
using List = std::vector<Value>;
using Map = std::map<std::string, Value, std::less<>>;

struct Node;
struct Relationship;
struct Path;
/// Shared by all values that refer to the same element, so that they all see the effect of SET.
using NodePtr = std::shared_ptr<Node>;
using RelationshipPtr = std::shared_ptr<Relationship>;

enum class TemporalKind : std::uint8_t { kDate, kLocalTime, kTime, kLocalDateTime, kDateTime };

/// A date, a time of day or both, in local (wall clock) time.
struct Temporal {
    TemporalKind kind = TemporalKind::kDate;
    std::int64_t days = 0;            ///< since 1970-01-01
    std::int64_t nanos = 0;           ///< since midnight
    std::int32_t offset_seconds = 0;  ///< east of UTC
    std::string zone = {};            ///< "Europe/Stockholm"; empty if only the offset is known

    [[nodiscard]] bool has_date() const {
        return kind != TemporalKind::kLocalTime && kind != TemporalKind::kTime;
    }
    [[nodiscard]] bool has_time() const { return kind != TemporalKind::kDate; }
    [[nodiscard]] bool has_offset() const {
        return kind == TemporalKind::kTime || kind == TemporalKind::kDateTime;
    }
};

/// Months and days have no fixed length, so they are stored separately from seconds.
struct Duration {
    std::int64_t months = 0;
    std::int64_t days = 0;
    std::int64_t seconds = 0;
    std::int64_t nanos = 0;  ///< 0 to 999,999,999, even if `seconds` is negative

    bool operator==(const Duration&) const = default;
};

/// In the order of the variant's alternatives.
enum class Kind : std::uint8_t {
    kNull,
    kBoolean,
    kInteger,
    kFloat,
    kString,
    kList,
    kMap,
    kNode,
    kRelationship,
    kPath,
    kTemporal,
    kDuration,
};

/// The logical size of a value. A shared part counts once per occurrence, although it is stored
/// once.
struct Extent {
    std::size_t depth = 0;  ///< nesting depth of lists and maps
    std::size_t count = 0;  ///< number of nested values
    std::size_t bytes = 0;  ///< total `text_bytes` of nested values
};

/// Cheap to copy, since large contents are shared and immutable.
class Value {
  public:
    Value() = default;
    template <std::same_as<bool> T>
    explicit Value(T value) : data_(value) {}
    template <std::same_as<std::int64_t> T>
    explicit Value(T value) : data_(value) {}
    template <std::same_as<double> T>
    explicit Value(T value) : data_(value) {}
    explicit Value(std::string text) : data_(std::move(text)) {}
    explicit Value(std::string_view text) : data_(std::string(text)) {}
    explicit Value(List list);
    explicit Value(Map map);
    explicit Value(NodePtr node) : data_(std::move(node)) {}
    explicit Value(RelationshipPtr relationship) : data_(std::move(relationship)) {}
    explicit Value(Path path);
    explicit Value(Temporal temporal)
        : data_(std::make_shared<const Temporal>(std::move(temporal))) {}
    explicit Value(Duration duration) : data_(duration) {}
    /// Wraps a three-valued result. nullopt becomes null.
    explicit Value(std::optional<bool> truth) {
        if (truth) data_ = *truth;
    }

    [[nodiscard]] Kind kind() const { return static_cast<Kind>(data_.index()); }
    [[nodiscard]] bool is_null() const { return kind() == Kind::kNull; }
    [[nodiscard]] bool is_number() const {
        return kind() == Kind::kInteger || kind() == Kind::kFloat;
    }
    [[nodiscard]] bool is_true() const {
        const bool* const value = std::get_if<bool>(&data_);
        return value != nullptr && *value;
    }
    [[nodiscard]] Extent extent() const {
        if (const auto* const list = std::get_if<ListPtr>(&data_)) return (*list)->extent;
        if (const auto* const map = std::get_if<MapPtr>(&data_)) return (*map)->extent;
        return {};
    }

    /// Returns the string memory owned by this value. Lists and maps that are shared with other
    /// values count as 0.
    [[nodiscard]] std::size_t text_bytes() const {
        if (const auto* const text = std::get_if<std::string>(&data_)) return text->size();
        const auto* const list = std::get_if<ListPtr>(&data_);
        if (list != nullptr && list->use_count() == 1) return (*list)->extent.bytes;
        const auto* const map = std::get_if<MapPtr>(&data_);
        return map != nullptr && map->use_count() == 1 ? (*map)->extent.bytes : 0;
    }

    // Each accessor requires the matching `kind`.
    [[nodiscard]] bool boolean() const { return std::get<bool>(data_); }
    [[nodiscard]] std::int64_t integer() const { return std::get<std::int64_t>(data_); }
    /// Converts an integer to double.
    [[nodiscard]] double number() const {
        return kind() == Kind::kInteger ? static_cast<double>(integer()) : std::get<double>(data_);
    }
    [[nodiscard]] const std::string& text() const { return std::get<std::string>(data_); }
    [[nodiscard]] const List& list() const { return std::get<ListPtr>(data_)->all; }
    [[nodiscard]] const Map& map() const { return std::get<MapPtr>(data_)->all; }
    [[nodiscard]] const NodePtr& node() const { return std::get<NodePtr>(data_); }
    [[nodiscard]] const RelationshipPtr& relationship() const {
        return std::get<RelationshipPtr>(data_);
    }
    [[nodiscard]] const Path& path() const { return *std::get<PathPtr>(data_); }
    [[nodiscard]] const Temporal& temporal() const { return *std::get<TemporalPtr>(data_); }
    [[nodiscard]] const Duration& duration() const { return std::get<Duration>(data_); }

  private:
    template <class T>
    struct Container {
        T all;
        Extent extent;
    };
    using ListPtr = std::shared_ptr<const Container<List>>;
    using MapPtr = std::shared_ptr<const Container<Map>>;
    using PathPtr = std::shared_ptr<const Path>;
    using TemporalPtr = std::shared_ptr<const Temporal>;

    std::variant<std::monostate, bool, std::int64_t, double, std::string, ListPtr, MapPtr, NodePtr,
                 RelationshipPtr, PathPtr, TemporalPtr, Duration>
        data_;
};

struct Node {
    std::int64_t id = 0;
    std::vector<std::string> labels = {};  ///< sorted, without duplicates
    Map properties = {};
    bool is_deleted = false;
    /// Only the id is known, because the node is an end of a relationship that was loaded without
    /// it.
    bool is_stub = false;

    [[nodiscard]] bool has_label(std::string_view label) const;
};

struct Relationship {
    std::int64_t id = 0;
    std::string type = {};
    /// The end nodes may be stubs.
    NodePtr from = {};
    NodePtr to = {};
    Map properties = {};
    bool is_deleted = false;

    [[nodiscard]] const NodePtr& other_end(const Node& node) const {
        return from->id == node.id ? to : from;
    }
};

/// A path has one more node than relationships. It may traverse a relationship against its
/// direction.
struct Path {
    std::vector<NodePtr> nodes;
    std::vector<RelationshipPtr> relationships;
};

/// Returns the kind's name for error messages, such as "a list".
[[nodiscard]] std::string_view describe(Kind kind);

/// Cypher equality. Returns nullopt if the result is unknown, as it is with null.
[[nodiscard]] std::optional<bool> equals(const Value& left, const Value& right);
/// The total order that ORDER BY uses. Returns a negative number, zero or a positive number. Null
/// sorts last.
[[nodiscard]] int order(const Value& left, const Value& right);
/// Compares for `<` and `>`. Returns nullopt if the kinds are not comparable or a value is null.
/// Sets `is_unordered` for NaN, which is neither less nor greater.
[[nodiscard]] std::optional<int> compare(const Value& left, const Value& right, bool& is_unordered);
/// Returns a binary key that sorts like `order`. Equal values, such as 1 and 1.0, have the same
/// key.
[[nodiscard]] std::string sort_key(const Value& value);

}  // namespace dlog::cypher
