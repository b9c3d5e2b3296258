/// Schemas as categories (Spivak, "Functorial data migration", 2012): entities are objects, columns
/// are arrows, and equations say which paths are the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::migration {

using EntityId = std::uint32_t;
using ColumnId = std::uint32_t;

/// A table in a migration schema.
struct Entity {
    std::string name;
    std::string key;
    std::string key_type;  ///< as SQL writes it
    std::uint32_t line = 0;
};

struct Column {
    std::string name;
    EntityId from = 0;
    /// The entity that this column references, or `nullopt` if it holds values of `type`.
    std::optional<EntityId> to;
    std::string type = {};  ///< as SQL writes it
    std::uint32_t line = 0;
};

/// A chain of columns, each in the entity that the previous one references. An empty chain denotes
/// the entity's own key.
using Steps = std::vector<ColumnId>;

struct Path {
    EntityId start = 0;
    Steps steps = {};

    bool operator==(const Path&) const = default;
};

struct Equation {
    Path left;
    Path right;
    std::uint32_t line = 0;
};

/// Column names are case-insensitive, as in SQL.
[[nodiscard]] bool is_same_column(std::string_view one, std::string_view other);

struct Schema {
    std::string name;
    std::vector<Entity> entities;
    std::vector<Column> columns;
    std::vector<Equation> equations;

    /// Returns the path's target entity, or `nullopt` if it ends in a value.
    [[nodiscard]] std::optional<EntityId> end_of(const Path& path) const {
        return path.steps.empty() ? path.start : columns[path.steps.back()].to;
    }
    /// Formats a path as `boss.name`. An empty path is shown as the key's name.
    [[nodiscard]] std::string text_of(const Path& path) const;
    /// `boss.boss = boss of people`
    [[nodiscard]] std::string equation_text(const Equation& equation) const;
    [[nodiscard]] std::optional<EntityId> find_entity(std::string_view entity) const;
    [[nodiscard]] std::optional<ColumnId> find_column(EntityId from, std::string_view column) const;
};

/// Where a column of the old schema is found in the new one.
struct Place {
    /// Empty if the new schema has dropped it.
    std::optional<Path> path;
    std::uint32_t line = 0;
};

/// Maps each entity and column of the old schema into the new one.
struct Mapping {
    std::vector<EntityId> entities;
    std::vector<Place> columns;

    /// Maps an old path to the new schema. Returns `nullopt` if one of its columns was dropped.
    [[nodiscard]] std::optional<Path> image_of(const Path& path) const;
};

struct Migration {
    Schema before;
    Schema after;
    Mapping mapping;
};

/// An error in the schema file, or a claim that could not be proven.
struct Fault {
    std::uint32_t line = 0;
    std::string text;  ///< a sentence without a full stop

    bool operator==(const Fault&) const = default;
};

enum class Verdict : std::uint8_t { kYes, kNo, kUnknown };

}  // namespace dlog::migration
