#include "telemetry/tsblock/chunk.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "base/assert.h"

namespace dlog::tsblock {
namespace {

using histograms::Histogram;

/// Differences wrap around, so they are computed without a sign.
using Words = std::span<std::uint64_t>;
using WordBuffer = std::array<std::uint64_t, chunk_samples_max(Kind::kFloat)>;

/// Each of these powers is exact as a double.
constexpr std::array kPowersOfTen{1e0, 1e1, 1e2, 1e3,  1e4,  1e5, 1e6,
                                  1e7, 1e8, 1e9, 1e10, 1e11, 1e12};
/// In place of a scale: the integers are the bits of the floats.
constexpr std::size_t kRawScale = kPowersOfTen.size();

/// Takes differences `order` times, which overwrites `words`. The first `order` results become
/// varints. The others are split into byte planes, whose upper ones compress to almost nothing.
void put_integers(Bytes& out, Words words, std::size_t order) {
    for (std::size_t pass = 0; pass < order; ++pass)
        for (std::size_t i = words.size() - 1; i > pass; --i) words[i] -= words[i - 1];
    for (std::uint64_t& word : words) word = codec::zig_zag(static_cast<std::int64_t>(word));
    const std::size_t head = std::min(order, words.size());
    for (const std::uint64_t word : words.first(head)) put_unsigned(out, word);
    const Words rest = words.subspan(head);
    std::uint64_t bits = 0;
    for (const std::uint64_t word : rest) bits |= word;
    const std::size_t planes = (static_cast<std::size_t>(std::bit_width(bits)) + 7) / 8;
    put_unsigned(out, planes);
    out.resize(out.size() + planes * rest.size());
    std::uint8_t* at = out.data() + out.size() - planes * rest.size();
    for (std::size_t plane = 0; plane < planes; ++plane)
        for (const std::uint64_t word : rest) *at++ = static_cast<std::uint8_t>(word >> 8 * plane);
}

void take_integers(FieldReader& in, Words words, std::size_t order) {
    const std::size_t head = std::min(order, words.size());
    for (std::uint64_t& word : words.first(head)) word = in.unsigned_number();
    const Words rest = words.subspan(head);
    std::ranges::fill(rest, 0);
    for (std::size_t plane = 0, planes = in.at_most(8); plane < planes; ++plane) {
        const ByteView bytes = in.bytes(rest.size());
        for (std::size_t i = 0; i < bytes.size(); ++i)
            rest[i] |= std::uint64_t{bytes[i]} << 8 * plane;
    }
    for (std::uint64_t& word : words) word = static_cast<std::uint64_t>(codec::un_zig_zag(word));
    for (std::size_t pass = head; pass-- > 0;) {
        std::uint64_t sum = 0;
        for (std::uint64_t& word : words.subspan(pass)) word = sum += word;
    }
}

double float_of(std::int64_t decimal, std::size_t scale) {
    return static_cast<double>(decimal) / kPowersOfTen[scale];
}

/// Returns the integer from which `float_of` restores every bit of `value`, if there is one.
std::optional<std::int64_t> decimal_of(double value, std::size_t scale) {
    const double scaled = value * kPowersOfTen[scale];
    if (!(std::fabs(scaled) < 0x1p52)) return std::nullopt;
    const auto decimal = static_cast<std::int64_t>(scaled + std::copysign(0.5, scaled));
    if (std::bit_cast<std::uint64_t>(float_of(decimal, scale)) !=
        std::bit_cast<std::uint64_t>(value))
        return std::nullopt;
    return decimal;
}

/// Fills `words` with decimals of the smallest scale that is exact for all values, and returns it.
std::size_t scale_floats(std::span<const double> values, Words words) {
    for (std::size_t scale = 0; scale < kRawScale; ++scale) {
        std::size_t count = 0;
        for (; count < values.size(); ++count) {
            const std::optional<std::int64_t> decimal = decimal_of(values[count], scale);
            if (!decimal) break;
            words[count] = static_cast<std::uint64_t>(*decimal);
        }
        if (count == values.size()) return scale;
    }
    for (std::size_t i = 0; i < values.size(); ++i)
        words[i] = std::bit_cast<std::uint64_t>(values[i]);
    return kRawScale;
}

/// Most numbers of a histogram are small integers. Those are stored plus 1, and others after a 0.
void put_number(Bytes& out, double value) {
    const std::int64_t integer = decimal_of(value, 0).value_or(-1);
    put_unsigned(out, integer < 0 ? 0 : static_cast<std::uint64_t>(integer) + 1);
    if (integer < 0) put_fixed(out, value);
}

double take_number(FieldReader& in) {
    const std::uint64_t number = in.unsigned_number();
    return number == 0 ? in.fixed<double>() : static_cast<double>(number - 1);
}

void put_histogram(Bytes& out, const Histogram& histogram) {
    const histograms::Layout& layout = histogram.layout;
    put_signed(out, layout.schema);
    put_unsigned(out, histogram.is_gauge ? 1 : 0);
    for (const double value :
         {layout.zero_threshold, histogram.count, histogram.sum, histogram.zero_count})
        put_number(out, value);
    put_unsigned(out, layout.bounds.size());
    for (const double bound : layout.bounds) put_number(out, bound);
    for (const histograms::Buckets* side : {&histogram.negative, &histogram.positive}) {
        put_unsigned(out, side->size());
        for (const histograms::Bucket& bucket : *side) {
            put_signed(out, bucket.index);
            put_number(out, bucket.count);
        }
    }
}

Histogram take_histogram(FieldReader& in) {
    Histogram histogram;
    histograms::Layout& layout = histogram.layout;
    layout.schema = static_cast<int>(in.signed_number());
    histogram.is_gauge = in.at_most(1) == 1;
    for (double* value :
         {&layout.zero_threshold, &histogram.count, &histogram.sum, &histogram.zero_count})
        *value = take_number(in);
    layout.bounds.resize(in.at_most(histograms::kBucketsMax));
    for (double& bound : layout.bounds) bound = take_number(in);
    for (histograms::Buckets* side : {&histogram.negative, &histogram.positive}) {
        side->resize(in.at_most(histograms::kBucketsMax + 1));
        for (histograms::Bucket& bucket : *side)
            bucket = {.index = in.signed_number(), .count = take_number(in)};
    }
    if (!histograms::problem_of(histogram).empty()) in.fail();
    return histogram;
}

}  // namespace

void encode_chunk(const Columns& samples, std::size_t first, std::size_t count, Bytes& out) {
    const Kind kind = samples.kind;
    DLOG_ASSERT(count > 0 && count <= chunk_samples_max(kind), count);
    DLOG_ASSERT(first + count <= samples.times_ms.size(), first, count);
    WordBuffer buffer;
    const Words words(buffer.data(), count);
    put_unsigned(out, std::to_underlying(kind));
    put_unsigned(out, count);
    std::copy_n(&samples.times_ms[first], count, words.begin());
    put_integers(out, words, 2);
    if (has_floats(kind)) {
        put_unsigned(out, scale_floats({&samples.floats[first], count}, words));
        put_integers(out, words, 1);
    }
    for (std::size_t i = 0; has_histograms(kind) && i < count; ++i)
        put_histogram(out, *samples.histograms[first + i]);
    if (has_delta_ids(kind)) {
        std::copy_n(&samples.delta_ids[first], count, words.begin());
        put_integers(out, words, 1);
    }
}

bool decode_chunk(ByteView chunk, Columns& samples) {
    FieldReader in(chunk);
    const Kind kind = samples.kind = static_cast<Kind>(in.at_most(kKindCount - 1));
    const std::size_t count = in.at_most(chunk_samples_max(kind));
    WordBuffer buffer;
    const Words words(buffer.data(), count);
    take_integers(in, words, 2);
    samples.times_ms.assign(words.begin(), words.end());
    samples.floats.resize(has_floats(kind) ? count : 0);
    if (has_floats(kind)) {
        const std::size_t scale = in.at_most(kRawScale);
        take_integers(in, words, 1);
        std::ranges::transform(words, samples.floats.begin(), [scale](std::uint64_t word) {
            return scale == kRawScale ? std::bit_cast<double>(word)
                                      : float_of(static_cast<std::int64_t>(word), scale);
        });
    }
    samples.histograms.resize(has_histograms(kind) ? count : 0);
    for (histograms::HistogramPtr& histogram : samples.histograms)
        histogram = std::make_shared<const Histogram>(take_histogram(in));
    samples.delta_ids.clear();
    if (has_delta_ids(kind)) {
        take_integers(in, words, 1);
        samples.delta_ids.assign(words.begin(), words.end());
    }
    return count > 0 && !in.has_failed() && in.empty();
}

}  // namespace dlog::tsblock
