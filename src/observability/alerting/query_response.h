/// Reads what `/api/v1/query` answers.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "alerting/labels.h"

namespace dlog::alerting {

struct Element {
    Labels labels;
    double value = 0;
};
using Vector = std::vector<Element>;

inline constexpr std::size_t kAnswerBytesMax = 16 << 20;

/// A scalar becomes one element without labels. The error is the answer's own, if it has one.
[[nodiscard]] Result<Vector> parse_query_answer(std::string_view body);

}  // namespace dlog::alerting
