#include "telemetry/histograms/histogram.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <iterator>
#include <limits>
#include <utility>

#include "base/assert.h"

namespace dlog::histograms {
namespace {

void remove_empty(Buckets& buckets) {
    std::erase_if(buckets, [](const Bucket& bucket) { return bucket.count == 0; });
}

template <class Change>
void change_counts(Histogram& histogram, Change change) {
    for (double* total : {&histogram.count, &histogram.sum, &histogram.zero_count})
        *total = change(*total);
    for (Buckets* side : {&histogram.negative, &histogram.positive}) {
        for (Bucket& bucket : *side) bucket.count = change(bucket.count);
        remove_empty(*side);
    }
}

/// Adds up adjacent buckets that have the same index.
void merge_equal(Buckets& buckets) {
    std::size_t size = 0;
    for (const Bucket bucket : buckets) {
        if (size > 0 && buckets[size - 1].index == bucket.index) {
            buckets[size - 1].count += bucket.count;
        } else {
            buckets[size++] = bucket;
        }
    }
    buckets.resize(size);
    remove_empty(buckets);
}

void add_buckets(Buckets& to, const Buckets& more, double factor) {
    Buckets merged;
    merged.reserve(to.size() + more.size());
    auto own = to.begin();
    for (const Bucket& bucket : more) {
        while (own != to.end() && own->index <= bucket.index) merged.push_back(*own++);
        merged.push_back({bucket.index, bucket.count * factor});
    }
    merged.insert(merged.end(), own, to.end());
    to = std::move(merged);
    merge_equal(to);
}

bool has_decreased(const Buckets& previous, const Buckets& current) {
    auto now = current.begin();
    for (const Bucket& before : previous) {
        while (now != current.end() && now->index < before.index) ++now;
        if (now == current.end() || now->index > before.index || now->count < before.count)
            return true;
    }
    return false;
}

/// A zero bucket cannot grow to the middle of a populated bucket. Returns that bucket's upper
/// bound in this case, and otherwise `threshold`.
double fitting_threshold(const Histogram& histogram, double threshold) {
    const Layout& layout = histogram.layout;
    if (threshold == layout.zero_threshold) return threshold;
    for (const Buckets* side : {&histogram.negative, &histogram.positive}) {
        const auto above = std::ranges::partition_point(
            *side, [&](const Bucket& bucket) { return layout.bound(bucket.index) <= threshold; });
        if (above != side->end() && layout.bound(above->index - 1) < threshold)
            return layout.bound(above->index);
    }
    return threshold;
}

bool has_indexes_within(const Buckets& buckets, std::int64_t least, std::int64_t most) {
    return buckets.empty() || (buckets.front().index >= least && buckets.back().index <= most &&
                               std::ranges::adjacent_find(buckets, std::greater_equal(),
                                                          &Bucket::index) == buckets.end());
}

}  // namespace

double Layout::bound(std::int64_t index) const {
    if (is_custom()) {
        if (index < 0) return -HUGE_VAL;
        return index < std::ssize(bounds) ? bounds[static_cast<std::size_t>(index)] : HUGE_VAL;
    }
    const double exponent = std::ldexp(static_cast<double>(index), -schema);
    // The last finite bucket ends at the largest double, so that infinity has a bucket of its own.
    return exponent == 1024 ? std::numeric_limits<double>::max() : std::exp2(exponent);
}

std::optional<Layout> common_layout(std::span<const Histogram* const> all) {
    DLOG_ASSERT(!all.empty());
    Layout common = all[0]->layout;
    for (const Histogram* one : all) {
        const Layout& layout = one->layout;
        if (layout.is_custom() != common.is_custom()) return std::nullopt;
        common.schema = std::min(common.schema, layout.schema);
        common.zero_threshold = std::max(common.zero_threshold, layout.zero_threshold);
        if (layout.bounds == common.bounds) continue;
        std::erase_if(common.bounds, [&](double bound) {
            return !std::ranges::binary_search(layout.bounds, bound);
        });
    }
    // Each round moves the threshold to a bound of a coarser schema, so there are few rounds.
    for (double before = -1; before != common.zero_threshold;) {
        before = common.zero_threshold;
        for (const Histogram* one : all)
            common.zero_threshold = fitting_threshold(*one, common.zero_threshold);
    }
    return common;
}

void Histogram::convert(const Layout& target) {
    if (layout == target) return;
    DLOG_ASSERT(layout.is_custom() == target.is_custom() && target.schema <= layout.schema);
    for (Buckets* side : {&negative, &positive}) {
        for (Bucket& bucket : *side) {
            const double upper = layout.bound(bucket.index);
            if (layout.is_custom()) {
                bucket.index =
                    std::ranges::lower_bound(target.bounds, upper) - target.bounds.begin();
                continue;
            }
            if (target.zero_threshold > layout.zero_threshold && upper <= target.zero_threshold)
                zero_count += std::exchange(bucket.count, 0);
            bucket.index = ((bucket.index - 1) >> (layout.schema - target.schema)) + 1;
        }
        merge_equal(*side);
    }
    layout = target;
}

bool Histogram::add(const Histogram& other, double factor) {
    DLOG_ASSERT(&other != this);
    if (layout != other.layout) {
        const auto common = common_layout(std::array{&std::as_const(*this), &other});
        if (!common) return false;
        Histogram converted = other;
        converted.convert(*common);
        convert(*common);
        return add(converted, factor);
    }
    is_gauge = is_gauge || other.is_gauge;
    count += other.count * factor;
    sum += other.sum * factor;
    zero_count += other.zero_count * factor;
    add_buckets(negative, other.negative, factor);
    add_buckets(positive, other.positive, factor);
    return true;
}

void Histogram::multiply(double factor) {
    change_counts(*this, [factor](double value) { return value * factor; });
    is_gauge = is_gauge || factor < 0;
}

void Histogram::divide(double divisor) {
    if (divisor == 0) negative = positive = {};
    change_counts(*this, [divisor](double value) { return value / divisor; });
    is_gauge = is_gauge || divisor < 0;
}

bool Histogram::is_reset_of(const Histogram& previous) const {
    if (count < previous.count) return true;
    if (layout == previous.layout) {
        return zero_count < previous.zero_count || has_decreased(previous.negative, negative) ||
               has_decreased(previous.positive, positive);
    }
    const auto common = common_layout(std::array{this, &previous});
    // An exponential histogram can only lose resolution while it counts.
    if (!common || (!layout.is_custom() && *common != layout)) return true;
    Histogram before = previous;
    Histogram now = *this;
    before.convert(*common);
    now.convert(*common);
    return now.is_reset_of(before);
}

bool Histogram::equals(const Histogram& other) const {
    const auto same = [](double a, double b) { return a == b || (std::isnan(a) && std::isnan(b)); };
    const auto same_bucket = [&](const Bucket& a, const Bucket& b) {
        return a.index == b.index && same(a.count, b.count);
    };
    return layout == other.layout && same(count, other.count) && same(sum, other.sum) &&
           same(zero_count, other.zero_count) &&
           std::ranges::equal(negative, other.negative, same_bucket) &&
           std::ranges::equal(positive, other.positive, same_bucket);
}

std::vector<Interval> Histogram::intervals() const {
    const double zero = layout.zero_threshold;
    // The zero bucket may cover a part of its neighbours.
    const auto lower_of = [&](const Bucket& bucket) {
        const double lower = layout.bound(bucket.index - 1);
        return layout.is_custom() ? lower : std::max(lower, zero);
    };
    std::vector<Interval> all;
    all.reserve(negative.size() + positive.size() + 1);
    for (auto bucket = negative.rbegin(); bucket != negative.rend(); ++bucket)
        all.push_back({-layout.bound(bucket->index), -lower_of(*bucket), bucket->count});
    if (zero_count != 0) all.push_back({0 - zero, zero, zero_count});
    for (const Bucket& bucket : positive)
        all.push_back({lower_of(bucket), layout.bound(bucket.index), bucket.count});
    return all;
}

std::size_t Histogram::bytes() const {
    constexpr std::size_t kAllocationBytes = 64;
    return kAllocationBytes + sizeof(Histogram) + layout.bounds.capacity() * sizeof(double) +
           (negative.capacity() + positive.capacity()) * sizeof(Bucket);
}

std::string_view problem_of(const Histogram& histogram) {
    const Layout& layout = histogram.layout;
    const std::vector<double>& bounds = layout.bounds;
    if (std::max({histogram.negative.size(), histogram.positive.size(), bounds.size()}) >
        kBucketsMax)
        return "more than 65536 buckets";
    constexpr std::string_view kBadIndexes = "bucket indexes that are out of order or of range";
    if (layout.is_custom()) {
        if (!histogram.negative.empty() || histogram.zero_count != 0 || layout.zero_threshold != 0)
            return "custom bounds together with a zero bucket or negative buckets";
        if (!std::ranges::all_of(bounds, [](double bound) { return bound < HUGE_VAL; }) ||
            std::ranges::adjacent_find(bounds, std::greater_equal()) != bounds.end())
            return "custom bounds that are not ascending numbers below +Inf";
        return has_indexes_within(histogram.positive, 0, std::ssize(bounds)) ? "" : kBadIndexes;
    }
    if (layout.schema < kSchemaMin || layout.schema > kSchemaMax)
        return "a schema or scale outside the range -10 to 20";
    if (!bounds.empty()) return "custom bounds together with an exponential schema";
    if (!(layout.zero_threshold >= 0)) return "a zero threshold that is negative or NaN";
    const bool fits = has_indexes_within(histogram.negative, INT32_MIN, INT32_MAX) &&
                      has_indexes_within(histogram.positive, INT32_MIN, INT32_MAX);
    return fits ? "" : kBadIndexes;
}

}  // namespace dlog::histograms
