/// Reads the file in which a person writes two schemas, and how the old one is found in the new.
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
/// docs/migration.md describes it for users.
#pragma once

#include <cstddef>
#include <expected>
#include <string_view>

#include "migration/schema.h"

namespace dlog::migration {

inline constexpr std::size_t kFileBytesMost = std::size_t{1} << 20;
inline constexpr std::size_t kEntitiesMost = 1000;
inline constexpr std::size_t kColumnsMost = 10'000;
inline constexpr std::size_t kEquationsMost = 1000;  ///< of each schema
inline constexpr std::size_t kStepsMost = 32;

/// Entities and columns that the mapping leaves out keep their names. The error names the line of
/// the mistake.
[[nodiscard]] std::expected<Migration, Fault> parse_schema_file(std::string_view text);

}  // namespace dlog::migration
