/// The topic setting `sql.object`, which makes a topic a SQL object without records. See
/// docs/formats/metadata-log.md.
#pragma once

#include <algorithm>
#include <string_view>

namespace dlog::schema {

/// The value is `KIND` or `KIND DEFINITION`. Any user can store any definition through Kafka's API,
/// so the engine must validate it whenever it uses it.
inline constexpr std::string_view kObjectSetting = "sql.object";

inline constexpr std::string_view kObjectKinds[] = {"database", "schema", "enum", "domain",
                                                    "function"};

/// Returns the first word of the setting, or an empty string if that is not in `kObjectKinds`.
[[nodiscard]] constexpr std::string_view object_kind(std::string_view setting) {
    const std::string_view word = setting.substr(0, setting.find(' '));
    return std::ranges::count(kObjectKinds, word) > 0 ? word : std::string_view();
}

}  // namespace dlog::schema
