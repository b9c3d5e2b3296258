/// Converts CSV rows to node and relationship records.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace dlog::cli {

struct ElementRecord {
    std::int64_t id = 0;
    /// A second hash of the node's name, used to detect id collisions.
    std::uint64_t check = 0;
    /// The ids of a relationship's nodes.
    std::int64_t from = 0;
    std::int64_t to = 0;
    std::string value;  ///< JSON, in the format of the table created by CREATE GRAPH
};

/// The columns of a CSV file, from its header row. A name may have a type suffix, as in "age:int".
/// Without one, a value becomes a number or boolean only if it round-trips exactly: "1.10" and
/// "007" stay strings. In Gremlin's format, which has `~id` or `~from`, it is always a string.
class ElementColumns {
  public:
    /// `otherwise` is the default label or type. Fails if a column is missing or duplicated.
    static std::expected<ElementColumns, std::string> of_nodes(
        const std::vector<std::string>& names, std::string otherwise);
    static std::expected<ElementColumns, std::string> of_edges(
        const std::vector<std::string>& names, std::string otherwise);

    [[nodiscard]] bool is_gremlin() const { return is_gremlin_; }

    /// Converts a row, or returns why it is invalid. `parallel` counts relationships of the same
    /// type between the same nodes, so that each gets a distinct id.
    [[nodiscard]] std::expected<ElementRecord, std::string> node(
        const std::vector<std::string>& values) const;
    [[nodiscard]] std::expected<ElementRecord, std::string> edge(
        const std::vector<std::string>& values,
        std::unordered_map<std::uint64_t, std::uint32_t>& parallel) const;

  private:
    enum class Type : std::uint8_t { kGuessed, kText, kInteger, kFloat, kBoolean };
    struct Property {
        std::size_t column = 0;
        std::string prefix;  ///< `"age":`
        std::string type_name;
        Type type = Type::kGuessed;
        bool is_list = false;  ///< The type ends with `[]`, and semicolons separate the elements.
    };
    struct NamedType {
        std::string_view name;
        Type type;
    };
    static const std::array<NamedType, 14> kTypes;
    static constexpr std::size_t kNone = static_cast<std::size_t>(-1);

    void read(const std::vector<std::string>& names);
    [[nodiscard]] std::size_t take(std::initializer_list<std::string_view> names);
    [[nodiscard]] std::expected<void, std::string> expect_distinct() const;
    /// Resolves the type suffixes of the property columns.
    [[nodiscard]] std::expected<void, std::string> read_types();
    /// Converts the value to JSON. Returns nullopt if it is not valid for `type`.
    [[nodiscard]] static std::optional<std::string> json_of(const std::string& text, Type type);
    [[nodiscard]] std::expected<std::string, std::string> properties(
        const std::vector<std::string>& values) const;

    std::vector<std::string> names_;
    std::vector<Property> properties_;
    std::size_t id_ = kNone;
    std::size_t kind_ = kNone;
    std::size_t from_ = kNone;
    std::size_t to_ = kNone;
    std::string otherwise_;
    bool is_gremlin_ = false;
};

/// Whether the header row of a CSV file is in Gremlin's format.
[[nodiscard]] bool is_gremlin_header(std::string_view line);
/// Whether the columns are those of relationships.
[[nodiscard]] bool has_edge_columns(const std::vector<std::string>& names);

/// Derives a node's id from its name in the CSV files.
[[nodiscard]] std::int64_t node_id(std::string_view name);

}  // namespace dlog::cli
