/// Number parsing and arithmetic for LogQL.
#pragma once

#include <optional>
#include <string_view>

#include "telemetry/engine/logql/tree.h"

namespace dlog::logql {

/// Reads "1.5"; "1m30s" as seconds; or "2KB" and "1.5 MiB" as bytes.
[[nodiscard]] std::optional<double> parse_quantity(std::string_view text, Unit unit);

/// A comparison returns 1 or 0. Must not be called for `and`, `or` or `unless`.
[[nodiscard]] double compute(Operator sign, double left, double right);

}  // namespace dlog::logql
