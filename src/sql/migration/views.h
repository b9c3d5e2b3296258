/// The old tables as views of the new ones: SQL that reads each old column where the mapping says
/// (Δ, the pullback along the functor; Spivak 2012, §3).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "migration/schema.h"

namespace dlog::migration {

struct View {
    /// The old entity's. If the new schema has a topic of that name, `v1_users`.
    std::string name;
    std::string query;  ///< a SELECT
    /// Once the view is there: a SELECT of one text, which says what columns have another type than
    /// in the old schema. It is empty if none has.
    std::string type_check;
};

/// One for each old entity, in the order of the file.
[[nodiscard]] std::vector<View> views_of(const Migration& migration);

/// Finds out whether rows obey an equation, which no schema makes them do.
struct RowCheck {
    std::uint32_t line = 0;
    std::string text;   ///< `boss.boss = boss of people`
    std::string query;  ///< counts the rows that break it
};

[[nodiscard]] std::vector<RowCheck> row_checks_of(const Schema& schema);

}  // namespace dlog::migration
