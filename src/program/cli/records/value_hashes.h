/// Below feature level 10, the topics that enforce a table's constraints (conflict tables) use
/// hashes of its encrypted values as record keys. Keys are not encrypted, so `dlog forget` cannot
/// make them unreadable.
#pragma once

#include <string>

#include "cli/session.h"

namespace dlog::cli {

/// Returns a table whose conflict table has such hashes of the topic's values, or an empty string.
[[nodiscard]] port::Task<client::Result<std::string>> find_value_hashes(Session& session,
                                                                        std::string topic);

}  // namespace dlog::cli
