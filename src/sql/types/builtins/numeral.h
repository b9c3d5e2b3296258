/// The digits of a number of any length, for `jsonb` and formatting. Arithmetic is in
/// `base/decimal.h`, which is limited to 38 digits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::builtins {

struct Numeral {
    bool is_negative = false;  ///< never for zero
    std::string whole;         ///< without leading zeros: empty for a number below 1
    std::string fraction;      ///< with its trailing zeros

    /// Parses "-1.50" or "15e-1". Returns `nullopt` for invalid input, and for more digits than
    /// PostgreSQL's `numeric` allows.
    [[nodiscard]] static std::optional<Numeral> parse(std::string_view text);

    /// Multiplies by ten to this power.
    void shift(std::int64_t places);
    /// Rounds half away from zero, or pads with zeros, to `places` fractional digits.
    void round(std::size_t places);
    void trim_zeros();
    [[nodiscard]] bool is_zero() const;
    [[nodiscard]] std::string text() const;
};

}  // namespace dlog::builtins
