/// Evaluates metric queries.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/time.h"
#include "telemetry/engine/logql/line.h"
#include "telemetry/engine/logql/tree.h"
#include "wire/api/api.h"

namespace dlog::logql {

/// The times at which a query is evaluated.
struct Steps {
    std::int64_t start_ns = 0;
    Duration step = {};
    std::size_t count = 1;

    [[nodiscard]] std::int64_t time_ns(std::size_t index) const {
        return start_ns + static_cast<std::int64_t>(index) * step.ns;
    }
};

/// One optional value per step.
using Points = std::vector<std::optional<double>>;
using Matrix = std::map<Labels, Points>;

/// Rejects a query whose time range exceeds Loki's default limit.
[[nodiscard]] contract::Result<void> check_length(Duration length);

/// Every series in the result has at least one value. A number yields one series without labels.
[[nodiscard]] contract::Result<Matrix> evaluate(const Expression& expression, const Steps& steps,
                                                api::Source& source);

}  // namespace dlog::logql
