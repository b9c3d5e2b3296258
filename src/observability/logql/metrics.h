/// Evaluates metric queries.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "api/api.h"
#include "base/time.h"
#include "logql/line.h"
#include "logql/tree.h"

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

/// A place for each step.
using Points = std::vector<std::optional<double>>;
using Matrix = std::map<Labels, Points>;

/// Refuses a query over more time than Loki allows by default.
[[nodiscard]] contract::Result<void> check_length(Duration length);

/// Each series of the result has a value at some step. A number gives one without labels.
[[nodiscard]] contract::Result<Matrix> evaluate(const Expression& expression, const Steps& steps,
                                              api::Source& source);

}  // namespace dlog::logql
