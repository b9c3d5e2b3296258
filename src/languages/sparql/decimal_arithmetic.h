/// Fixed-point arithmetic on operands of different scales. Intermediate values never overflow.
#pragma once

#include <optional>

#include "sparql/decimal.h"

namespace dlog::sparql {

/// The value `units` × 10^-`scale`, with a scale from 0 to 38.
struct Scaled {
    Decimal::Units units = 0;
    int scale = 0;
};

// Each function returns its result in units of 10^-`scale`, rounded half away from zero, or nothing
// if that exceeds 127 bits. A divisor must not be zero.

[[nodiscard]] std::optional<Decimal::Units> product_of(Scaled a, Scaled b, int scale);
/// `scale` is at least that of the dividend.
[[nodiscard]] std::optional<Decimal::Units> quotient_of(Scaled dividend, Scaled divisor, int scale);
/// `scale` is at least that of both operands. The result has the sign of the dividend.
[[nodiscard]] std::optional<Decimal::Units> remainder_of(Scaled dividend, Scaled divisor,
                                                         int scale);

}  // namespace dlog::sparql
