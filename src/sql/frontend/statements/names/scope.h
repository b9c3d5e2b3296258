/// Resolves the names that a session writes to full names, by its database and search path.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"
#include "statements/names/names.h"

namespace dlog::names {

enum class Kind : std::uint8_t { kRelation, kIndex, kType, kFunction };

/// The objects that a session's user may describe. Its functions may throw, and `Scope` lets that
/// pass.
class Directory {
  public:
    virtual ~Directory() = default;
    /// Returns the stored spelling of a schema's or database's topic name, if it exists.
    [[nodiscard]] virtual std::optional<std::string> find_namespace(const std::string& topic) = 0;
    /// See `Log::may_know`.
    [[nodiscard]] virtual bool may_know(const std::string& topic) = 0;
    /// Whether an object of this kind has the full name, which excludes `kFunctionEnding`.
    [[nodiscard]] virtual bool has(Kind kind, const Name& name) = 0;
    /// Whether a temporary or built-in object has the name. These precede the search path.
    [[nodiscard]] virtual bool is_implicit(Kind kind, const std::string& name) = 0;
};

struct Scope {
    /// Empty for the default database.
    std::string database;
    /// The names in `search_path`, with `$user` replaced. They need not exist.
    std::vector<std::string> path;
    Directory& directory;

    /// Returns the schemas of the path that exist, without duplicates. It includes `pg_catalog`
    /// and `information_schema` if the path names them.
    [[nodiscard]] std::vector<std::string> schemas() const;
    /// Returns the stored spelling of `public` or of a created schema. If the user may not know
    /// whether the schema exists, it is assumed to, and the ACLs of its members decide.
    [[nodiscard]] std::optional<std::string> find_schema(const std::string& schema) const;

    /// Resolves `[[database.]schema.]object`, given without quotes. The object need not exist: an
    /// unqualified name that is not found, or that `is_new`, is in the first schema of the path.
    /// Returns `nullopt` for a name that the engine resolves itself: a temporary or system object,
    /// or a type or function that is not stored. Errors: 3F000 for a missing schema, 42P01 for a
    /// relation if the path is empty, 0A000 for another database.
    [[nodiscard]] contract::Result<std::optional<Name>> resolve(Kind kind,
                                                                std::span<const std::string> parts,
                                                                bool is_new = false) const;
    /// `name_of` with the namespaces that the user may describe.
    [[nodiscard]] Name split(std::string_view topic) const;
};

/// Parses `a."B"` into its parts. Returns none for other text.
[[nodiscard]] std::vector<std::string> parse_name(std::string_view text);
/// Parses a value of `search_path`, such as `"$user", public`.
[[nodiscard]] std::vector<std::string> parse_path(std::string_view setting, std::string_view user);

}  // namespace dlog::names
