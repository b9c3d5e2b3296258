#include "builtins/time_fields.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/calendar.h"
#include "base/utf8.h"

namespace dlog::builtins {
namespace {

using enum TimeField;

struct Keyword {
    std::string_view name;
    TimeField field;
    int width = 0;
};

/// A keyword must precede any keyword that is a prefix of it.
constexpr Keyword kTimeKeywords[] = {
    {"A.D.", kEra},
    {"A.M.", kMeridiem},
    {"AD", kEra},
    {"AM", kMeridiem},
    {"B.C.", kEra},
    {"BC", kEra},
    {"CC", kCentury, 2},
    {"DAY", kDayName},
    {"DDD", kDayOfYear, 3},
    {"DD", kDay, 2},
    {"DY", kDayName, 3},
    {"Day", kDayName},
    {"Dy", kDayName, 3},
    {"D", kDayOfWeek, 1},
    {"FF1", kFraction, 1},
    {"FF2", kFraction, 2},
    {"FF3", kFraction, 3},
    {"FF4", kFraction, 4},
    {"FF5", kFraction, 5},
    {"FF6", kFraction, 6},
    {"FX", kFixed},
    {"HH24", kHour24, 2},
    {"HH12", kHour12, 2},
    {"HH", kHour12, 2},
    {"IDDD", kIsoDayOfYear, 3},
    {"ID", kIsoDayOfWeek, 1},
    {"IW", kIsoWeek, 2},
    {"IYYY", kIsoYear, 4},
    {"IYY", kIsoYear, 3},
    {"IY", kIsoYear, 2},
    {"I", kIsoYear, 1},
    {"J", kJulianDay, 1},
    {"MI", kMinute, 2},
    {"MM", kMonth, 2},
    {"MONTH", kMonthName},
    {"MON", kMonthName, 3},
    {"MS", kFraction, 3},
    {"Month", kMonthName},
    {"Mon", kMonthName, 3},
    {"OF", kOffset},
    {"P.M.", kMeridiem},
    {"PM", kMeridiem},
    {"Q", kQuarter, 1},
    {"RM", kRomanMonth},
    {"SSSSS", kSecondOfDay, 5},
    {"SSSS", kSecondOfDay, 4},
    {"SS", kSecond, 2},
    {"TZH", kOffsetHours, 2},
    {"TZM", kOffsetMinutes, 2},
    {"TZ", kZoneName},
    {"US", kFraction, 6},
    {"WW", kWeek, 2},
    {"W", kWeekOfMonth, 1},
    {"Y,YYY", kYearWithComma, 5},
    {"YYYY", kYear, 4},
    {"YYY", kYear, 3},
    {"YY", kYear, 2},
    {"Y", kYear, 1},
};

/// Consumes `word`, either as given or all lowercase, and returns the consumed text.
std::string_view take(std::string_view& text, std::string_view word) {
    const std::string_view start = text.substr(0, word.size());
    const auto is_lower = [](char given, char known) { return given == lower_ascii(known); };
    if (start != word && !std::ranges::equal(start, word, is_lower)) return {};
    text.remove_prefix(start.size());
    return start;
}

}  // namespace

std::optional<TimePart> TimeParts::take_keyword() {
    const bool is_unpadded = !take(rest_, "FM").empty() || !take(rest_, "TM").empty();
    if (rest_.empty()) return std::nullopt;
    for (const Keyword& keyword : kTimeKeywords) {
        if (keyword.name[0] != upper_ascii(rest_[0])) continue;
        const std::string_view text = take(rest_, keyword.name);
        if (text.empty()) continue;
        const std::string_view ordinal = take(rest_, "TH");
        if (ordinal.empty() && rest_.starts_with("SP")) rest_.remove_prefix(2);
        return TimePart{.field = keyword.field,
                        .text = text,
                        .width = keyword.width,
                        .is_unpadded = is_unpadded,
                        .ordinal = ordinal.empty() ? '\0' : ordinal[0]};
    }
    return std::nullopt;
}

std::optional<TimePart> TimeParts::next() {
    while (true) {
        if (!is_quoted_)
            if (auto part = take_keyword()) return part;
        if (rest_.empty()) return std::nullopt;
        if (rest_[0] != '"') break;
        is_quoted_ = !is_quoted_;
        rest_.remove_prefix(1);
    }
    if (rest_[0] == '\\' && rest_.size() > 1 && (is_quoted_ || rest_[1] == '"'))
        rest_.remove_prefix(1);
    const Character character = take_character(rest_);
    const char first = character.bytes[0];
    const bool is_sign = character.code < 0x7f && !is_letter(first) && !is_digit(first);
    return TimePart{.field = is_sign && !is_quoted_ ? kSeparator : kLiteral,
                    .text = character.bytes};
}

std::int64_t first_iso_day(std::int64_t year) {
    const std::int64_t fourth = days_of({.year = year, .month = 1, .day = 4});
    return fourth - iso_weekday(fourth) + 1;
}

std::string ordinal_suffix(std::string_view digits, bool is_upper) {
    const bool is_teen = digits.size() > 1 && digits[digits.size() - 2] == '1';
    const char last = digits.empty() || is_teen ? '0' : digits.back();
    const std::string_view suffix = last == '1'   ? "st"
                                    : last == '2' ? "nd"
                                    : last == '3' ? "rd"
                                                  : "th";
    return is_upper ? upper_ascii(suffix) : std::string(suffix);
}

}  // namespace dlog::builtins
