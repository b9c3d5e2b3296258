/// The topic setting `kind`: a stream is append-only, and a table can be updated. See
/// docs/guides/sql/streams-and-tables.md.
#pragma once

#include <string_view>

namespace dlog::schema {

inline constexpr std::string_view kKindSetting = "kind";
inline constexpr std::string_view kStreamKind = "stream";
inline constexpr std::string_view kTableKind = "table";

inline constexpr std::string_view kValidationSetting = "schema.validation";
inline constexpr std::string_view kUndeclaredMembersSetting = "schema.undeclared.members";

/// The transactional ids of `dlog rewind`, which writes rows that were valid once.
inline constexpr std::string_view kRewindIdPrefix = "dlog-rewind-";

}  // namespace dlog::schema
