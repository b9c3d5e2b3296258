#include "telemetry/series.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include "base/assert.h"
#include "base/text.h"
#include "telemetry/histograms/json.h"
#include "telemetry/json_values.h"
#include "telemetry/series_limit.h"

namespace dlog::telemetry {

namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();
constexpr std::size_t kMetadataMax = 10'000;
constexpr std::size_t kMetadataTextBytesMax = 4 << 10;
/// The fixed work charged per label, in addition to its bytes.
constexpr std::size_t kLabelWorkBytes = 8;

/// Leaves space in a row for the longest labels.
constexpr std::size_t kHistogramBytesMax = 800'000;

// The classic form of an exponential histogram has the bounds 0 and these powers of two. Classic
// histograms can be aggregated only if their bounds are equal, but a sender may change an
// exponential histogram's range and scale at any time.
constexpr int kLeastExponent = -20;
constexpr int kGreatestExponent = 32;

std::vector<double> power_bounds() {
    std::vector<double> bounds = {0};
    for (int exponent = kLeastExponent; exponent <= kGreatestExponent; ++exponent) {
        bounds.push_back(std::ldexp(1.0, exponent));
    }
    return bounds;
}

/// Of an exponential histogram's leading empty buckets, only the last is included.
std::vector<Bucket> classic_buckets(const histograms::Histogram& histogram) {
    const histograms::Layout& layout = histogram.layout;
    static const std::vector<double> kPowerBounds = power_bounds();
    double below = histogram.zero_count;
    for (const histograms::Bucket& bucket : histogram.negative) below += bucket.count;
    std::vector<Bucket> buckets;
    auto next = histogram.positive.begin();
    for (const double bound : layout.is_custom() ? layout.bounds : kPowerBounds) {
        const bool takes_positive = layout.is_custom() || bound > 0;
        while (takes_positive && next != histogram.positive.end() &&
               layout.bound(next->index) <= bound) {
            below += (next++)->count;
        }
        if (below == 0 && !layout.is_custom()) buckets.clear();
        if (below != 0 || takes_positive) buckets.push_back({bound, below});
    }
    if (below == 0 && !layout.is_custom()) buckets.clear();
    return buckets;
}

/// Returns why a received histogram is invalid, as a phrase that follows "has", or nothing.
std::string_view fault_of(const histograms::Histogram& histogram) {
    const auto is_count = [](double count) { return count >= 0; };
    const auto has_counts = [&](const histograms::Buckets& side) {
        return std::ranges::all_of(side, is_count, &histograms::Bucket::count);
    };
    if (is_count(histogram.count) && is_count(histogram.zero_count) &&
        has_counts(histogram.negative) && has_counts(histogram.positive)) {
        return histograms::problem_of(histogram);
    }
    return "a count that is negative or NaN";
}

/// Formats a bound as Prometheus does for OTLP histograms.
std::string bound_text(double bound) {
    if (std::isinf(bound)) return bound > 0 ? "+Inf" : "-Inf";
    if (std::isnan(bound)) return "NaN";
    char text[400];  // The smallest double has 324 decimal places.
    return {text, std::to_chars(text, text + sizeof text, bound, std::chars_format::fixed).ptr};
}

/// Formats a bound as Prometheus 3 does for scraped histograms: "1.0", "0.5", "1.048576e+06".
std::string scraped_bound_text(double bound) {
    const double size = std::fabs(bound);
    if (size == 0 || (size >= 1e-4 && size < 1e6)) {
        return bound_text(bound) + (bound == std::trunc(bound) ? ".0" : "");
    }
    char text[32];
    return {text,
            std::to_chars(text, text + sizeof text, bound, std::chars_format::scientific).ptr};
}

void append_exemplars(std::string& out, std::span<const Exemplar> exemplars) {
    // Later times overflow when converted to nanoseconds.
    constexpr std::int64_t kLatestMs = INT64_MAX / 1'000'000;
    for (const Exemplar& exemplar : exemplars) {
        const std::int64_t ms = std::clamp<std::int64_t>(exemplar.time.ms, 0, kLatestMs);
        out += out.empty() ? "[{" : ",{";
        append_name(out, "timestamp");
        append_time(out, static_cast<std::uint64_t>(ms) * 1'000'000);
        append_name(out, "value");
        append_double(out, exemplar.value);
        append_json_member(out, "labels", exemplar.labels);
        out += '}';
    }
    if (!out.empty()) out += ']';
}

std::string describe_rejection(const SeriesLimit& limit, std::string_view metric,
                               std::string_view label) {
    if (label.empty()) {
        return "the metric " + shown(metric) + " has a new series, and the node has " +
               std::to_string(limit.series_count()) + " already (telemetry.series.max)";
    }
    return "the label " + shown(label) + " of the metric " + shown(metric) + " has more than " +
           std::to_string(limit.config().label_values_max) + " values (telemetry.label.values.max)";
}

}  // namespace

std::size_t size_of(std::span<const Label> labels) {
    std::size_t size = 0;
    for (const Label& label : labels) size += label.name.size() + label.value.size();
    return size;
}

void SeriesWriter::set_series(std::string_view name, std::vector<Label>& labels) {
    name_ = name;
    const std::size_t size = name.size() + size_of(labels);
    intake_.spend(std::min(size, kSeriesBytesMax) + kLabelWorkBytes * (labels.size() + 1));
    if (labels.size() > kLabelsMax || size > kSeriesBytesMax) {
        fault_ = "has more than 128 labels or 16 KiB of labels";
        return;
    }
    std::ranges::sort(labels, {}, &Label::name);
    labels_ = labels;
    const auto is_named = [](const Label& label) {
        return !label.name.empty() && label.name != "__name__" && is_utf8(label.name);
    };
    if (name.empty() || !is_utf8(name)) {
        fault_ = "has no valid UTF-8 name";
    } else if (!std::ranges::all_of(labels, is_named)) {
        fault_ = "has a label without a valid name";
    } else if (std::ranges::adjacent_find(labels, {}, &Label::name) != labels.end()) {
        fault_ = "has two labels of the same name";
    } else {
        fault_ = {};
    }
}

bool SeriesWriter::admits(const Point& point, std::uint64_t item_count) {
    if (fault_.empty()) return intake_.admits(point.time, item_count);
    intake_.drop(
        Reason::kInvalid,
        [this] { return "a series of the metric " + shown(name_) + ' ' + std::string(fault_); },
        item_count);
    return false;
}

bool SeriesWriter::write(std::string_view name, std::span<const Label> labels, const Point& point,
                         std::optional<double> value, std::uint64_t item_count,
                         std::string_view histogram) {
    text_.clear();
    append_labels(text_, labels);
    SeriesLimit& limit = *intake_.rules.series;
    if (const auto rejection = limit.admit(name, labels, text_)) {
        intake_.spend(text_.size() + name.size());
        intake_.drop(
            rejection->label.empty() ? Reason::kSeries : Reason::kLabelValues,
            [&] { return describe_rejection(limit, name, rejection->label); }, item_count);
        return false;
    }
    exemplars_.clear();
    append_exemplars(exemplars_, point.exemplars);
    Sample sample{point.time,     name,       text_,          value,
                  point.is_stale, exemplars_, point.delta_id, histogram};
    if (intake_.rows.add(sample)) {
        intake_.outcome.exemplars += point.exemplars.size();
        return true;
    }
    // The row is too large, which only exemplars can cause, so retry without them.
    sample.exemplars = {};
    const bool is_added = intake_.rows.add(sample);
    DLOG_ASSERT(is_added, text_.size());
    return true;
}

bool SeriesWriter::is_known(std::string_view name, std::span<const Label> labels) {
    text_.clear();
    append_labels(text_, labels);
    intake_.spend(name.size() + text_.size());
    return intake_.rules.series->knows(name, text_);
}

bool SeriesWriter::knows_bucket(std::string_view bound) {
    std::vector<Label> labels(labels_.begin(), labels_.end());
    labels.insert(std::ranges::lower_bound(labels, "le", {}, &Label::name), {"le", bound});
    return is_known(std::string(name_) + "_bucket", labels);
}

void SeriesWriter::add(const Point& point, double value) {
    // Prometheus 3 ends a native histogram series with the same staleness marker as a float series.
    const bool ends_histogram =
        point.is_stale && fault_.empty() && !intake_.is_too_large() && knows_bucket("+Inf");
    if (ends_histogram) return add(point, histograms::Histogram());
    if (admits(point, 1) && write(name_, labels_, point, value, 1)) ++intake_.outcome.accepted;
}

void SeriesWriter::add_exemplars(std::span<const Exemplar> exemplars) {
    const Point point{.time = exemplars.front().time, .exemplars = exemplars};
    if (admits(point, 0)) (void)write(name_, labels_, point, std::nullopt, 0);
}

void SeriesWriter::add_derived(Timestamp time, double value) {
    intake_.spend(kLabelWorkBytes);
    if (admits({time}, 0)) (void)write(name_, labels_, {time}, value, 0);
}

bool SeriesWriter::write_buckets(const Point& point, const Distribution& distribution) {
    const std::string_view bound_label = distribution.is_summary ? "quantile" : "le";
    const std::string name = std::string(name_) + (distribution.is_summary ? "" : "_bucket");
    std::vector<Label> labels(labels_.begin(), labels_.end());
    auto place = std::ranges::lower_bound(labels, bound_label, {}, &Label::name);
    if (place == labels.end() || place->name != bound_label) {
        place = labels.insert(place, {bound_label, {}});
    }
    // An exemplar belongs to the first bucket that contains its value.
    std::vector<Exemplar> exemplars(point.exemplars.begin(), point.exemplars.end());
    std::span<Exemplar> left = exemplars;
    const auto write_bucket = [&](const Bucket& bucket) {
        const std::string bound = bound_text(bucket.bound);
        place->value = bound;
        const auto above = std::ranges::partition(
            left, [&](const Exemplar& exemplar) { return !(exemplar.value > bucket.bound); });
        const std::span<const Exemplar> own = left.first(left.size() - above.size());
        left = left.last(above.size());
        return write(name, labels, {point.time, point.is_stale, own, point.delta_id}, bucket.value,
                     1);
    };
    const auto end_if_known = [&](double bound) {
        const std::string text = bound_text(bound);
        place->value = text;
        return !is_known(name, labels) || write_bucket({bound, 0});
    };
    // The stale marker of an exponential histogram does not say which buckets it had.
    if (point.is_stale && !distribution.is_summary && distribution.buckets.empty() &&
        !std::ranges::all_of(power_bounds(), end_if_known)) {
        return false;
    }
    return std::ranges::all_of(distribution.buckets, write_bucket) &&
           (distribution.is_summary || write_bucket({kInfinity, distribution.count}));
}

bool SeriesWriter::fits(const Distribution& distribution) {
    if (distribution.buckets.size() <= kBucketsMax) return true;
    intake_.drop(Reason::kTooLarge,
                 [this] { return "the metric " + shown(name_) + " has more than 1000 buckets"; });
    return false;
}

bool SeriesWriter::write_classic(const Point& point, const Distribution& distribution) {
    const Point bare{point.time, point.is_stale, {}, point.delta_id};
    const std::string name(name_);
    return write(name + "_count", labels_, bare, distribution.count, 1) &&
           (!distribution.sum || write(name + "_sum", labels_, bare, *distribution.sum, 1)) &&
           write_buckets(point, distribution);
}

void SeriesWriter::add(const Point& point, const Distribution& distribution) {
    if (fits(distribution) && admits(point, 1) && write_classic(point, distribution)) {
        ++intake_.outcome.accepted;
    }
}

void SeriesWriter::add(const Point& point, const histograms::Histogram& histogram, bool has_sum) {
    const auto drop = [this](Reason reason, std::string_view fault) {
        intake_.drop(reason, [&] {
            return "a histogram of the metric " + shown(name_) + " has " + std::string(fault);
        });
    };
    if (const std::string_view fault = fault_of(histogram); !fault.empty()) {
        return drop(Reason::kInvalid, fault);
    }
    if (!admits(point, 1)) return;
    std::string json;
    histograms::append_json(json, histogram);
    intake_.spend(json.size());
    if (json.size() > kHistogramBytesMax) return drop(Reason::kTooLarge, "too many buckets");
    const bool has_classic = intake_.rules.adds_classic_histograms;
    Distribution classic{.count = histogram.count};
    if (has_sum) classic.sum = histogram.sum;
    if (has_classic) classic.buckets = classic_buckets(histogram);
    if (!fits(classic)) return;
    // Prometheus may send the classic form too, and PromQL would add le="1" to its le="1.0".
    std::erase_if(classic.buckets, [this](const Bucket& bucket) {
        const std::string scraped = scraped_bound_text(bucket.bound);
        return scraped != bound_text(bucket.bound) && knows_bucket(scraped);
    });
    // Exemplars are stored with both forms, and counted once.
    const std::uint64_t exemplars_before = intake_.outcome.exemplars;
    if (!write(name_, labels_, point, std::nullopt, 1, json)) return;
    if (has_classic) intake_.outcome.exemplars = exemplars_before;
    if (!has_classic || write_classic(point, classic)) ++intake_.outcome.accepted;
}

void SeriesWriter::describe(std::string_view name, std::string_view type, std::string_view unit,
                            std::string_view help) {
    std::vector<MetricInfo>& metadata = intake_.outcome.metadata;
    if (name.size() + unit.size() + help.size() > kMetadataTextBytesMax) return;
    const bool is_repeated = !metadata.empty() && metadata.back().name == name;
    if (is_repeated || metadata.size() == kMetadataMax || name.empty() || !is_utf8(name)) return;
    metadata.push_back(
        {std::string(name), std::string(type), std::string(unit), std::string(help)});
}

}  // namespace dlog::telemetry
