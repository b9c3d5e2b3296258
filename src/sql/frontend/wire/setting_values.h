/// Validates and formats setting values (PostgreSQL documentation, chapter 20.1.1).
#pragma once

#include <string>
#include <string_view>

#include "contract/error.h"
#include "pgtypes/setting_facts.h"

namespace dlog::wire {

/// Returns the value in its `pg_settings` form. Rejects values whose behaviour the server does not
/// implement. `present` is the current value, because DateStyle can be changed in part.
[[nodiscard]] contract::Result<std::string> checked_value(const pgtypes::SettingInfo& setting,
                                                          std::string_view value,
                                                          std::string_view present);

/// Formats a value for SHOW. Numbers use the largest unit that represents them exactly.
[[nodiscard]] std::string shown_value(const pgtypes::SettingInfo& setting, std::string_view value);

}  // namespace dlog::wire
