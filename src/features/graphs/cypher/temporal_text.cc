/// Parses the output of `text_of` and the other ISO 8601 formats.
#include <array>

#include "base/ascii.h"
#include "base/calendar.h"
#include "graphs/cypher/parser/tokens.h"
#include "graphs/cypher/temporal.h"
#include "graphs/cypher/temporal_functions.h"

namespace dlog::cypher {

namespace {

/// A cursor that consumes a string from left to right.
class TemporalReader {
  public:
    explicit TemporalReader(std::string_view text) : text_(text) {}

    [[nodiscard]] bool is_done() const { return text_.empty(); }
    [[nodiscard]] char peek() const { return text_.empty() ? '\0' : text_.front(); }
    [[nodiscard]] std::string_view rest() const { return text_; }
    bool take(char c) {
        if (peek() != c || text_.empty()) return false;
        text_.remove_prefix(1);
        return true;
    }
    [[nodiscard]] std::size_t digit_count() const {
        std::size_t count = 0;
        while (count < text_.size() && is_digit(text_[count])) ++count;
        return count;
    }
    /// Reads exactly `width` digits.
    std::optional<std::int64_t> number(std::size_t width) {
        if (digit_count() < width || width == 0 || width > 18) return std::nullopt;
        std::int64_t value = 0;
        for (const char c : text_.substr(0, width)) value = value * 10 + (c - '0');
        text_.remove_prefix(width);
        return value;
    }
    /// Reads the digits after a decimal point, as billionths.
    std::int64_t billionths() {
        std::int64_t value = 0;
        std::int64_t unit = 100'000'000;
        for (; is_digit(peek()); text_.remove_prefix(1), unit /= 10) value += (peek() - '0') * unit;
        return value;
    }

  private:
    std::string_view text_;
};

std::optional<std::int64_t> checked_date(std::int64_t year, std::int64_t month, std::int64_t day) {
    if (month < 1 || month > 12 || day < 1 || day > days_in_month(year, month)) return std::nullopt;
    return days_of({.year = year, .month = month, .day = day});
}

/// Parses an ISO week date after the year: "-W30-2" or "W302".
std::optional<std::int64_t> read_week(TemporalReader& reader, std::int64_t year) {
    const auto week = reader.number(2);
    if (!week || *week < 1 || *week > 53) return std::nullopt;
    std::int64_t day = 1;
    if (reader.take('-') || is_digit(reader.peek())) {
        const auto given = reader.number(1);
        if (!given || *given < 1 || *given > 7) return std::nullopt;
        day = *given;
    }
    return first_week_of(year) + (*week - 1) * 7 + day - 1;
}

std::optional<std::int64_t> read_date(std::string_view text) {
    TemporalReader reader(text);
    const bool is_negative = reader.peek() == '-';
    const bool is_signed = reader.take('-') || reader.take('+');
    const std::size_t width = is_signed ? reader.digit_count() : 4;
    if (width > 9) return std::nullopt;
    const auto digits = reader.number(width);
    if (!digits) return std::nullopt;
    const std::int64_t year = is_negative ? -*digits : *digits;
    std::optional<std::int64_t> days;
    const bool has_dash = reader.take('-');
    if (reader.take('W')) {
        days = read_week(reader, year);
    } else if (reader.is_done() && !has_dash) {
        days = days_of({.year = year});
    } else if (reader.digit_count() == 3) {
        const std::int64_t day = reader.number(3).value_or(0);
        const std::int64_t first = days_of({.year = year});
        if (day >= 1 && first + day <= days_of({.year = year + 1})) days = first + day - 1;
    } else if (const auto month = reader.number(2)) {
        const bool has_day = has_dash ? reader.take('-') : !reader.is_done();
        days = checked_date(year, *month, has_day ? reader.number(2).value_or(0) : 1);
    }
    return reader.is_done() ? days : std::nullopt;
}

std::optional<std::int64_t> read_time(std::string_view text) {
    TemporalReader reader(text);
    std::array<std::int64_t, 3> parts{};
    std::size_t count = 0;
    do {
        const auto part = reader.number(2);
        if (!part) return std::nullopt;
        parts.at(count++) = *part;
    } while (count < 3 && (reader.take(':') || is_digit(reader.peek())));
    const bool has_point = reader.take('.') || reader.take(',');
    const std::int64_t nanos = has_point ? reader.billionths() : 0;
    if (!reader.is_done() || parts[0] > 23 || parts[1] > 59 || parts[2] > 59) return std::nullopt;
    return (parts[0] * 3600 + parts[1] * 60 + parts[2]) * kNanosPerSecond + nanos;
}

/// A decimal number with nine fractional digits.
struct Amount {
    std::int64_t whole = 0;
    std::int64_t billionths = 0;  ///< same sign as the number

    [[nodiscard]] double value() const {
        return static_cast<double>(whole) + static_cast<double>(billionths) / 1e9;
    }
};

std::optional<Amount> read_amount(TemporalReader& reader) {
    const bool is_negative = reader.take('-');
    const auto whole = reader.number(reader.digit_count());
    if (!whole) return std::nullopt;
    const std::int64_t rest = reader.take('.') || reader.take(',') ? reader.billionths() : 0;
    return is_negative ? Amount{-*whole, -rest} : Amount{*whole, rest};
}

/// Uses integer arithmetic, since doubles are inexact above 2^53. Returns false on overflow.
bool add_seconds(DurationParts& parts, const Amount& amount, std::int64_t unit) {
    std::int64_t whole = 0;
    parts.seconds += static_cast<double>(amount.billionths) / 1e9 * static_cast<double>(unit);
    return !__builtin_mul_overflow(amount.whole, unit, &whole) &&
           !__builtin_add_overflow(parts.whole_seconds, whole, &parts.whole_seconds);
}

/// Parses the date-like duration format, "P2012-02-02T14:37:21.545", in which each field is an
/// amount.
std::optional<Duration> read_as_date(std::string_view text) {
    const std::size_t split = text.find('T');
    TemporalReader date(text.substr(0, split));
    const auto year = date.number(4);
    const bool has_month = date.take('-');
    const auto month = date.number(2);
    const bool has_day = date.take('-');
    const auto day = date.number(2);
    if (!year || !has_month || !month || !has_day || !day || !date.is_done()) return std::nullopt;
    const auto time = split == text.npos ? 0 : read_time(text.substr(split + 1));
    if (!time) return std::nullopt;
    return Duration{.months = *year * 12 + *month,
                    .days = *day,
                    .seconds = *time / kNanosPerSecond,
                    .nanos = *time % kNanosPerSecond};
}

}  // namespace

std::optional<std::int32_t> parse_offset(std::string_view text) {
    if (text == "Z" || text == "z") return 0;
    TemporalReader reader(text);
    const bool is_negative = reader.peek() == '-';
    if (!reader.take('-') && !reader.take('+')) return std::nullopt;
    const auto time = read_time(reader.rest());
    if (!time || *time > 18 * 3600 * kNanosPerSecond) return std::nullopt;
    const auto seconds = static_cast<std::int32_t>(*time / kNanosPerSecond);
    return is_negative ? -seconds : seconds;
}

std::optional<Temporal> parse_temporal(TemporalKind kind, std::string_view text,
                                       const Zones* zones) {
    Temporal temporal{.kind = kind};
    if (temporal.has_offset() && text.ends_with(']')) {
        const std::size_t open = text.find('[');
        if (open == text.npos) return std::nullopt;
        temporal.zone = text.substr(open + 1, text.size() - open - 2);
        text = text.substr(0, open);
    }
    std::string_view time = text;
    if (temporal.has_date()) {
        const std::size_t split = temporal.has_time() ? text.find('T') : text.npos;
        const auto days = read_date(text.substr(0, split));
        if (!days) return std::nullopt;
        temporal.days = *days;
        time = split == text.npos ? "" : text.substr(split + 1);
    }
    bool has_offset = false;
    if (temporal.has_offset()) {
        const std::size_t sign = time.find_first_of("Zz+-");
        has_offset = sign != time.npos;
        if (has_offset) {
            const auto offset = parse_offset(time.substr(sign));
            if (!offset) return std::nullopt;
            temporal.offset_seconds = *offset;
            time = time.substr(0, sign);
        }
    }
    if (temporal.has_time() && !(temporal.has_date() && time.empty())) {
        const auto nanos = read_time(time);
        if (!nanos) return std::nullopt;
        temporal.nanos = *nanos;
    }
    if (!temporal.zone.empty() && !has_offset && !find_offset(temporal, zones)) return std::nullopt;
    return temporal;
}

std::optional<Duration> parse_duration(std::string_view text) {
    TemporalReader reader(text);
    if (!reader.take('P') || reader.is_done()) return std::nullopt;
    if (auto duration = read_as_date(reader.rest())) return duration;
    DurationParts parts;
    bool is_time = false;
    while (!reader.is_done()) {
        if (!is_time && reader.take('T')) is_time = true;
        const auto amount = read_amount(reader);
        if (!amount) return std::nullopt;
        if (!is_time && reader.take('Y')) {
            parts.months += amount->value() * 12;
        } else if (!is_time && reader.take('M')) {
            parts.months += amount->value();
        } else if (!is_time && reader.take('W')) {
            parts.days += amount->value() * 7;
        } else if (!is_time && reader.take('D')) {
            parts.days += amount->value();
        } else if (is_time && reader.take('H')) {
            if (!add_seconds(parts, *amount, 3600)) return std::nullopt;
        } else if (is_time && reader.take('M')) {
            if (!add_seconds(parts, *amount, 60)) return std::nullopt;
        } else if (is_time && reader.take('S')) {
            if (__builtin_add_overflow(parts.whole_seconds, amount->whole, &parts.whole_seconds))
                return std::nullopt;
            parts.nanos += amount->billionths;
        } else {
            return std::nullopt;
        }
    }
    const auto duration = duration_of(parts);
    return duration ? std::optional(*duration) : std::nullopt;
}

}  // namespace dlog::cypher
