/// Numbers as LogQL reads, computes and writes them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "logql/tree.h"

namespace dlog::logql {

/// Reads "1.5"; "1m30s" as seconds; or "2KB" and "1.5 MiB" as bytes.
[[nodiscard]] std::optional<double> parse_quantity(std::string_view text, Unit unit);

/// A comparison gives 1 or 0. Not for `and`, `or` and `unless`.
[[nodiscard]] double compute(Operator sign, double left, double right);

}  // namespace dlog::logql
