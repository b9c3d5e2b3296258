#include "builtins/number_template.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "builtins/numeral.h"
#include "builtins/result.h"
#include "builtins/time_fields.h"

namespace dlog::builtins {
namespace {

constexpr std::size_t kNumberPatternBytesMax = 100'000;

enum class Mark : std::uint8_t {
    kLiteralMark,
    kNine,
    kZero,
    kPoint,
    kComma,
    kCurrency,
    kAnchoredSign,
    kMinus,
    kPlus,
    kSign,
    kBrackets,
    kRoman,
    kOrdinal,
    kShift,
    kExponent,
    kFill,
    kIgnored,
};
using enum Mark;

constexpr std::pair<std::string_view, Mark> kNumberKeywords[] = {
    {"9", kNine},   {"0", kZero},        {".", kPoint},     {"D", kPoint},    {",", kComma},
    {"G", kComma},  {"L", kCurrency},    {"SG", kSign},     {"SP", kIgnored}, {"S", kAnchoredSign},
    {"MI", kMinus}, {"PL", kPlus},       {"PR", kBrackets}, {"RN", kRoman},   {"TH", kOrdinal},
    {"V", kShift},  {"EEEE", kExponent}, {"FM", kFill},     {"B", kIgnored},  {"C", kIgnored},
};

struct Part {
    Mark mark;
    std::string_view text;
};

struct Template {
    std::vector<Part> parts;
    std::uint32_t marks = 0;  ///< one bit for each Mark in the template
    int whole = 0;            ///< number of digits before the decimal point
    int fraction = 0;
    int shift = 0;                  ///< number of digits after the pattern V
    std::optional<int> first_zero;  ///< index among the digits before the point
    int zeros_end = 0;              ///< index among all digits
    /// The number of digits before S, if S precedes the decimal point.
    std::optional<int> sign_place;

    [[nodiscard]] bool has(Mark mark) const { return (marks >> static_cast<int>(mark) & 1) != 0; }
    [[nodiscard]] bool has_free_sign() const { return has(kMinus) || has(kPlus) || has(kSign); }
    [[nodiscard]] bool is_sign_first() const { return sign_place && *sign_place != whole; }

    [[nodiscard]] const char* conflict_with(Mark mark) const {
        if (has(kExponent)) return "\"EEEE\" must be the last pattern used";
        if (mark <= kZero && has(kBrackets)) return "digits must be ahead of \"PR\"";
        if (mark == kPoint && has(kPoint)) return "multiple decimal points";
        if ((mark == kPoint && has(kShift)) || (mark == kShift && has(kPoint)))
            return "cannot use \"V\" and decimal point together";
        const bool is_sign = mark >= kAnchoredSign && mark <= kBrackets;
        if ((is_sign && has(kAnchoredSign)) ||
            (mark == kAnchoredSign && (has_free_sign() || has(kBrackets))) ||
            (mark == kBrackets && has_free_sign()))
            return "cannot use \"S\" or \"PR\" together with another sign";
        if (mark == kExponent && (has_free_sign() || has(kAnchoredSign) || has(kBrackets) ||
                                  has(kFill) || has(kRoman) || has(kShift)))
            return "\"EEEE\" is incompatible with other formats";
        return nullptr;
    }

    Done add(const Part& part) {
        parts.push_back(part);
        if (part.mark == kLiteralMark) return {};
        if (const char* const conflict = conflict_with(part.mark))
            return fail(sqlstate::kSyntaxError, conflict);
        if (part.mark == kZero && !has(kPoint) && !first_zero) first_zero = whole;
        if (part.mark == kNine && has(kShift))
            ++shift;
        else if (part.mark <= kZero)
            ++(has(kPoint) ? fraction : whole);
        if (part.mark == kZero) zeros_end = whole + fraction;
        if (part.mark == kAnchoredSign && !has(kPoint)) sign_place = whole;
        marks |= 1U << static_cast<int>(part.mark);
        return {};
    }
};

Result<Template> parse_template(std::string_view rest) {
    if (rest.size() > kNumberPatternBytesMax)
        return fail(sqlstate::kProgramLimitExceeded, "the number format template is too long");
    Template shape;
    bool is_quoted = false;
    while (!rest.empty()) {
        const auto* const keyword = std::ranges::find_if(kNumberKeywords, [&](const auto& each) {
            return rest.starts_with(each.first) || rest.starts_with(lower_ascii(each.first));
        });
        if (!is_quoted && keyword != std::end(kNumberKeywords)) {
            DLOG_TRY(shape.add({keyword->second, rest.substr(0, keyword->first.size())}));
            rest.remove_prefix(keyword->first.size());
        } else if (rest[0] == '"') {
            is_quoted = !is_quoted;
            rest.remove_prefix(1);
        } else {
            if (rest[0] == '\\' && rest.size() > 1 && (is_quoted || rest[1] == '"'))
                rest.remove_prefix(1);
            DLOG_TRY(shape.add({kLiteralMark, take_character(rest).bytes}));
        }
    }
    return shape;
}

std::size_t count_of(int number) {
    return static_cast<std::size_t>(number);
}

std::string roman(std::optional<Numeral> number) {
    constexpr std::pair<int, std::string_view> kNumerals[] = {
        {1000, "M"}, {900, "CM"}, {500, "D"}, {400, "CD"}, {100, "C"}, {90, "XC"}, {50, "L"},
        {40, "XL"},  {10, "X"},   {9, "IX"},  {5, "V"},    {4, "IV"},  {1, "I"}};
    int rest = 0;
    if (number) {
        number->round(0);
        const std::string digits = number->text();
        std::from_chars(digits.data(), digits.data() + digits.size(), rest);
    }
    if (rest < 1 || rest > 3999) return std::string(15, '#');
    std::string text;
    for (const auto& [value, numeral] : kNumerals)
        for (; rest >= value; rest -= value) text += numeral;
    return text;
}

std::string scientific(std::optional<Numeral> number, const Template& shape) {
    if (!number)
        return ' ' + std::string(count_of(shape.whole), '#') + '.' +
               std::string(count_of(shape.fraction) + 4, '#');
    std::int64_t exponent = std::ssize(number->whole) - 1;
    if (number->whole.empty())
        exponent = number->is_zero()
                       ? 0
                       : -1 - static_cast<std::int64_t>(number->fraction.find_first_not_of('0'));
    number->shift(-exponent);
    number->round(count_of(shape.fraction));
    return (number->is_negative ? "" : " ") + number->text() + (exponent < 0 ? "e-" : "e+") +
           (std::abs(exponent) < 10 ? "0" : "") + std::to_string(std::abs(exponent));
}

/// Writes a number into the digit positions of a template, from left to right.
class Writer {
  public:
    /// `digits` is unsigned, and has as many fractional digits as the template.
    Writer(const Template& shape, std::string digits, bool is_negative)
        : shape_(shape),
          digits_(std::move(digits)),
          is_negative_(is_negative),
          is_filled_(!shape.has(kFill)),
          has_brackets_(shape.has(kBrackets) && (is_negative || is_filled_)) {
        const int whole = shape.whole + shape.shift;
        const auto size = static_cast<int>(std::min(digits_.find('.'), digits_.size()));
        if (size > whole && !shape.has(kRoman))
            digits_ = std::string(count_of(whole), '#') + '.' +
                      std::string(count_of(shape.fraction), '#');
        blanks_ = std::max(whole - size, 0);
        is_signed_ = shape.has_free_sign()
                         ? shape.has(kMinus) || shape.has(kSign)
                         : !is_negative && !is_filled_ && !shape.has(kAnchoredSign);
        if (!is_filled_ && shape.has(kPoint) && digits_.contains('.')) {
            last_ = digits_.find_last_not_of('0');
            if (shape.zeros_end > blanks_)
                last_ = std::max(last_,
                                 std::min(digits_.size() - 1, count_of(shape.zeros_end - blanks_)));
        }
        end_ = whole + shape.fraction - 1 + (blanks_ > 0 || !is_signed_ ? 1 : 0) +
               (shape.has(kPoint) ? 1 : 0);
    }

    std::string write() {
        for (const Part& part : shape_.parts) {
            if (is_over_) break;
            write_part(part);
        }
        return std::move(text_);
    }

  private:
    void pad() {
        if (is_filled_) text_ += ' ';
    }
    [[nodiscard]] char sign() const { return is_negative_ ? '-' : '+'; }

    void write_part(const Part& part) {
        const bool is_upper = part.text[0] == upper_ascii(part.text[0]);
        switch (part.mark) {
            case kLiteralMark:
                text_ += part.text;
                return;
            case kNine:
            case kZero:
            case kPoint:
                if (!shape_.has(kRoman)) write_place(part.mark == kZero);
                return;
            case kComma:
                if (!is_in_number_) return pad();
                text_ += ',';
                return;
            case kCurrency:
                text_ += ' ';
                return;
            case kMinus:
            case kPlus:
            case kSign:
                if (part.mark == (is_negative_ ? kPlus : kMinus)) return pad();
                text_ += sign();
                return;
            case kRoman:
                if (is_filled_ && digits_.size() < 15) text_.append(15 - digits_.size(), ' ');
                text_ += is_upper ? digits_ : lower_ascii(digits_);
                return;
            case kOrdinal:
                if (is_digit(digits_[0]) && !is_negative_ && !shape_.has(kPoint))
                    text_ += ordinal_suffix(digits_, is_upper);
                return;
            default:
                return;
        }
    }

    /// Whether the next character is the leading 0 of 0.5, which only the pattern `0` prints.
    [[nodiscard]] bool is_at_bare_zero() const {
        return !shape_.first_zero && next_ == 0 && digits_[0] == '0' && shape_.fraction > 0;
    }
    [[nodiscard]] bool ends_with_point() const {
        return last_ != std::string::npos && digits_[last_] == '.';
    }

    void write_leading_sign() {
        if (shape_.has(kAnchoredSign) && !shape_.is_sign_first()) return;
        is_signed_ = true;
        if (shape_.has(kAnchoredSign))
            text_ += sign();
        else if (is_negative_)
            text_ += has_brackets_ ? '<' : '-';
        else
            pad();
    }

    void write_digit(bool is_zero) {
        // As in PostgreSQL, a digit position past the end of the number ends the output.
        is_over_ = next_ == digits_.size() && (last_ == std::string::npos || is_zero);
        if (next_ == digits_.size()) return;
        if (digits_[next_] == '.') {
            text_ += '.';
        } else if (is_at_bare_zero()) {
            pad();
            if (ends_with_point()) text_ += '0';
        } else if (next_ <= last_ || is_zero) {
            text_ += digits_[next_];
            is_in_number_ = true;
        }
        ++next_;
    }

    void write_place(bool is_zero) {
        is_in_number_ = false;
        if (!is_signed_ && (place_ >= blanks_ || shape_.first_zero == place_) &&
            (!is_at_bare_zero() || ends_with_point()))
            write_leading_sign();
        if (place_ >= blanks_) {
            write_digit(is_zero);
        } else if (shape_.first_zero && *shape_.first_zero <= place_) {
            text_ += '0';
            is_in_number_ = true;
        } else {
            pad();
        }
        ++place_;
        if (is_over_ || place_ != end_ || last_ == next_) return;
        if (is_signed_ && has_brackets_)
            text_ += is_negative_ ? '>' : ' ';
        else if (shape_.has(kAnchoredSign) && !shape_.is_sign_first())
            text_ += sign();
    }

    const Template& shape_;
    std::string digits_;
    const bool is_negative_;
    const bool is_filled_;
    const bool has_brackets_;
    int blanks_ = 0;  ///< positions before the first digit
    int end_ = 0;     ///< the position that a trailing sign follows
    int place_ = 0;
    std::size_t next_ = 0;                  ///< in `digits_`
    std::size_t last_ = std::string::npos;  ///< in `digits_`: FM omits the zeros after it
    bool is_signed_ = false;                ///< no leading sign remains to be written
    bool is_in_number_ = false;
    bool is_over_ = false;
    std::string text_;
};

class NumberReader {
  public:
    NumberReader(const Template& shape, std::string_view text) : shape_(shape), rest_(text) {}

    Result<std::string> read() {
        for (const Part& part : shape_.parts) {
            if (rest_.empty()) break;
            read_part(part.mark);
        }
        auto number = Numeral::parse((sign_ == '-' ? "-" : "") + digits_);
        if (!number)
            return fail(sqlstate::kInvalidTextRepresentation,
                        "invalid input syntax for type numeric: \" \"");
        if (std::ssize(number->whole) >
            shape_.whole + shape_.shift + shape_.fraction - std::ssize(number->fraction))
            return fail(sqlstate::kNumericValueOutOfRange, "numeric field overflow");
        number->shift(-shape_.shift);
        return number->text();
    }

  private:
    void skip() {
        if (!rest_.empty()) (void)take_character(rest_);
    }
    /// Skips a character unless it can be part of a number.
    void skip_other() {
        if (!rest_.empty() && !std::string_view("0123456789.,+-").contains(rest_[0])) skip();
    }
    bool take_sign(std::string_view signs) {
        if (rest_.empty() || !signs.contains(rest_[0])) return false;
        sign_ = rest_[0] == '+' ? '+' : '-';
        rest_.remove_prefix(1);
        return true;
    }

    void read_part(Mark mark) {
        if (mark == kLiteralMark) return skip();
        if (mark <= kPoint) return read_place(mark != kPoint);
        if (mark == kComma && !shape_.has(kFill) && rest_[0] == ',') return skip();
        if (mark == kCurrency) return skip_other();
        if (mark == kOrdinal && !shape_.has(kPoint)) {
            skip_other();
            skip_other();
        }
        if (mark >= kMinus && mark <= kSign &&
            !take_sign(mark == kMinus  ? "-"
                       : mark == kPlus ? "+"
                                       : "+-"))
            skip_other();
    }

    void read_place(bool is_for_digit) {
        if (rest_[0] == ' ') rest_.remove_prefix(1);
        if (sign_ == 0 && is_for_digit && digit_count_ == 0)
            take_sign(shape_.has(kBrackets) ? "+-<" : "+-");
        if (rest_.empty()) return;
        const std::size_t point = digits_.find('.');
        const bool is_full =
            point != std::string::npos && digits_.size() - point > count_of(shape_.fraction);
        if (is_digit(rest_[0]) && is_full) return skip();
        const bool is_read = is_digit(rest_[0]) ||
                             (rest_[0] == '.' && shape_.has(kPoint) && point == std::string::npos);
        if (is_read) digits_ += rest_[0];
        if (is_digit(rest_[0])) ++digit_count_;
        const bool is_sign_due = sign_ == 0 && digit_count_ > 0;
        if (is_sign_due && !is_read && shape_.has_free_sign() && take_sign("+-")) return;
        skip();
        if (is_sign_due && is_read && shape_.has(kAnchoredSign)) take_sign("+-");
    }

    const Template& shape_;
    std::string_view rest_;
    std::string digits_;
    int digit_count_ = 0;
    char sign_ = 0;
};

/// PostgreSQL rounds the binary value of a float, with ties to even. `digits` identifies its type.
Numeral round_float(const Numeral& number, std::size_t digits, int places) {
    const std::string shortest = number.text();
    const double binary = digits == std::numeric_limits<float>::digits10
                              ? static_cast<double>(std::strtof(shortest.c_str(), nullptr))
                              : std::strtod(shortest.c_str(), nullptr);
    char text[std::numeric_limits<double>::max_exponent10 + 32];
    const char* const end =
        std::to_chars(text, std::end(text), binary, std::chars_format::fixed, places).ptr;
    return Numeral::parse({text, end}).value_or(number);
}

}  // namespace

Result<std::string> format_number(std::string_view number, std::string_view pattern,
                                  std::optional<std::size_t> digits) {
    DLOG_TRY_ASSIGN(Template shape, parse_template(pattern));
    std::optional<Numeral> value = Numeral::parse(number);
    if (shape.has(kExponent)) return scientific(value, shape);
    if (shape.has(kRoman) && value && digits) value = round_float(*value, *digits, 0);
    if (shape.has(kRoman)) return Writer(shape, roman(value), false).write();
    const bool is_negative = number.starts_with('-');
    if (!value) return Writer(shape, std::string(number.substr(is_negative)), is_negative).write();
    value->shift(shape.shift);
    if (digits) {
        const std::size_t used = std::min(std::max<std::size_t>(value->whole.size(), 1), *digits);
        shape.fraction = std::min(shape.fraction, static_cast<int>(*digits - used));
        value = round_float(*value, *digits, shape.fraction);
    }
    value->round(count_of(shape.fraction));
    // A float keeps its sign if it is rounded to zero.
    const bool has_minus = std::exchange(value->is_negative, false) || (digits && is_negative);
    return Writer(shape, value->text(), has_minus).write();
}

Result<std::string> parse_number(std::string_view text, std::string_view pattern) {
    DLOG_TRY_ASSIGN(const Template shape, parse_template(pattern));
    if (shape.has(kExponent) || shape.has(kRoman))
        return fail(sqlstate::kFeatureNotSupported,
                    "\"EEEE\" and \"RN\" are not supported for input");
    return NumberReader(shape, text).read();
}

}  // namespace dlog::builtins
