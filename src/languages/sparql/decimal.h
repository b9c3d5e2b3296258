/// Decimal numbers with 18 digits behind the point (xsd:decimal), exact up to 10^20.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::sparql {

class Decimal {
  public:
    __extension__ using Units = __int128;

    Decimal() = default;
    explicit Decimal(std::int64_t whole) : units_(Units{whole} * kOne) {}

    /// Reads digits, which may have a sign and a point. Returns nothing if the text has anything
    /// else, or if the number is too large. Cuts the fraction off behind its 18th digit.
    [[nodiscard]] static std::optional<Decimal> parse(std::string_view text);
    [[nodiscard]] static std::optional<Decimal> from(double number);
    /// "12.5"; "3" for a whole number.
    [[nodiscard]] std::string text() const;
    [[nodiscard]] double number() const;
    /// The digits before the point; nothing if they do not fit.
    [[nodiscard]] std::optional<std::int64_t> whole() const;

    // Returns nothing if the result is too large, or there is none.
    [[nodiscard]] std::optional<Decimal> plus(Decimal other) const;
    [[nodiscard]] std::optional<Decimal> minus(Decimal other) const;
    [[nodiscard]] std::optional<Decimal> times(Decimal other) const;
    [[nodiscard]] std::optional<Decimal> divided_by(Decimal other) const;

    [[nodiscard]] Decimal floor() const;
    [[nodiscard]] bool is_zero() const { return units_ == 0; }
    [[nodiscard]] bool is_negative() const { return units_ < 0; }
    auto operator<=>(const Decimal&) const = default;

  private:
    static constexpr int kDigits = 18;
    static constexpr std::int64_t kOne = 1'000'000'000'000'000'000;

    /// This is far enough from the end of `Units` that the next whole number has a place too.
    static constexpr Units kMost = Units{kOne} * kOne * 100;

    /// Returns nothing if the number is too large.
    static std::optional<Decimal> of_units(Units units) {
        if (units > kMost || units < -kMost) return std::nullopt;
        Decimal decimal;
        decimal.units_ = units;
        return decimal;
    }

    Units units_ = 0;
};

}  // namespace dlog::sparql
