#include "pgtypes/time_input.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <utility>

#include "base/ascii.h"
#include "base/calendar.h"
#include "base/result.h"
#include "base/time_text.h"
#include "pgtypes/fields.h"
#include "pgtypes/zones.h"

namespace dlog::pgtypes {

namespace {

__extension__ using Wide = __int128;
using Read = std::expected<void, TimeError>;
constexpr auto kSyntax = std::unexpected(TimeError::kSyntax);
constexpr auto kRange = std::unexpected(TimeError::kRange);

/// Overlong input yields a value that is out of range for every field.
std::int64_t value_of(std::string_view digits) {
    constexpr std::size_t kDigitsMax = 15;
    constexpr std::int64_t kTooLarge = 1'000'000'000'000'000;
    if (digits.size() > kDigitsMax) return kTooLarge;
    std::int64_t number = 0;
    for (const char digit : digits) number = number * 10 + (digit - '0');
    return number;
}

double fraction_of(std::string_view digits) {
    return number_in<double>("0." + std::string(digits) + '0').value_or(0);
}

/// Returns the days from today to the day that the word names.
std::optional<std::int32_t> relative_days(std::string_view word) {
    if (equal_ignoring_case(word, "now") || equal_ignoring_case(word, "today")) return 0;
    if (equal_ignoring_case(word, "tomorrow")) return 1;
    if (equal_ignoring_case(word, "yesterday")) return -1;
    return std::nullopt;
}

/// Whether `word` is a prefix of `name` with at least three letters.
bool is_short_for(std::string_view word, std::string_view name) {
    return word.size() >= 3 && equal_ignoring_case(word, name.substr(0, word.size()));
}

/// Parses ":MM[:SS][.ffffff]" after the hours. Two numbers mean minutes and seconds if they have a
/// fraction, or if `prefers_seconds` is set.
std::expected<Wide, TimeError> read_clock(Scanner& text, Wide hours, bool prefers_seconds = false) {
    if (!text.take(':') || !is_digit(text.peek())) return kSyntax;
    Wide minutes = value_of(text.take_digits());
    Wide seconds = 0;
    if (text.take(':')) {
        if (!is_digit(text.peek())) return kSyntax;
        seconds = value_of(text.take_digits());
    } else if (prefers_seconds || text.peek() == '.') {
        seconds = std::exchange(minutes, std::exchange(hours, 0));
    }
    const std::int64_t us = text.take('.') ? rounded_microseconds(text.take_digits()) : 0;
    if (minutes > 59 || seconds > 60) return kRange;
    return hours * kHourUs + minutes * kMinuteUs + seconds * kSecondUs + us;
}

class MomentParser {
  public:
    MomentParser(std::string_view text, DateOrder order, MomentContext context)
        : text_(text), order_(order), context_(context) {}

    std::expected<Moment, TimeError> parse() {
        while (true) {
            // DuckDB writes "(BC)".
            text_.take_while(
                [](char c) { return c == ',' || c == '(' || c == ')' || kWhitespace.contains(c); });
            if (text_.at_end()) break;
            const char c = text_.peek();
            DLOG_TRY(is_digit(c) ? read_number() : is_letter(c) ? read_word() : read_offset());
        }
        if (has_era_ && moment_.days) return kSyntax;
        if (count_ > 0 || month_ > 0) DLOG_TRY(make_date());
        if (!moment_.days && (!moment_.time_us || has_weekday_)) return kSyntax;
        return moment_;
    }

  private:
    [[nodiscard]] bool has_date() const {
        return moment_.days || is_day_of_year() || count_ + (month_ > 0 ? 1 : 0) >= 3;
    }

    /// "1999.008"
    [[nodiscard]] bool is_day_of_year() const {
        return count_ == 2 && month_ == 0 && numbers_[0].size() > 2 && numbers_[1].size() == 3 &&
               value_of(numbers_[1]) >= 1 && value_of(numbers_[1]) <= 366;
    }

    /// Sets a date that one field gives completely.
    Read set_days(std::int64_t days) {
        if (moment_.days || count_ > 0 || month_ > 0) return kSyntax;
        if (std::abs(days) >= std::numeric_limits<std::int32_t>::max()) return kRange;
        moment_.days = static_cast<std::int32_t>(days);
        return {};
    }

    Read add_to_date(std::string_view digits) {
        if (has_date()) return kSyntax;
        numbers_[count_++] = digits;
        return {};
    }

    /// Advances to the next date field. Both separators must be the same character, or absent.
    Read skip_separator() {
        // This "-" cannot start a UTC offset.
        if (has_date()) return text_.peek() == '-' ? kSyntax : Read();
        const bool is_between = std::string_view("-/.").contains(text_.peek()) &&
                                (is_digit(text_.peek(1)) || is_letter(text_.peek(1)));
        const char sign = is_between ? text_.take_some(1)[0] : ' ';
        return std::exchange(separator_, sign).value_or(sign) == sign ? Read() : kSyntax;
    }

    Read set_time(Wide time_us) {
        if (moment_.time_us) return kSyntax;
        if (time_us > kDayUs) return kRange;
        moment_.time_us = static_cast<std::int64_t>(time_us);
        return {};
    }

    Read read_number() {
        const std::string_view digits = text_.take_digits();
        if (text_.peek() == ':') {
            DLOG_TRY_ASSIGN(const Wide time_us, read_clock(text_, value_of(digits)));
            return set_time(time_us);
        }
        const bool is_first = count_ == 0 && month_ == 0;
        const bool has_separator = std::string_view("-/.").contains(text_.peek());
        const bool is_time =
            has_date() || (context_.is_time && is_first && (digits.size() == 6 || !has_separator));
        if (is_time && (digits.size() == 6 || digits.size() == 4)) {
            const auto seconds = parse_offset(digits);
            if (!seconds) return kRange;
            return set_time(*seconds * kSecondUs +
                            (text_.take('.') ? rounded_microseconds(text_.take_digits()) : 0));
        }
        if (is_first && !has_date() &&
            (digits.size() == 8 || (digits.size() >= 6 && !has_separator))) {
            const std::size_t year = digits.size() - 4;
            numbers_ = {digits.substr(0, year), digits.substr(year, 2), digits.substr(year + 2)};
            order_ = DateOrder::kYmd;
            count_ = 3;
            return {};
        }
        DLOG_TRY(add_to_date(digits));
        return skip_separator();
    }

    Read read_offset() {
        const bool is_west = text_.take('-');
        if ((!is_west && !text_.take('+')) || moment_.offset_s) return kSyntax;
        const auto seconds =
            parse_offset(text_.take_while([](char c) { return is_digit(c) || c == ':'; }));
        if (!seconds) return kSyntax;
        if (*seconds >= 16 * 3600) return kRange;
        moment_.offset_s = is_west ? -*seconds : *seconds;
        return {};
    }

    /// "J2451187.5"
    Read read_julian_day() {
        DLOG_TRY(set_days(kJulianEpochDays + value_of(text_.take_digits())));
        if (!text_.take('.')) return {};
        return set_time(static_cast<std::int64_t>(fraction_of(text_.take_digits()) * kDayUs));
    }

    Read read_relative_day(std::int32_t days, bool has_time) {
        const Moment* const now = context_.now;
        if (now == nullptr || (context_.is_time && !has_time)) return kSyntax;
        DLOG_TRY(set_days(*now->days + days));
        if (!has_time) return {};
        if (std::exchange(moment_.offset_s, now->offset_s) || !moment_.zone.empty()) return kSyntax;
        return set_time(*now->time_us);
    }

    Read read_word() {
        const std::string_view rest = text_.rest();
        const std::string_view word = text_.take_while(is_letter);
        const auto is = [&](std::string_view other) { return equal_ignoring_case(word, other); };
        const auto names = [&](std::string_view name) { return is_short_for(word, name); };
        if (is("t")) return is_digit(text_.peek()) || is_digit(text_.peek(1)) ? Read() : kSyntax;
        if (is("j") && is_digit(text_.peek())) return read_julian_day();
        if (const auto days = relative_days(word)) return read_relative_day(*days, is("now"));
        if (std::ranges::any_of(kWeekdays, names))
            return std::exchange(has_weekday_, true) ? kSyntax : Read();
        if (is("ad") || is("bc")) {
            is_before_christ_ = is("bc");
            return std::exchange(has_era_, true) ? kSyntax : Read();
        }
        if (is("am") || is("pm")) {
            if (!moment_.time_us || std::exchange(has_meridiem_, true)) return kSyntax;
            if (*moment_.time_us >= 13 * kHourUs) return kRange;
            *moment_.time_us = *moment_.time_us % (12 * kHourUs) + (is("pm") ? 12 * kHourUs : 0);
            return {};
        }
        if (const auto* const month = std::ranges::find_if(kMonths, names);
            month != kMonths.end()) {
            const bool follows_year_and_day = count_ == 2 && separator_ == ' ' &&
                                              (numbers_[0].size() > 2 || order_ == DateOrder::kYmd);
            if (month_ > 0 || has_date() || (count_ == 2 && !follows_year_and_day)) return kSyntax;
            month_ = month - kMonths.begin() + 1;
            return skip_separator();
        }
        if (moment_.offset_s || !moment_.zone.empty()) return kSyntax;
        const auto more =
            text_.take_while([](char c) { return c != ')' && !kWhitespace.contains(c); });
        const std::string_view zone = rest.substr(0, word.size() + more.size());
        moment_.offset_s = fixed_offset_s(zone);
        if (!moment_.offset_s) moment_.zone = zone;
        return {};
    }

    Read make_date() {
        constexpr std::int64_t kYearMax = 5'874'897;
        if (!has_date()) return kSyntax;
        const bool ends_with_year = month_ > 0 && numbers_[1].size() > 2;
        const bool is_year_first =
            numbers_[0].size() > 2 || (order_ == DateOrder::kYmd && !ends_with_year);
        const std::string_view year = numbers_[is_year_first ? 0 : count_ - 1];
        const std::size_t rest = is_year_first ? 1 : 0;
        CivilDate date{.year = value_of(year), .month = month_, .day = value_of(numbers_[rest])};
        std::int64_t later_days = 0;
        if (is_day_of_year()) {
            date.month = 1;
            later_days = std::exchange(date.day, 1) - 1;
        } else if (month_ == 0) {
            date.month = value_of(numbers_[rest + 1]);
            if (is_year_first || order_ != DateOrder::kDmy) std::swap(date.month, date.day);
        }
        if (year.size() <= 2 && !is_before_christ_) date.year += date.year < 70 ? 2000 : 1900;
        if (date.year < 1 || date.year > kYearMax || date.month < 1 || date.month > 12)
            return kRange;
        if (is_before_christ_) date.year = 1 - date.year;
        if (date.day < 1 || date.day > days_in_month(date.year, date.month)) return kRange;
        const std::int64_t days = days_of(date) + later_days;
        if (std::abs(days) >= std::numeric_limits<std::int32_t>::max()) return kRange;
        moment_.days = static_cast<std::int32_t>(days);
        return {};
    }

    Scanner text_;
    DateOrder order_;
    const MomentContext context_;
    Moment moment_;
    /// The numeric date fields, in input order.
    std::array<std::string_view, 3> numbers_;
    std::size_t count_ = 0;
    std::int64_t month_ = 0;  ///< set if the month was given by name
    std::optional<char> separator_;
    bool is_before_christ_ = false;
    bool has_era_ = false;
    bool has_weekday_ = false;
    bool has_meridiem_ = false;
};

// ---- Intervals

/// An interval unit. Exactly one of `months`, `days` and `us` is nonzero.
struct Unit {
    std::string_view names;
    std::int64_t months = 0;
    std::int64_t days = 0;
    std::int64_t us = 0;
};

constexpr Unit kUnits[] = {
    {.names = " us usec usecs usecond useconds microsecond microseconds ", .us = 1},
    {.names = " ms msec msecs msecond mseconds millisecond milliseconds ", .us = 1000},
    {.names = " s sec secs second seconds ", .us = kSecondUs},
    {.names = " m min mins minute minutes ", .us = kMinuteUs},
    {.names = " h hr hrs hour hours ", .us = kHourUs},
    {.names = " d day days ", .days = 1},
    {.names = " w week weeks ", .days = 7},
    {.names = " mon mons month months ", .months = 1},
    {.names = " y yr yrs year years ", .months = 12},
    {.names = " dec decs decade decades ", .months = 120},
    {.names = " c cent century centuries ", .months = 1200},
    {.names = " mil mils millennium millenniums millennia ", .months = 12000},
};

const Unit* find_unit(std::string_view name) {
    const std::string word = ' ' + lower_ascii(name) + ' ';
    const auto* const unit =
        std::ranges::find_if(kUnits, [&](const Unit& each) { return each.names.contains(word); });
    return unit == std::end(kUnits) ? nullptr : unit;
}

class IntervalParser {
  public:
    IntervalParser(std::string_view text, IntervalFields fields) : text_(text), fields_(fields) {}

    std::expected<Interval, TimeError> parse(bool is_negated) {
        DLOG_TRY(text_.take('P') ? read_designators() : read_parts());
        if (is_negated != is_ago_) sums_ = {-sums_.months, -sums_.days, -sums_.us};
        drop_small_fields();
        const Interval interval{.months = static_cast<std::int32_t>(sums_.months),
                                .days = static_cast<std::int32_t>(sums_.days),
                                .time_us = static_cast<std::int64_t>(sums_.us)};
        if (interval.months != sums_.months || interval.days != sums_.days ||
            interval.time_us != sums_.us) {
            return kRange;
        }
        if (!has_part_) return kSyntax;
        return interval;
    }

  private:
    struct Sums {
        Wide months = 0;
        Wide days = 0;
        Wide us = 0;
    };
    struct Amount {
        int sign = 1;
        Wide whole = 0;
        double fraction = 0;
    };

    void drop_small_fields() {
        using enum IntervalField;
        if (fields_.last == kYear) sums_.months -= sums_.months % 12;
        if (fields_.last < kDay) sums_.days = 0;
        if (fields_.last < kHour) sums_.us = 0;
        if (fields_.last == kHour) sums_.us -= sums_.us % kHourUs;
        if (fields_.last == kMinute) sums_.us -= sums_.us % kMinuteUs;
    }

    std::expected<Amount, TimeError> read_amount() {
        Amount amount;
        if (text_.take('-')) amount.sign = -1;
        if (amount.sign == 1) text_.take('+');
        text_.skip_whitespace();
        const std::string_view whole = text_.take_digits();
        const std::string_view fraction = text_.take('.') ? text_.take_digits() : "";
        if (whole.empty() && fraction.empty()) return kSyntax;
        const auto number = whole.empty() ? 0 : number_in<std::uint64_t>(whole);
        if (!number) return kRange;
        amount.whole = *number;
        amount.fraction = fraction_of(fraction);
        has_part_ = true;
        return amount;
    }

    Read use_once(const Unit* unit) {
        if (unit == nullptr || std::exchange(is_used_[unit - kUnits], true)) return kSyntax;
        return {};
    }

    /// Fractions cascade to smaller units, at 30 days per month. Fractional years cascade only to
    /// months.
    Read add(const Amount& amount, const Unit* unit) {
        DLOG_TRY(use_once(unit));
        const Wide whole = Wide{amount.sign} * amount.whole;
        const double fraction = amount.sign * amount.fraction;
        const double days = fraction * static_cast<double>(unit->months == 1 ? 30 : unit->days);
        sums_.months += whole * unit->months;
        if (unit->months > 1) sums_.months += std::llround(fraction * double(unit->months));
        sums_.days += whole * unit->days + static_cast<std::int64_t>(days);
        sums_.us += whole * unit->us + std::llround(fraction * static_cast<double>(unit->us)) +
                    std::llround((days - std::trunc(days)) * static_cast<double>(kDayUs));
        return {};
    }

    /// ISO 8601: "1Y2M3DT4H5M6S"
    Read read_designators() {
        bool is_time = false;
        while (!text_.at_end()) {
            is_time = text_.take('T') || is_time;
            DLOG_TRY_ASSIGN(const Amount amount, read_amount());
            const std::string_view letter = text_.take_some(1);
            if (!std::string_view(is_time ? "HMS" : "YMWD").contains(letter)) return kSyntax;
            DLOG_TRY(add(amount, find_unit(letter == "M" && !is_time ? "mon" : letter)));
        }
        return {};
    }

    Read read_parts() {
        while (true) {
            text_.take_while(
                [](char c) { return c == ',' || c == '@' || kWhitespace.contains(c); });
            if (text_.at_end()) return {};
            if (equal_ignoring_case(text_.rest(), "ago")) {
                is_ago_ = true;
                return {};
            }
            DLOG_TRY(read_part());
        }
    }

    Read read_part() {
        DLOG_TRY_ASSIGN(Amount amount, read_amount());
        if (text_.peek() == ':' && amount.fraction == 0) {
            const bool prefers_seconds =
                fields_.first == IntervalField::kMinute && fields_.last == IntervalField::kSecond;
            DLOG_TRY_ASSIGN(const Wide us, read_clock(text_, amount.whole, prefers_seconds));
            for (const char* const unit : {"h", "m", "s", "ms", "us"})
                DLOG_TRY(use_once(find_unit(unit)));
            sums_.us += amount.sign * us;
            return {};
        }
        if (text_.peek() == '-' && is_digit(text_.peek(1))) {
            DLOG_TRY(add(amount, find_unit("year")));
            text_.take('-');
            amount.whole = value_of(text_.take_digits());
            if (amount.whole > 11) return kRange;
            return add(amount, find_unit("month"));
        }
        text_.skip_whitespace();
        if (text_.at_end() || is_letter(text_.peek())) {
            const Unit* const unit = take_unit(text_);
            if (unit != nullptr && unit->us == kSecondUs && amount.fraction != 0)
                for (const char* const part : {"ms", "us"}) DLOG_TRY(use_once(find_unit(part)));
            return add(amount, unit);
        }
        // A number without a unit means days if hours follow.
        Scanner ahead(text_.rest());
        ahead.take_while([](char c) { return is_digit(c) || c == '-' || c == '+' || c == '.'; });
        const bool has_hours = ahead.peek() == ':' || take_unit(ahead) == find_unit("hour");
        return add(amount, has_hours ? find_unit("day") : nullptr);
    }

    const Unit* take_unit(Scanner& text) const {
        text.skip_whitespace();
        return find_unit(text.at_end() ? kIntervalFields[std::to_underlying(fields_.last)]
                                       : text.take_while(is_letter));
    }

    Scanner text_;
    const IntervalFields fields_;
    Sums sums_;
    bool is_used_[std::size(kUnits)] = {};
    bool has_part_ = false;
    bool is_ago_ = false;
};

}  // namespace

std::optional<std::int64_t> Moment::local_us() const {
    constexpr std::int64_t kMax = std::numeric_limits<std::int64_t>::max();
    if (!days) return std::nullopt;
    if (is_infinity(*days)) return kMax;
    if (is_minus_infinity(*days)) return -kMax;
    // Leaves headroom for adding the time and an offset.
    if (std::abs(*days) > kMax / kDayUs - 3) return std::nullopt;
    return *days * kDayUs + time_us.value_or(0);
}

std::optional<std::int64_t> Moment::utc_us(contract::TimeZone* usual) const {
    const auto local = local_us();
    if (!local || !zone.empty()) return std::nullopt;
    if (is_infinity(*local) || is_minus_infinity(*local)) return local;
    if (offset_s || usual == nullptr) return *local - offset_s.value_or(0) * kSecondUs;
    return *local - offset_at_local(*usual, *local) * kSecondUs;
}

std::expected<Moment, TimeError> parse_moment(std::string_view text, DateOrder order,
                                              MomentContext context) {
    constexpr std::int32_t kInfinity = std::numeric_limits<std::int32_t>::max();
    text = trim(text, kWhitespace);
    if (equal_ignoring_case(text, "infinity")) return Moment{.days = kInfinity};
    if (equal_ignoring_case(text, "-infinity")) return Moment{.days = -kInfinity};
    if (equal_ignoring_case(text, "epoch")) return Moment{.days = 0, .offset_s = 0};
    if (equal_ignoring_case(text, "allballs")) return Moment{.time_us = 0, .offset_s = 0};
    return MomentParser(text, order, context).parse();
}

bool is_relative_time(std::string_view text) {
    for (Scanner rest(text); !rest.at_end(); rest.take_some(1))
        if (is_letter(rest.peek()) && relative_days(rest.take_while(is_letter))) return true;
    return false;
}

std::expected<Interval, TimeError> parse_interval(std::string_view text, IntervalStyle style,
                                                  IntervalFields fields) {
    constexpr std::size_t kBytesMax = 256;
    text = trim(text, kWhitespace);
    if (text.size() > kBytesMax) return kSyntax;
    const bool is_negated = style == IntervalStyle::kSqlStandard && text.starts_with('-') &&
                            !text.contains(" -") && !text.contains(" +");
    return IntervalParser(text.substr(is_negated ? 1 : 0), fields).parse(is_negated);
}

std::optional<std::int32_t> parse_offset(std::string_view text) {
    std::array<std::int64_t, 3> parts = {};
    Scanner scanner(text);
    const bool has_colons = text.contains(':');
    for (std::size_t at = 0; at < parts.size() && (at == 0 || !scanner.at_end()); ++at) {
        if (at > 0 && has_colons && !scanner.take(':')) return std::nullopt;
        const std::size_t width = at == 0 ? 2 - text.size() % 2 : 2;
        const auto digits = has_colons ? scanner.take_digits() : scanner.take_some(width);
        if (digits.empty() || !std::ranges::all_of(digits, is_digit)) return std::nullopt;
        parts[at] = value_of(digits);
    }
    if (!scanner.at_end() || parts[0] > 24 || parts[1] > 59 || parts[2] > 59) return std::nullopt;
    return static_cast<std::int32_t>(parts[0] * 3600 + parts[1] * 60 + parts[2]);
}

}  // namespace dlog::pgtypes
