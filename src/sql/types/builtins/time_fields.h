/// Date/time template patterns (PostgreSQL 15 table 9.26), shared by formatting and parsing.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::builtins {

enum class TimeField : std::uint8_t {
    kLiteral,    ///< a letter, a digit, or anything in quotes
    kSeparator,  ///< whitespace or punctuation
    kFixed,      ///< FX
    // Fields that are written as words.
    kMeridiem,
    kEra,
    kMonthName,
    kDayName,
    kRomanMonth,
    kZoneName,
    kOffset,
    // Fields that are written as numbers.
    kOffsetHours,
    kOffsetMinutes,
    kHour12,
    kHour24,
    kMinute,
    kSecond,
    kFraction,
    kSecondOfDay,
    kYear,
    kYearWithComma,
    kMonth,
    kDay,
    kDayOfYear,
    kDayOfWeek,
    kWeek,
    kWeekOfMonth,
    kIsoYear,
    kIsoWeek,
    kIsoDayOfYear,
    kIsoDayOfWeek,
    kCentury,
    kJulianDay,
    kQuarter,
};

struct TimePart {
    TimeField field = TimeField::kLiteral;
    /// The pattern as written, without modifiers. Its case determines the case of the output.
    std::string_view text;
    /// The count of digits of a number, or of letters of a name. 0 keeps the whole name.
    int width = 0;
    bool is_unpadded = false;  ///< FM or TM
    char ordinal = 0;          ///< the first letter of TH or th

    [[nodiscard]] bool is_number() const { return field >= TimeField::kOffsetHours; }
};

/// Tokenizes a template. Each literal is one character. Copy the object to look ahead.
class TimeParts {
  public:
    explicit TimeParts(std::string_view pattern) : rest_(pattern) {}
    [[nodiscard]] std::optional<TimePart> next();

  private:
    [[nodiscard]] std::optional<TimePart> take_keyword();

    std::string_view rest_;
    bool is_quoted_ = false;
};

inline constexpr std::array<std::string_view, 12> kMonthNames = {
    "January", "February", "March",     "April",   "May",      "June",
    "July",    "August",   "September", "October", "November", "December"};
inline constexpr std::array<std::string_view, 7> kDayNames = {
    "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"};
inline constexpr std::array<std::string_view, 12> kRomanMonths = {
    "I", "II", "III", "IV", "V", "VI", "VII", "VIII", "IX", "X", "XI", "XII"};
inline constexpr std::int64_t kJulianDayOf1970 = 2'440'588;

/// Returns 1 for Monday through 7 for Sunday. `days` counts from 1970-01-01.
[[nodiscard]] constexpr std::int64_t iso_weekday(std::int64_t days) {
    return ((days + 3) % 7 + 7) % 7 + 1;
}
/// The Monday of the week that has January 4.
[[nodiscard]] std::int64_t first_iso_day(std::int64_t year);

/// "st", "nd", "rd" or "th" for a number that ends with these digits.
[[nodiscard]] std::string ordinal_suffix(std::string_view digits, bool is_upper);

}  // namespace dlog::builtins
