/// The errors of the log's clients as errors of SQL.
#pragma once

#include <string>

#include "client/error.h"
#include "engine/error.h"

namespace dlog::sql {

[[nodiscard]] engine::Error engine_error(const client::Error& error);
[[nodiscard]] engine::Error disk_full();
[[nodiscard]] engine::Error no_such_topic(const std::string& name);
/// Returns the error 40001 for a table that was dropped while a transaction used it.
[[nodiscard]] engine::Error was_dropped(const std::string& name);
/// `action` as in "read".
[[nodiscard]] engine::Error not_allowed(const std::string& action, const std::string& topic);

}  // namespace dlog::sql
