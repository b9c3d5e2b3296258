#include "telemetry/series.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include "base/assert.h"
#include "base/text.h"
#include "telemetry/json_values.h"
#include "telemetry/series_limit.h"

namespace dlog::telemetry {

namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();
constexpr std::size_t kMetadataMax = 10'000;
constexpr std::size_t kMetadataTextBytesMax = 4 << 10;
/// The fixed work charged per label, in addition to its bytes.
constexpr std::size_t kLabelWorkBytes = 8;

/// Formats a bound as Prometheus does for OTLP histograms.
std::string bound_text(double bound) {
    if (std::isinf(bound)) return bound > 0 ? "+Inf" : "-Inf";
    if (std::isnan(bound)) return "NaN";
    char text[400];  // The smallest double has 324 decimal places.
    return {text, std::to_chars(text, text + sizeof text, bound, std::chars_format::fixed).ptr};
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

std::vector<double> PowerBuckets::all_bounds() {
    std::vector<double> bounds = {0};
    for (int exponent = kLeastExponent; exponent <= kGreatestExponent; ++exponent) {
        bounds.push_back(std::ldexp(1.0, exponent));
    }
    return bounds;
}

void PowerBuckets::add(int scale, std::int64_t index, double count) {
    DLOG_ASSERT(is_scale(scale), scale);
    // The exponent of the smallest power of two at or above the bucket's bound.
    const double exponent = std::ceil(std::ldexp(static_cast<double>(index), -scale));
    if (exponent > kGreatestExponent) return;
    counts_[static_cast<std::size_t>(std::max(exponent - kLeastExponent, 0.0))] += count;
}

std::vector<Bucket> PowerBuckets::buckets() const {
    std::vector<Bucket> buckets;
    double sum = not_positive_;
    if (sum != 0) buckets.push_back({0, sum});
    for (std::size_t at = 0; at < counts_.size(); ++at) {
        sum += counts_[at];
        const bool is_next_empty = at + 1 == counts_.size() || counts_[at + 1] == 0;
        if (sum == 0 && is_next_empty) continue;
        buckets.push_back({std::ldexp(1.0, static_cast<int>(at) + kLeastExponent), sum});
    }
    return buckets;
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
                         std::optional<double> value, std::uint64_t item_count) {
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
    Sample sample{point.time, name, text_, value, point.is_stale, exemplars_};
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

void SeriesWriter::add(const Point& point, double value) {
    // Prometheus 3 ends a native histogram series with the same staleness marker as a float series.
    const bool ends_histogram = point.is_stale && fault_.empty() && !intake_.is_too_large() &&
                                !is_known(name_, labels_) &&
                                is_known(std::string(name_) + "_count", labels_);
    if (ends_histogram) return add(point, Distribution{.sum = 0});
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
        return write(name, labels, {point.time, point.is_stale, own}, bucket.value, 1);
    };
    const auto end_if_known = [&](double bound) {
        const std::string text = bound_text(bound);
        place->value = text;
        return !is_known(name, labels) || write_bucket({bound, 0});
    };
    // The stale marker of an exponential histogram does not say which buckets it had.
    if (point.is_stale && !distribution.is_summary && distribution.buckets.empty() &&
        !std::ranges::all_of(PowerBuckets::all_bounds(), end_if_known)) {
        return false;
    }
    return std::ranges::all_of(distribution.buckets, write_bucket) &&
           (distribution.is_summary || write_bucket({kInfinity, distribution.count}));
}

void SeriesWriter::add(const Point& point, const Distribution& distribution) {
    if (distribution.buckets.size() > kBucketsMax) {
        intake_.drop(Reason::kTooLarge, [this] {
            return "the metric " + shown(name_) + " has more than 1000 buckets";
        });
        return;
    }
    if (!admits(point, 1)) return;
    const Point bare{point.time, point.is_stale};
    const std::string name(name_);
    const bool is_written =
        write(name + "_count", labels_, bare, distribution.count, 1) &&
        (!distribution.sum || write(name + "_sum", labels_, bare, *distribution.sum, 1)) &&
        write_buckets(point, distribution);
    if (is_written) ++intake_.outcome.accepted;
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
