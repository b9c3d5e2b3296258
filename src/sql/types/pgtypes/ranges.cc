#include "pgtypes/ranges.h"

#include <algorithm>
#include <compare>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "pgtypes/binary.h"
#include "pgtypes/numbers.h"

namespace dlog::pgtypes {

using contract::Type;

namespace {

/// Flags in the first byte of the binary format.
constexpr std::uint8_t kEmpty = 1;
constexpr std::uint8_t kHasLower = 2;
constexpr std::uint8_t kHasUpper = 4;
constexpr std::uint8_t kNoLowerBound = 8;
constexpr std::uint8_t kNoUpperBound = 16;

struct Bound {
    std::optional<std::string> bytes;  ///< `nullopt` if unbounded on this side
    bool is_included = false;
};

struct Range {
    Bound lower = {};
    Bound upper = {};
    bool is_empty = false;
};

std::int64_t integer_of(std::string_view bytes) {
    FieldReader reader(bytes);
    return bytes.size() == sizeof(std::int32_t) ? reader.get<std::int32_t>()
                                                : reader.get<std::int64_t>();
}

/// Reads ranges, and compares their bounds.
class RangeReader {
  public:
    RangeReader(const PgType& bounds, std::string_view text, const Style& style)
        : scanner(text), bounds_(bounds), style_(style) {}

    std::optional<Range> read() {
        scanner.skip_whitespace();
        Range range;
        if (equal_ignoring_case(scanner.rest().substr(0, 5), "empty")) {
            scanner.take_some(5);
            range.is_empty = true;
        } else if (!read_bounds(range) || !make_canonical(range)) {
            return std::nullopt;
        }
        scanner.skip_whitespace();
        return range;
    }

    [[nodiscard]] std::strong_ordering compare(const Bound& one, const Bound& other) const {
        if (bounds_.stored != Type::kNumeric) {
            return integer_of(*one.bytes) <=> integer_of(*other.bytes);
        }
        return compare_numerics(*one.bytes, *other.bytes);
    }

    [[nodiscard]] bool begins_before(const Range& one, const Range& other) const {
        if (!one.lower.bytes || !other.lower.bytes) return other.lower.bytes.has_value();
        const auto order = compare(one.lower, other.lower);
        return order == 0 ? one.lower.is_included && !other.lower.is_included : order < 0;
    }

    /// Extends `range` by one that does not begin before it. Returns false if there is a gap.
    bool join(Range& range, const Range& next) const {
        if (!range.upper.bytes) return true;
        if (next.lower.bytes) {
            const auto gap = compare(range.upper, next.lower);
            if (gap < 0 || (gap == 0 && !range.upper.is_included && !next.lower.is_included)) {
                return false;
            }
        }
        const auto order =
            next.upper.bytes ? compare(range.upper, next.upper) : std::strong_ordering::less;
        if (order < 0 || (order == 0 && next.upper.is_included)) range.upper = next.upper;
        return true;
    }

    Scanner scanner;

  private:
    bool read_bounds(Range& range) {
        range.lower.is_included = scanner.take('[');
        if (!range.lower.is_included && !scanner.take('(')) return false;
        if (!read_bound(range.lower) || !scanner.take(',') || !read_bound(range.upper))
            return false;
        range.upper.is_included = scanner.take(']');
        return range.upper.is_included || scanner.take(')');
    }

    bool read_bound(Bound& bound) {
        std::string_view text =
            scanner.take_while([](char c) { return c != ',' && c != ')' && c != ']'; });
        if (text.empty()) return true;
        text = trim(trim(text, kWhitespace), "\"");
        return append_binary(bound.bytes.emplace(), bounds_, text, style_);
    }

    bool make_canonical(Range& range) const {
        if (!range.lower.bytes) range.lower.is_included = false;
        if (!range.upper.bytes) range.upper.is_included = false;
        const bool has_both = range.lower.bytes && range.upper.bytes;
        if (has_both && compare(range.lower, range.upper) > 0) return false;
        const auto is_empty = [&] {
            return has_both && compare(range.lower, range.upper) == 0 &&
                   !(range.lower.is_included && range.upper.is_included);
        };
        const bool is_discrete = bounds_.stored == Type::kInt32 || bounds_.stored == Type::kInt64 ||
                                 bounds_.stored == Type::kDate;
        if (is_discrete && !is_empty()) {
            if (!range.lower.is_included && !step(range.lower)) return false;
            if (range.upper.is_included && !step(range.upper)) return false;
        }
        range.is_empty = is_empty();
        return true;
    }

    /// Increments a bound and flips its inclusivity, which keeps the range equal. False on
    /// overflow.
    bool step(Bound& bound) const {
        if (!bound.bytes) return true;
        const bool is_short = bound.bytes->size() == sizeof(std::int32_t);
        const std::int64_t most = is_short ? std::numeric_limits<std::int32_t>::max()
                                           : std::numeric_limits<std::int64_t>::max();
        const std::int64_t value = integer_of(*bound.bytes);
        if (bounds_.stored == Type::kDate && (value == most || value < -most)) return true;
        if (value == most) return false;
        bound.bytes->clear();
        if (is_short) put(*bound.bytes, static_cast<std::int32_t>(value + 1));
        if (!is_short) put(*bound.bytes, value + 1);
        bound.is_included = !bound.is_included;
        return true;
    }

    const PgType& bounds_;
    const Style& style_;
};

void put_range(std::string& to, const Range& range) {
    if (range.is_empty) return put(to, kEmpty);
    const int flags =
        (range.lower.is_included ? kHasLower : 0) | (range.upper.is_included ? kHasUpper : 0) |
        (range.lower.bytes ? 0 : kNoLowerBound) | (range.upper.bytes ? 0 : kNoUpperBound);
    put(to, static_cast<std::uint8_t>(flags));
    for (const Bound* const bound : {&range.lower, &range.upper}) {
        if (!bound->bytes) continue;
        put(to, static_cast<std::int32_t>(bound->bytes->size()));
        to += *bound->bytes;
    }
}

}  // namespace

bool append_range(std::string& to, const PgType& bounds, std::string_view text,
                  const Style& style) {
    RangeReader reader(bounds, text, style);
    const auto range = reader.read();
    if (range) put_range(to, *range);
    return range && reader.scanner.at_end();
}

std::optional<std::string> range_text(const PgType& bounds, FieldReader& bytes) {
    const auto flags = bytes.get<std::uint8_t>();
    if ((flags & kEmpty) != 0) return "empty";
    std::string text = (flags & kHasLower) != 0 ? "[" : "(";
    for (const std::uint8_t missing : {kNoLowerBound, kNoUpperBound}) {
        if (missing == kNoUpperBound) text += ',';
        if ((flags & missing) != 0) continue;
        const auto bound = text_of(bounds, bytes.take_sized().value_or(""));
        if (!bound) return std::nullopt;
        text += bound->contains(' ') ? '"' + *bound + '"' : *bound;
    }
    return text + ((flags & kHasUpper) != 0 ? ']' : ')');
}

bool append_multirange(std::string& to, const PgType& bounds, std::string_view text,
                       const Style& style) {
    RangeReader reader(bounds, trim(text, kWhitespace), style);
    if (!reader.scanner.take('{')) return false;
    reader.scanner.skip_whitespace();
    std::vector<Range> ranges;
    for (bool is_first = true; !reader.scanner.take('}'); is_first = false) {
        auto range = is_first || reader.scanner.take(',') ? reader.read() : std::nullopt;
        if (!range) return false;
        if (!range->is_empty) ranges.push_back(*std::move(range));
    }
    std::ranges::sort(ranges, [&](const Range& one, const Range& other) {
        return reader.begins_before(one, other);
    });
    std::vector<Range> joined;
    for (Range& range : ranges) {
        if (joined.empty() || !reader.join(joined.back(), range))
            joined.push_back(std::move(range));
    }
    put(to, static_cast<std::int32_t>(joined.size()));
    for (const Range& range : joined) {
        (void)put_sized(to, [&] {
            put_range(to, range);
            return true;
        });
    }
    return reader.scanner.at_end();
}

std::optional<std::string> multirange_text(const PgType& bounds, FieldReader& bytes) {
    std::string text = "{";
    for (auto count = bytes.get<std::uint32_t>(); count > 0; --count) {
        FieldReader part(bytes.take_sized().value_or(""));
        const auto range = range_text(bounds, part);
        if (!range || !part.is_done()) return std::nullopt;
        text += (text.size() > 1 ? "," : "") + *range;
    }
    return text + '}';
}

}  // namespace dlog::pgtypes
