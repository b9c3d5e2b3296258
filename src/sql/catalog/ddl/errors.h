/// Builds the errors of DDL statements, and quotes the names in them.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "ddl/database.h"

namespace dlog::ddl {

using contract::fail;
using Failure = std::unexpected<contract::Error>;

/// Returns a feature_not_supported error (0A000).
[[nodiscard]] Failure reject(std::string message, std::string hint = {});

/// A name in double quotes, for statements and messages.
[[nodiscard]] std::string quoted(std::string_view name);

}  // namespace dlog::ddl
