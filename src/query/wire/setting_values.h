/// Which values a setting takes, and how they are shown (PostgreSQL's documentation,
/// chapter 20.1.1).
#pragma once

#include <string>
#include <string_view>

#include "contract/error.h"
#include "pgtypes/setting_facts.h"

namespace dlog::wire {

/// Returns the value as `pg_settings` has it. Refuses one that would promise another behaviour than
/// the server has. `present` is the value so far, of which a DateStyle may change a part.
[[nodiscard]] contract::Result<std::string> checked_value(const pgtypes::SettingFacts& setting,
                                                        std::string_view value,
                                                        std::string_view present);

/// Returns what SHOW gives for such a value: a number has the largest unit that fits.
[[nodiscard]] std::string shown_value(const pgtypes::SettingFacts& setting, std::string_view value);

}  // namespace dlog::wire
