/// The topic setting that lets SQL key the rows of a table by hidden ids. See
/// docs/decisions/0066-row-ids-and-writes-in-with.md.
#pragma once

#include <string_view>

namespace dlog::schema {

/// A boolean. The table has row ids if it also has `model=table` and no PRIMARY KEY.
inline constexpr std::string_view kRowIdsSetting = "sql.row.ids";

}  // namespace dlog::schema
