/// Parses dates, times and intervals as PostgreSQL does (PostgreSQL 15 §8.5.1, §8.5.4, B.1), in all
/// of its output styles and in the formats that drivers send.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>

#include "pgtypes/calendar.h"
#include "pgtypes/style.h"

namespace dlog::pgtypes {

enum class TimeError : std::uint8_t {
    kSyntax,
    kRange,  ///< such as February 30
};

/// The fields parsed from a date/time string. Each SQL type uses the ones it needs.
struct Moment {
    std::optional<std::int32_t> days = {};  ///< since 1970-01-01, or an infinity
    std::optional<std::int64_t> time_us = {};
    std::optional<std::int32_t> offset_s = {};  ///< ahead of UTC
    /// A word that may be a zone name. Points into the parsed text.
    std::string_view zone = {};

    /// Returns the local time since 1970-01-01, or `nullopt` if the date is missing or out of
    /// range.
    [[nodiscard]] std::optional<std::int64_t> local_us() const;
    /// Like `local_us`, but in UTC. Without an offset, the time is interpreted in `usual` (null
    /// means UTC). Returns `nullopt` if the text names a zone.
    [[nodiscard]] std::optional<std::int64_t> utc_us(contract::TimeZone* usual) const;
};

struct MomentContext {
    /// Whether the type has no date, so that "040506" is a time.
    bool is_time = false;
    /// The local date, time and offset. Without it, `is_relative_time` input is rejected.
    const Moment* now = nullptr;
};

/// `order` is for dates that do not begin with a year of three or more digits.
[[nodiscard]] std::expected<Moment, TimeError> parse_moment(std::string_view text, DateOrder order,
                                                            MomentContext context = {});

/// Whether the text has one of the words `now`, `today`, `tomorrow` and `yesterday`.
[[nodiscard]] bool is_relative_time(std::string_view text);

/// The fields of an interval type, as in `DAY TO SECOND`.
enum class IntervalField : std::uint8_t { kYear, kMonth, kDay, kHour, kMinute, kSecond };
inline constexpr std::array<std::string_view, 6> kIntervalFields = {"year", "month",  "day",
                                                                    "hour", "minute", "second"};
struct IntervalFields {
    IntervalField first = IntervalField::kYear;
    /// The unit of a final number without one. Smaller fields are dropped from the result.
    IntervalField last = IntervalField::kSecond;
};

/// In the `sql_standard` style, a single leading minus applies to all parts.
[[nodiscard]] std::expected<Interval, TimeError> parse_interval(
    std::string_view text, IntervalStyle style = IntervalStyle::kPostgres,
    IntervalFields fields = {});

/// Takes "5", "05:30", "0530" or "05:30:10" for hours, minutes and seconds, and returns seconds.
[[nodiscard]] std::optional<std::int32_t> parse_offset(std::string_view text);

}  // namespace dlog::pgtypes
