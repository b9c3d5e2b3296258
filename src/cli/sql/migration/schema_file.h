/// Parses a migration file, which defines an old schema, a new schema and the mapping between them.
///
///     schema v1
///       entity users (id BIGINT)
///         name VARCHAR
///         street VARCHAR
///         boss -> users
///         boss.boss = boss
///     schema v2
///       entity people (id BIGINT)
///         ...
///     mapping
///       entity users -> people
///         street -> home.street
///
/// docs/guides/sql/schema-migration.md describes it for users.
#pragma once

#include <cstddef>
#include <expected>
#include <string_view>

#include "cli/sql/migration/schema.h"

namespace dlog::migration {

inline constexpr std::size_t kFileBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kEntitiesMax = 1000;
inline constexpr std::size_t kColumnsMax = 10'000;
inline constexpr std::size_t kEquationsMax = 1000;  ///< of each schema
inline constexpr std::size_t kStepsMax = 32;

/// Entities and columns that the mapping leaves out keep their names. The error names the line of
/// the mistake.
[[nodiscard]] std::expected<Migration, Fault> parse_schema_file(std::string_view text);

}  // namespace dlog::migration
