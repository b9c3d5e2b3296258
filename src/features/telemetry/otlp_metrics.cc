// Converts metrics.proto of opentelemetry-proto to Prometheus series (OpenTelemetry specification,
// "OTLP Metric points to Prometheus").

#include <algorithm>
#include <bit>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/hex.h"
#include "codec/crc32c.h"
#include "crypto/digest/hash.h"
#include "telemetry/decoders.h"
#include "telemetry/metric_names.h"
#include "telemetry/otlp_values.h"
#include "telemetry/protobuf.h"
#include "telemetry/series.h"

namespace dlog::telemetry {

namespace {

/// The field numbers of a Metric's data variants.
enum class Data : std::uint8_t {
    kGauge = 5,
    kSum = 7,
    kHistogram = 9,
    kExponential = 10,
    kSummary = 11,
};
constexpr std::uint64_t kDeltaTemporality = 1;
constexpr std::uint64_t kNoRecordedValue = 1;
/// Half of PromQL's lookback delta, so that every point finds a target_info sample.
constexpr Duration kInfoInterval = seconds(150);
/// The maximum length of a metric name or unit.
constexpr std::size_t kNameBytesMax = 1 << 10;
/// The work charged for hashing a resource.
constexpr std::size_t kResourceWorkBytes = 256;

/// Field numbers that differ between data point types. 0 means that there is no such field.
struct PointFields {
    std::uint32_t attributes;
    std::uint32_t exemplars;
    std::uint32_t flags;
};

PointFields fields_of(Data data) {
    if (data == Data::kHistogram) return {.attributes = 9, .exemplars = 8, .flags = 10};
    if (data == Data::kExponential) return {.attributes = 1, .exemplars = 11, .flags = 10};
    return {.attributes = 7, .exemplars = data == Data::kSummary ? 0U : 5U, .flags = 8};
}

/// Reads the value as a double from field `number`, or else as an integer from field 6.
double value_of(std::string_view bytes, std::uint32_t number) {
    if (const auto value = double_of(bytes, number)) return *value;
    return static_cast<double>(static_cast<std::int64_t>(fixed64_of(bytes, 6)));
}

/// Converts attributes to labels. It collects slightly more than the series limits allow, so that
/// an oversized series is rejected later.
class LabelSet {
  public:
    /// Values whose keys map to the same label name are joined with semicolons.
    void add(std::string name, std::string_view value) {
        if (value.empty() || is_full()) return;
        value = value.substr(0, kSeriesBytesMax);
        bytes_ += name.size() + value.size();
        std::string& joined = labels_[std::move(name)];
        if (!joined.empty()) joined += ';';
        joined += value;
    }

    void add_attributes(std::string_view message, std::uint32_t number, std::string_view prefix) {
        for_each_field(message, number, [&](std::string_view attribute) {
            const std::string_view key = last_field(attribute, 1).substr(0, kSeriesBytesMax);
            storage_.clear();
            std::string_view text = text_of_value(last_field(attribute, 2), storage_);
            // Labels are untyped, so drop the ".0" that marks a whole number as a double.
            if (!storage_.empty() && text.ends_with(".0")) text.remove_suffix(2);
            add(std::string(prefix) + prometheus_label(key), text);
        });
    }

    /// Removes a label, and returns its value.
    std::string take(const std::string& name) {
        auto label = labels_.extract(name);
        return label.empty() ? std::string() : std::move(label.mapped());
    }

    /// Appends the labels to `list`, except those whose names it already contains.
    void list_in(std::vector<Label>& list) const {
        const std::size_t before = list.size();
        for (const auto& [name, value] : labels_) {
            const std::span<const Label> earlier(list.data(), before);
            if (std::ranges::find(earlier, name, &Label::name) != earlier.end()) continue;
            list.push_back({name, value});
        }
    }

    [[nodiscard]] bool empty() const { return labels_.empty(); }
    /// True if labels may have been truncated or omitted.
    [[nodiscard]] bool is_full() const {
        return labels_.size() > kLabelsMax || bytes_ > kSeriesBytesMax;
    }

  private:
    std::map<std::string, std::string> labels_;
    std::size_t bytes_ = 0;
    std::string storage_;
};

/// Hashes a resource's labels, so the result does not depend on the order of its attributes. An
/// oversized resource lacks some labels, and is identified by its `message` instead.
std::string resource_id(const LabelSet& resource, std::string_view message) {
    constexpr std::size_t kIdBytes = 8;
    std::vector<Label> labels;
    resource.list_in(labels);
    std::string json;
    append_labels(json, labels);
    const digest::Bytes hash =
        digest::hash_of(digest::Hash::kSha256, as_bytes(resource.is_full() ? message : json));
    return hex(ByteView(hash).first(kIdBytes));
}

Exemplar read_exemplar(std::string_view bytes) {
    LabelSet set;
    set.add("trace_id", hex(as_bytes(id_or_none(last_field(bytes, 5), kTraceIdBytes))));
    set.add("span_id", hex(as_bytes(id_or_none(last_field(bytes, 4), kSpanIdBytes))));
    set.add_attributes(bytes, 7, "");
    std::vector<Label> labels;
    set.list_in(labels);
    Exemplar exemplar{time_of_ns(fixed64_of(bytes, 2)), value_of(bytes, 3), {}};
    append_labels(exemplar.labels, labels);
    return exemplar;
}

/// Reads a repeated 64-bit field, packed or not. Stops collecting once it exceeds kBucketsMax.
template <class Number>
std::vector<Number> numbers_of(std::string_view bytes, std::uint32_t number) {
    std::vector<Number> numbers;
    const auto add = [&numbers](std::uint64_t bits) {
        if (numbers.size() <= kBucketsMax + 1) numbers.push_back(std::bit_cast<Number>(bits));
    };
    for (Message message = open_message(bytes); message.next(number);) {
        if (message.tag_and_type() == fixed64_field(number)) {
            add(message.get_fixed64());
        } else if (message.tag_and_type() == bytes_field(number)) {
            for (const std::uint64_t bits : message.get_packed_fixed64()) add(bits);
        } else {
            message.skip();
        }
    }
    return numbers;
}

std::vector<Bucket> explicit_buckets(std::string_view point) {
    const auto counts = numbers_of<std::uint64_t>(point, 6);
    std::vector<Bucket> buckets;
    double sum = 0;
    for (const double bound : numbers_of<double>(point, 7)) {
        if (buckets.size() == counts.size()) break;
        sum += static_cast<double>(counts[buckets.size()]);
        buckets.push_back({bound, sum});
    }
    return buckets;
}

/// Reads the message Buckets. Stops collecting once it exceeds `histograms::kBucketsMax`.
histograms::Buckets exponential_buckets(std::string_view bytes) {
    histograms::Buckets buckets;
    std::int64_t index = sint32_of(bytes, 1);
    const auto take = [&](std::uint64_t count) {
        // An OTLP index refers to the bucket's lower bound, and Prometheus' to its upper bound.
        ++index;
        if (count == 0 || buckets.size() > histograms::kBucketsMax) return;
        buckets.push_back({index, static_cast<double>(count)});
    };
    for (Message message = open_message(bytes); message.next(2);) {
        if (message.tag_and_type() == varint_field(2)) {
            take(message.get_uint64());
        } else if (message.tag_and_type() == bytes_field(2)) {
            for (const std::uint64_t count : message.get_packed_uint64()) take(count);
        } else {
            message.skip();
        }
    }
    return buckets;
}

histograms::Histogram exponential_histogram(std::string_view point) {
    // An invalid scale must not select custom bounds.
    const int scale = std::max(sint32_of(point, 6), histograms::kSchemaMin - 1);
    return {.layout = {.schema = scale, .zero_threshold = double_of(point, 14).value_or(0)},
            .count = static_cast<double>(fixed64_of(point, 4)),
            .sum = double_of(point, 5).value_or(0),
            .zero_count = static_cast<double>(fixed64_of(point, 7)),
            .negative = exponential_buckets(last_field(point, 9)),
            .positive = exponential_buckets(last_field(point, 8))};
}

std::vector<Bucket> quantiles(std::string_view point) {
    std::vector<Bucket> buckets;
    for_each_field(point, 6, [&buckets](std::string_view one) {
        if (buckets.size() > kBucketsMax) return;
        buckets.push_back({double_of(one, 1).value_or(0), double_of(one, 2).value_or(0)});
    });
    return buckets;
}

class MetricsReader {
  public:
    explicit MetricsReader(Intake& intake) : intake_(intake), writer_(intake) {}

    void read_resource(std::string_view bytes) {
        if (intake_.rules.client != nullptr) return read_client_resource(bytes);
        LabelSet resource;
        resource.add_attributes(last_field(bytes, 1), 1, "");
        const std::string service = resource.take("service_name");
        const std::string space = service.empty() ? "" : resource.take("service_namespace");
        target_ = {};
        target_.add("job", space.empty() ? service : space + '/' + service);
        target_.add("instance", resource.take("service_instance_id"));
        if (!resource.empty() && !intake_.is_too_large()) {
            intake_.spend(kResourceWorkBytes);
            target_.add("otel_resource_id", resource_id(resource, last_field(bytes, 1)));
        }
        earliest_ = {INT64_MAX};
        latest_ = kNoTimestamp;
        for_each_field(bytes, 2, [this](std::string_view scope) { read_scope(scope); });
        // The other resource attributes go to target_info, instead of being repeated in every
        // series.
        if (latest_ == kNoTimestamp || resource.empty()) return;
        labels_.clear();
        target_.list_in(labels_);
        resource.list_in(labels_);
        writer_.set_series("target_info", labels_);
        for (Timestamp time = earliest_; time < latest_ && !intake_.is_too_large();
             time.ms += kInfoInterval.ms()) {
            writer_.add_derived(time, 1);
        }
        writer_.add_derived(latest_, 1);
    }

  private:
    /// A Kafka client's few resource attributes, such as its group, are labels of all its series.
    void read_client_resource(std::string_view bytes) {
        intake_.spend(kResourceWorkBytes);
        if (intake_.is_too_large()) return;
        client_resource_ = {};
        client_resource_.add_attributes(last_field(bytes, 1), 1, "");
        target_ = {};
        for (const Label& label : intake_.rules.client->labels) {
            target_.add(std::string(label.name), label.value);
        }
        for_each_field(bytes, 2, [this](std::string_view scope) { read_scope(scope); });
    }

    /// Returns nullopt for a metric that a Kafka client was not requested to push.
    std::optional<std::string> stored_name(std::string_view name, std::string_view unit,
                                           MetricType type) const {
        if (name.size() > kNameBytesMax) return "";
        const KafkaClient* const client = intake_.rules.client;
        if (client == nullptr) return prometheus_name(name, unit, type);
        const auto selects = [name](std::string_view prefix) {
            return prefix == "*" || name.starts_with(prefix);
        };
        if (std::ranges::none_of(client->prefixes, selects)) return std::nullopt;
        constexpr std::string_view kStandard = "org.apache.kafka.";
        if (name.starts_with(kStandard)) name.remove_prefix(kStandard.size());
        return "kafka_client_" + prometheus_name(name, unit, type);
    }

    void read_scope(std::string_view bytes) {
        const std::string_view scope = last_field(bytes, 1);
        scope_ = {};
        scope_.add("otel_scope_name", last_field(scope, 1));
        scope_.add("otel_scope_version", last_field(scope, 2));
        scope_.add_attributes(scope, 3, "otel_scope_");
        for_each_field(bytes, 2, [this](std::string_view metric) {
            for (const Data data :
                 {Data::kGauge, Data::kSum, Data::kHistogram, Data::kExponential, Data::kSummary}) {
                const std::string_view points = last_field(metric, std::to_underlying(data));
                if (!points.empty()) return read_metric(metric, data, points);
            }
        });
    }

    static std::pair<MetricType, std::string_view> type_of(Data data, std::string_view points) {
        if (data == Data::kSummary) return {MetricType::kSummary, "summary"};
        if (data == Data::kHistogram || data == Data::kExponential) {
            return {MetricType::kHistogram, "histogram"};
        }
        const bool is_monotonic = data == Data::kSum && varint_of(points, 3) != 0;
        if (is_monotonic) return {MetricType::kCounter, "counter"};
        return {data == Data::kSum ? MetricType::kUpDownCounter : MetricType::kGauge, "gauge"};
    }

    void read_metric(std::string_view metric, Data data, std::string_view points) {
        const std::string_view own_name = last_field(metric, 1);
        const std::string_view unit = last_field(metric, 3).substr(0, kNameBytesMax);
        const auto [type, type_name] = type_of(data, points);
        const std::optional<std::string> stored = stored_name(own_name, unit, type);
        if (!stored) return;
        const std::string& name = *stored;
        const bool is_delta = varint_of(points, 2) == kDeltaTemporality;
        const std::uint32_t name_hash = codec::crc32c(as_bytes(own_name));
        const std::uint64_t accepted_before = intake_.outcome.accepted;
        for_each_field(points, 1, [&](std::string_view point) {
            // A retry repeats the point's bytes. Other points of the same millisecond differ in
            // their times or values, so readers count each id once.
            std::optional<std::uint32_t> delta_id;
            if (is_delta) delta_id = codec::extend_crc32c(name_hash, as_bytes(point));
            if (!intake_.is_too_large()) read_point(name, data, point, delta_id);
        });
        if (intake_.outcome.accepted == accepted_before) return;
        writer_.describe(name, type_name, prometheus_unit(unit), last_field(metric, 2));
    }

    void read_point(std::string_view name, Data data, std::string_view bytes,
                    std::optional<std::uint32_t> delta_id) {
        const PointFields fields = fields_of(data);
        LabelSet own;
        own.add_attributes(bytes, fields.attributes, "");
        labels_.clear();
        target_.list_in(labels_);
        own.list_in(labels_);
        scope_.list_in(labels_);
        client_resource_.list_in(labels_);
        writer_.set_series(name, labels_);
        std::vector<Exemplar> exemplars;
        for_each_field(bytes, fields.exemplars, [&exemplars](std::string_view one) {
            if (exemplars.size() < kExemplarsMax) exemplars.push_back(read_exemplar(one));
        });
        const Point point{.time = time_of_ns(fixed64_of(bytes, 3)),
                          .is_stale = (varint_of(bytes, fields.flags) & kNoRecordedValue) != 0,
                          .exemplars = exemplars,
                          .delta_id = delta_id};
        const std::uint64_t accepted_before = intake_.outcome.accepted;
        if (data == Data::kGauge || data == Data::kSum) {
            writer_.add(point, value_of(bytes, 4));
        } else if (data == Data::kExponential) {
            writer_.add(point, exponential_histogram(bytes), double_of(bytes, 5).has_value());
        } else {
            add_distribution(data, bytes, point);
        }
        if (intake_.outcome.accepted == accepted_before) return;
        earliest_ = std::min(earliest_, point.time);
        latest_ = std::max(latest_, point.time);
    }

    void add_distribution(Data data, std::string_view bytes, const Point& point) {
        Distribution distribution{.is_summary = data == Data::kSummary,
                                  .count = static_cast<double>(fixed64_of(bytes, 4)),
                                  .sum = double_of(bytes, 5)};
        if (data == Data::kSummary) {
            // A summary's sum is not an optional field, so protobuf omits it when it is zero.
            distribution.sum = distribution.sum.value_or(0);
            distribution.buckets = quantiles(bytes);
        } else {
            distribution.buckets = explicit_buckets(bytes);
        }
        writer_.add(point, distribution);
    }

    Intake& intake_;
    SeriesWriter writer_;
    LabelSet target_;  ///< job, instance and otel_resource_id
    LabelSet scope_;
    LabelSet client_resource_;
    std::vector<Label> labels_;
    // The time range of the resource's accepted points.
    Timestamp earliest_;
    Timestamp latest_;
};

}  // namespace

void decode_otlp_metrics(std::string_view request, Intake& intake) {
    MetricsReader reader(intake);
    for_each_field(request, 1, [&reader](std::string_view bytes) { reader.read_resource(bytes); });
}

}  // namespace dlog::telemetry
