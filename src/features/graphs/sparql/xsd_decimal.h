/// Fixed-point numbers with 18 fractional digits (xsd:decimal), exact up to 10^20. Unlike
/// SQL, parsing and division truncate.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/decimal.h"

namespace dlog::sparql {

class XsdDecimal {
  public:
    using Units = Decimal::Units;

    XsdDecimal() = default;
    explicit XsdDecimal(std::int64_t whole) : units_(Units{whole} * kOne) {}

    /// Parses digits with an optional sign and decimal point, truncating the fraction to 18 digits.
    /// Returns nullopt for invalid syntax or on overflow.
    [[nodiscard]] static std::optional<XsdDecimal> parse(std::string_view text);
    [[nodiscard]] static std::optional<XsdDecimal> from(double number);
    /// Formats as "12.5", or as "3" for an integer.
    [[nodiscard]] std::string text() const;
    [[nodiscard]] double number() const;
    /// Returns the integer part, or nullopt if it does not fit in 64 bits.
    [[nodiscard]] std::optional<std::int64_t> whole() const;

    // These return nullopt on overflow or division by zero.
    [[nodiscard]] std::optional<XsdDecimal> plus(XsdDecimal other) const;
    [[nodiscard]] std::optional<XsdDecimal> minus(XsdDecimal other) const;
    [[nodiscard]] std::optional<XsdDecimal> times(XsdDecimal other) const;
    [[nodiscard]] std::optional<XsdDecimal> divided_by(XsdDecimal other) const;

    [[nodiscard]] XsdDecimal floor() const;
    [[nodiscard]] bool is_zero() const { return units_ == 0; }
    [[nodiscard]] bool is_negative() const { return units_ < 0; }
    auto operator<=>(const XsdDecimal&) const = default;

  private:
    static constexpr int kDigits = 18;
    static constexpr std::int64_t kOne = 1'000'000'000'000'000'000;

    /// Leaves enough headroom in `Units` to round to the next integer.
    static constexpr Units kMax = Units{kOne} * kOne * 100;

    /// Returns nothing if the number is absent or too large.
    static std::optional<XsdDecimal> of_units(std::optional<Units> units) {
        if (!units || *units > kMax || *units < -kMax) return std::nullopt;
        XsdDecimal decimal;
        decimal.units_ = *units;
        return decimal;
    }

    Units units_ = 0;
};

}  // namespace dlog::sparql
