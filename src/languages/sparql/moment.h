/// Dates and times of XML Schema (xsd:dateTime, xsd:date).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sparql/decimal.h"

namespace dlog::sparql {

struct Moment {
    std::int64_t year = 0;
    int month = 1;
    int day = 1;
    int hour = 0;
    int minute = 0;
    Decimal second;
    /// East of Greenwich; nothing if the text does not say where.
    std::optional<int> zone_minutes;
};

/// Reads "2024-05-01T10:00:00.5Z", or "2024-05-01" if it is a date. Blanks may stand around it.
[[nodiscard]] std::optional<Moment> parse_moment(std::string_view text, bool is_date);
/// Returns nothing if the order depends on a time zone that one lacks (XML Schema 2 §3.2.7.4).
[[nodiscard]] std::optional<std::strong_ordering> compare(const Moment& a, const Moment& b);
/// Seconds since 1970 as of UTC; a time without a zone counts as one of UTC.
[[nodiscard]] Decimal seconds_of(const Moment& moment);

/// "Z", "-08:00", or nothing for an unknown zone.
[[nodiscard]] std::string zone_text(const Moment& moment);
/// "PT0S", "-PT8H": as xsd:dayTimeDuration.
[[nodiscard]] std::string zone_duration(int minutes);

}  // namespace dlog::sparql
