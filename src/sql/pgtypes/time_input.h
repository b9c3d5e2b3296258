/// Reads dates, times and intervals as PostgreSQL does (its documentation, chapters 8.5.1, 8.5.4
/// and B.1), in all styles that it writes and in those that drivers send.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>

#include "pgtypes/calendar.h"
#include "pgtypes/style.h"

namespace dlog::pgtypes {

enum class TimeFault : std::uint8_t {
    kSyntax,
    kRange,  ///< such as February 30
};

/// What a text says of a point in time. Each type takes from it what it needs.
struct Moment {
    std::optional<std::int32_t> days = {};  ///< since 1970-01-01, or an infinity
    std::optional<std::int64_t> time_us = {};
    std::optional<std::int32_t> offset_s = {};  ///< ahead of UTC
    /// A word that may be the name of a zone. It views the text.
    std::string_view zone = {};

    /// The time on the clock, since 1970-01-01. Returns nothing without a date, or out of range.
    [[nodiscard]] std::optional<std::int64_t> local_us() const;
    /// Like `local_us`, in UTC. Without an offset the time is in `usual`, which is null for UTC.
    /// Returns nothing if the text names a zone.
    [[nodiscard]] std::optional<std::int64_t> utc_us(contract::TimeZone* usual) const;
};

/// `order` is for dates that do not begin with a year of three or more digits.
[[nodiscard]] std::expected<Moment, TimeFault> parse_moment(std::string_view text, DateOrder order);

/// In the style of SQL's standard, a single minus at the start counts for all parts.
[[nodiscard]] std::expected<Interval, TimeFault> parse_interval(
    std::string_view text, IntervalStyle style = IntervalStyle::kPostgres);

/// Takes "5", "05:30", "0530" or "05:30:10" for hours, minutes and seconds, and returns seconds.
[[nodiscard]] std::optional<std::int32_t> parse_offset(std::string_view text);

}  // namespace dlog::pgtypes
