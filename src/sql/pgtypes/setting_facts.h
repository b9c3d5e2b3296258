/// All settings of PostgreSQL 15 (its documentation, chapter 20), with the defaults that they have
/// here.
#pragma once

#include <span>
#include <string_view>

#include "contract/client.h"

namespace dlog::pgtypes {

/// The columns of `pg_settings` that are the same in all sessions.
struct SettingFacts {
    std::string_view name;
    std::string_view type;
    std::string_view context;
    std::string_view value;  ///< the default, in the unit and without it
    std::string_view unit;
    std::string_view least;
    std::string_view most;
    std::string_view choices;   ///< with commas between them
    std::string_view category;  ///< empty if `pg_settings` does not list it

    /// Its row in a session that has not changed it.
    [[nodiscard]] contract::Setting row() const;
};

/// In the order of their names.
[[nodiscard]] std::span<const SettingFacts> all_settings();
/// Takes the name in any case. Returns null if there is no such setting.
[[nodiscard]] const SettingFacts* find_setting(std::string_view name);

}  // namespace dlog::pgtypes
