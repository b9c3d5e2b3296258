/// All PostgreSQL 15 settings (chapter 20), with their defaults in DLog.
#pragma once

#include <span>
#include <string_view>

#include "contract/client.h"

namespace dlog::pgtypes {

/// The columns of `pg_settings` that are the same in all sessions.
struct SettingInfo {
    std::string_view name;
    std::string_view type;
    std::string_view context;
    std::string_view value;  ///< the default, in `unit`, without the suffix
    std::string_view unit;
    std::string_view least;
    std::string_view most;
    std::string_view choices;   ///< comma-separated
    std::string_view category;  ///< empty if `pg_settings` does not list it

    /// Returns the `pg_settings` row for a session that has not changed the setting.
    [[nodiscard]] contract::Setting row() const;
};

/// Sorted by name.
[[nodiscard]] std::span<const SettingInfo> all_settings();
/// Ignores case. Returns null if there is no such setting.
[[nodiscard]] const SettingInfo* find_setting(std::string_view name);

}  // namespace dlog::pgtypes
