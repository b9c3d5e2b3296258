#include "graphs/sparql/date_time.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "base/ascii.h"
#include "base/calendar.h"
#include "base/trim.h"

namespace dlog::sparql {

namespace {

constexpr int kZoneMax = 14 * 60;

/// A cursor that consumes numbers and separators from the front of a string.
class Fields {
  public:
    explicit Fields(std::string_view text) : text_(text) {}

    [[nodiscard]] bool is_at_end() const { return text_.empty(); }
    bool take(char c) {
        if (!text_.starts_with(c)) return false;
        text_.remove_prefix(1);
        return true;
    }
    /// Reads a number of at least `digits` digits, or exactly two if `digits` is 2.
    std::optional<std::int64_t> number(std::size_t digits) {
        std::size_t size = 0;
        while (size < text_.size() && is_digit(text_[size]) && (digits > 2 || size < digits))
            ++size;
        std::int64_t value = 0;
        const auto read = std::from_chars(text_.data(), text_.data() + size, value);
        if (size < digits || read.ec != std::errc()) return std::nullopt;
        text_.remove_prefix(size);
        return value;
    }
    /// Reads a two-digit number no greater than `most`.
    std::optional<int> part(int most) {
        const auto value = number(2);
        if (!value || *value > most) return std::nullopt;
        return static_cast<int>(*value);
    }
    std::optional<XsdDecimal> seconds() {
        const std::size_t size = std::min(text_.find_first_not_of("0123456789."), text_.size());
        const auto value = XsdDecimal::parse(text_.substr(0, size));
        if (!value || size < 2 || *value >= XsdDecimal(60)) return std::nullopt;
        text_.remove_prefix(size);
        return value;
    }

  private:
    std::string_view text_;
};

bool read_time(Fields& fields, Moment& moment) {
    const auto hour = fields.take('T') ? fields.part(24) : std::nullopt;
    const auto minute = fields.take(':') ? fields.part(59) : std::nullopt;
    const auto second = fields.take(':') ? fields.seconds() : std::nullopt;
    if (!hour || !minute || !second) return false;
    moment.hour = *hour;
    moment.minute = *minute;
    moment.second = *second;
    return moment.hour < 24 || (moment.minute == 0 && moment.second.is_zero());
}

bool read_zone(Fields& fields, Moment& moment) {
    if (fields.is_at_end()) return true;
    if (fields.take('Z')) {
        moment.zone_minutes = 0;
        return fields.is_at_end();
    }
    const bool is_west = fields.take('-');
    if (!is_west && !fields.take('+')) return false;
    const auto hours = fields.part(14);
    const auto minutes = fields.take(':') ? fields.part(59) : std::nullopt;
    if (!hours || !minutes || *hours * 60 + *minutes > kZoneMax) return false;
    moment.zone_minutes = (is_west ? -1 : 1) * (*hours * 60 + *minutes);
    return fields.is_at_end();
}

}  // namespace

std::optional<Moment> parse_moment(std::string_view text, bool is_date) {
    Fields fields(trim(text));
    Moment moment;
    const bool is_negative = fields.take('-');
    const auto year = fields.number(4);
    const auto month = fields.take('-') ? fields.part(12) : std::nullopt;
    const auto day = fields.take('-') ? fields.part(31) : std::nullopt;
    constexpr std::int64_t kYearMax = 1'000'000'000;
    if (!year || !month || !day || *year > kYearMax || *month == 0 || *day == 0) {
        return std::nullopt;
    }
    moment.year = is_negative ? -*year : *year;
    moment.month = *month;
    moment.day = *day;
    if (moment.day > days_in_month(moment.year, moment.month)) return std::nullopt;
    if (!is_date && !read_time(fields, moment)) return std::nullopt;
    if (!read_zone(fields, moment)) return std::nullopt;
    return moment;
}

XsdDecimal seconds_of(const Moment& moment) {
    const std::int64_t minutes =
        std::int64_t{moment.hour} * 60 + moment.minute - moment.zone_minutes.value_or(0);
    const std::int64_t days =
        days_of({.year = moment.year, .month = moment.month, .day = moment.day});
    return XsdDecimal(days * 86400 + minutes * 60).plus(moment.second).value_or(XsdDecimal());
}

std::optional<std::strong_ordering> compare(const Moment& a, const Moment& b) {
    const XsdDecimal first = seconds_of(a);
    const XsdDecimal second = seconds_of(b);
    const std::strong_ordering order = first <=> second;
    if (a.zone_minutes.has_value() == b.zone_minutes.has_value()) return order;
    const XsdDecimal distance = first.minus(second).value_or(XsdDecimal());
    const XsdDecimal most(kZoneMax * 60);
    const bool is_clear = distance > most || distance < XsdDecimal(-kZoneMax * 60);
    return is_clear ? std::optional(order) : std::nullopt;
}

std::string zone_text(const Moment& moment) {
    if (!moment.zone_minutes) return {};
    if (*moment.zone_minutes == 0) return "Z";
    const int minutes = std::abs(*moment.zone_minutes);
    const auto two = [](int number) {
        return std::string{static_cast<char>('0' + number / 10),
                           static_cast<char>('0' + number % 10)};
    };
    return (*moment.zone_minutes < 0 ? "-" : "+") + two(minutes / 60) + ":" + two(minutes % 60);
}

std::string zone_duration(int minutes) {
    if (minutes == 0) return "PT0S";
    const int size = std::abs(minutes);
    std::string text = minutes < 0 ? "-PT" : "PT";
    if (size >= 60) text += std::to_string(size / 60) + "H";
    if (size % 60 != 0) text += std::to_string(size % 60) + "M";
    return text;
}

}  // namespace dlog::sparql
