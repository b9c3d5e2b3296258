#include "metadata/backupplan/schedule.h"

#include <optional>
#include <vector>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/calendar.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "base/time_text.h"

namespace dlog::backupplan {

namespace {

constexpr std::int64_t kMinuteMs = 60'000;
constexpr std::int64_t kDayMinutes = 1'440;
/// The rarest day is February 29 on a given weekday, which recurs within 40 years.
constexpr std::int64_t kSearchDays = 40 * 366;

struct Field {
    std::string_view title;
    int least;
    int greatest;
    std::string_view names = {};  ///< The names of the values from `least` on.
};
enum FieldIndex : std::uint8_t { kMinute, kHour, kDayOfMonth, kMonth, kDayOfWeek };
constexpr Field kFields[] = {{"minute", 0, 59},
                             {"hour", 0, 23},
                             {"day of the month", 1, 31},
                             {"month", 1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"},
                             {"day of the week", 0, 7, "sun mon tue wed thu fri sat"}};

bool has_bit(std::uint64_t bits, std::int64_t number) {
    return (bits >> number & 1) != 0;
}

std::optional<int> parse_value(const Field& field, std::string_view text) {
    int value = field.least;
    for (const std::string_view name : split_at(field.names, ' ')) {
        if (equal_ignoring_case(name, text)) return value;
        ++value;
    }
    const bool is_valid =
        parse_into(text, value) && value >= field.least && value <= field.greatest;
    return is_valid ? std::optional(value) : std::nullopt;
}

/// Parses a list of values, ranges and `*`. The last two may have a step, as in `*/15`.
std::optional<std::uint64_t> parse_field(const Field& field, std::string_view text) {
    std::uint64_t bits = 0;
    for (const std::string_view item : split_at(text, ',')) {
        const std::size_t slash = item.find('/');
        const std::string_view range = item.substr(0, slash);
        const std::size_t dash = range.find('-');
        std::optional<int> first = field.least;
        std::optional<int> last = field.greatest;
        if (range != "*") {
            if (dash == range.npos && slash != item.npos) return std::nullopt;
            first = parse_value(field, range.substr(0, dash));
            last = dash == range.npos ? first : parse_value(field, range.substr(dash + 1));
        }
        const int step = slash == item.npos ? 1 : parse_as<int>(item.substr(slash + 1)).value_or(0);
        if (!first || !last || *first > *last || step < 1 || step > field.greatest + 1)
            return std::nullopt;
        for (int value = *first; value <= *last; value += step) bits |= std::uint64_t{1} << value;
    }
    return bits;
}

}  // namespace

std::expected<Schedule, std::string> Schedule::parse(std::string_view text) {
    Schedule schedule;
    schedule.text_ = text;
    std::vector<std::string_view> words = split_at(text, ' ');
    std::erase(words, std::string_view());
    if (words.size() != schedule.fields_.size()) {
        schedule.interval_ms_ = parse_span(text).value_or(0);
        if (schedule.interval_ms_ >= 1'000 &&
            schedule.interval_ms_ <= 365 * kDayMinutes * kMinuteMs)
            return schedule;
        return std::unexpected(
            "specify an interval from 1s to 365d, such as 6h, or five cron fields, such as "
            "\"30 2 * * *\"");
    }
    for (std::size_t i = 0; i < words.size(); ++i) {
        const Field& field = kFields[i];
        const auto bits = parse_field(field, words[i]);
        if (!bits) {
            return std::unexpected("the " + std::string(field.title) + " is invalid: use * or " +
                                   std::to_string(field.least) + " to " +
                                   std::to_string(field.greatest) + ", as in 1,3 or 1-5 or */2");
        }
        schedule.fields_[i] = *bits;
    }
    // Both 0 and 7 are Sunday.
    schedule.fields_[kDayOfWeek] |= schedule.fields_[kDayOfWeek] >> 7;
    // As in crontab(5), either day field may match if neither starts with an asterisk.
    schedule.needs_both_days_ =
        words[kDayOfMonth].starts_with('*') || words[kDayOfWeek].starts_with('*');
    if (schedule.find_day(0) < 0) return std::unexpected("no day matches it");
    return schedule;
}

std::int64_t Schedule::find_day(std::int64_t day) const {
    for (const std::int64_t end = day + kSearchDays; day < end; ++day) {
        const CivilDate date = date_of(day);
        const bool has_date = has_bit(fields_[kDayOfMonth], date.day);
        // 1970 began on a Thursday.
        const bool has_weekday = has_bit(fields_[kDayOfWeek], (day + 4) % 7);
        const bool has_day = needs_both_days_ ? has_date && has_weekday : has_date || has_weekday;
        if (has_day && has_bit(fields_[kMonth], date.month)) return day;
    }
    return -1;
}

Timestamp Schedule::next_after(Timestamp time) const {
    const std::int64_t ms = time.ms < 0 ? 0 : time.ms;
    if (interval_ms_ > 0) return Timestamp{(ms / interval_ms_ + 1) * interval_ms_};
    std::int64_t minute = ms / kMinuteMs + 1;
    while (!has_bit(fields_[kMinute], minute % 60) || !has_bit(fields_[kHour], minute / 60 % 24))
        ++minute;
    const std::int64_t day = find_day(minute / kDayMinutes);
    DLOG_ASSERT(day >= 0, text_, ms);
    // A later day may have an earlier time of day.
    if (day > minute / kDayMinutes) return next_after(Timestamp{day * kDayMinutes * kMinuteMs - 1});
    return Timestamp{minute * kMinuteMs};
}

}  // namespace dlog::backupplan
