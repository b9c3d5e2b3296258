/// Converts between SQL's text of a date, time or interval, and the three forms that Debezium has
/// for it: a count, an ISO 8601 string, and the object of `time.precision.mode=structured`.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "serde/cdc/logical_types.h"

namespace dlog::cdc {

[[nodiscard]] inline bool is_temporal(Kind kind) {
    return kind >= Kind::kDate && kind <= Kind::kInterval;
}

/// Takes JSON in any of the forms. A string that is not recognised is left to the column's cast.
[[nodiscard]] Result<std::string> text_of_time(std::string_view json, const Encoding& encoding);

// The inverses drop what their form cannot hold: convert the result back, and compare.

[[nodiscard]] std::optional<std::string> count_of_time(std::string_view text,
                                                       const Encoding& encoding);
/// `pattern` is a string with its digits zeroed, such as `0000-00-00T00:00:00.000Z`. It gives the
/// separator, the least number of fractional digits, and the name of UTC. The result has no quotes.
[[nodiscard]] std::optional<std::string> string_of_time(std::string_view text, Kind kind,
                                                        std::string_view pattern);
/// `precision` is the JSON of that member, which is the same for all values of a column.
[[nodiscard]] std::optional<std::string> object_of_time(std::string_view text, Kind kind,
                                                        std::string_view precision);

}  // namespace dlog::cdc
