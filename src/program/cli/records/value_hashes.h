/// Below feature level 10, constraint topics get hashes of an encrypted table's values as record
/// keys. These are not encrypted, so `dlog forget` cannot make them unreadable.
#pragma once

#include <string>

#include "cli/session.h"

namespace dlog::cli {

/// Returns a table whose constraint topic has such hashes of the topic's values, or an empty name.
[[nodiscard]] port::Task<client::Result<std::string>> find_value_hashes(Session& session,
                                                                        std::string topic);

}  // namespace dlog::cli
