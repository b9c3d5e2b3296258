/// Generates the old tables as SQL views over the new ones, following the mapping (Δ, the pullback
/// along the functor; Spivak 2012, §3).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/sql/migration/schema.h"

namespace dlog::migration {

struct View {
    /// The old entity's name, prefixed as in `v1_users` if the new schema also uses that name.
    std::string name;
    std::string query;  ///< a SELECT
    /// A query to run after creating the view. It returns one string that lists the columns whose
    /// type differs from the old schema, or is empty.
    std::string type_check;
};

/// One for each old entity, in the order of the file.
[[nodiscard]] std::vector<View> views_of(const Migration& migration);

/// A query that checks whether existing rows satisfy an equation, since nothing enforces it.
struct RowCheck {
    std::uint32_t line = 0;
    std::string text;   ///< `boss.boss = boss of people`
    std::string query;  ///< counts the violating rows
};

[[nodiscard]] std::vector<RowCheck> row_checks_of(const Schema& schema);

}  // namespace dlog::migration
