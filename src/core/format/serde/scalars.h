/// The JSON form of scalars, which both encodings share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/calendar.h"
#include "base/json_tree.h"
#include "serde/table.h"

namespace dlog::serde {

/// About 300 digits. Printing takes quadratic time.
inline constexpr std::size_t kDecimalBytesMax = 128;
inline constexpr std::int64_t kDaySeconds = 86'400;

/// The kind determines the member in use. An unsigned long is stored as its bits.
struct Scalar {
    std::int64_t integer = 0;
    double real = 0;
    std::string_view bytes = {};
};

/// A point in time since 1970, or a time of day.
struct Moment {
    std::int64_t seconds = 0;
    std::int64_t nanos = 0;  ///< from 0 to 999,999,999
};

/// Like `is_utf8`, but faster for ASCII.
[[nodiscard]] bool is_text(std::string_view bytes);
/// Splits a count of 10^-scale seconds.
[[nodiscard]] Moment moment_of(std::int64_t count, std::int32_t scale);

/// Appends the JSON of any scalar but an enum. A string must be UTF-8, a decimal must have at most
/// `kDecimalBytesMax` bytes, and the bytes of a UUID must be 16.
void append_scalar(std::string& to, const Form& form, const Scalar& value);
/// `bytes` is a big-endian two's complement integer, in units of 10^-scale.
void append_decimal(std::string& to, std::string_view bytes, std::int32_t scale);
/// Appends any numbers in the format of a date, also if there is no such day.
void append_date(std::string& to, const CivilDate& date);
/// Returns the counts that stand for `infinity` and `-infinity`, as in Debezium. They are beyond
/// PostgreSQL's range. Nanoseconds have no such counts.
[[nodiscard]] std::optional<std::pair<std::int64_t, std::int64_t>> infinite_counts(
    const Form& form);
/// `logical` is kTime, kTimestamp or kLocalTimestamp.
void append_moment(std::string& to, Logical logical, Moment moment);

/// The inverse of `append_scalar`, also for enums. `storage` holds converted bytes.
[[nodiscard]] Result<Scalar> parse_scalar(const Type& type, const JsonValue& json,
                                          std::string& storage);

struct Decimal {
    std::string bytes;  ///< as for `append_decimal`, and as short as possible
    std::int32_t precision = 0;
    std::int32_t scale = 0;
};
/// Returns nothing unless the number fits the type exactly.
[[nodiscard]] std::optional<Decimal> parse_decimal(const Type& type, std::string_view text);
/// Reads a date, time or timestamp in SQL's form or RFC 3339's.
[[nodiscard]] std::optional<Moment> parse_moment(Logical logical, std::string_view text);
/// Returns the error for a value that the type cannot hold.
[[nodiscard]] std::string misfit(const Type& type, const JsonValue& json);

}  // namespace dlog::serde
