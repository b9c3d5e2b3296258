/// Dates and times of XML Schema (xsd:dateTime, xsd:date).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "graphs/sparql/xsd_decimal.h"

namespace dlog::sparql {

struct Moment {
    std::int64_t year = 0;
    int month = 1;
    int day = 1;
    int hour = 0;
    int minute = 0;
    XsdDecimal second;
    /// The offset from UTC, positive to the east. nullopt if the value has no time zone.
    std::optional<int> zone_minutes;
};

/// Parses "2024-05-01T10:00:00.5Z", or "2024-05-01" if `is_date`. Surrounding whitespace is
/// ignored.
[[nodiscard]] std::optional<Moment> parse_moment(std::string_view text, bool is_date);
/// Returns nullopt if the order is indeterminate because one value has no time zone (XML Schema 2
/// §3.2.7.4).
[[nodiscard]] std::optional<std::strong_ordering> compare(const Moment& a, const Moment& b);
/// Returns the Unix time in seconds. A value without a time zone is treated as UTC.
[[nodiscard]] XsdDecimal seconds_of(const Moment& moment);

/// Returns "Z", an offset such as "-08:00", or an empty string if there is no time zone.
[[nodiscard]] std::string zone_text(const Moment& moment);
/// Formats a zone offset as xsd:dayTimeDuration, such as "PT0S" or "-PT8H".
[[nodiscard]] std::string zone_duration(int minutes);

}  // namespace dlog::sparql
