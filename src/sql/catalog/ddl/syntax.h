/// Helpers for errors and names, shared by all DDL statements.
#pragma once

#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "ddl/database.h"

namespace dlog::ddl {

using contract::fail;
using Failure = std::unexpected<contract::Error>;

/// Returns a feature_not_supported error (0A000).
[[nodiscard]] Failure reject(std::string message, std::string hint = {});

/// A name in double quotes, for statements and messages.
[[nodiscard]] std::string quoted(std::string_view name);

/// `sales_city_idx`, or `sales_city_idx1` if that is taken (PostgreSQL's ChooseRelationName).
[[nodiscard]] std::string choose_name(std::string table, const std::vector<std::string>& columns,
                                      std::string_view ending,
                                      const std::function<bool(const std::string&)>& is_taken);

}  // namespace dlog::ddl
