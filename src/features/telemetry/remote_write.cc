// Prometheus' remote write: prometheus.WriteRequest of version 1.0, and
// io.prometheus.write.v2.Request of 2.0.

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <string_view>
#include <vector>

#include "telemetry/decoders.h"
#include "telemetry/protobuf.h"
#include "telemetry/series.h"

namespace dlog::telemetry {

namespace {

/// The NaN value of Prometheus' staleness marker, which ends a series.
constexpr std::uint64_t kStaleBits = 0x7ff0'0000'0000'0002;
/// The reset hint of a gauge histogram. Counter resets are detected from the counts.
constexpr std::uint64_t kGaugeHint = 3;
/// The maximum number of buckets or spans on one side of a native histogram.
constexpr std::size_t kNativeBucketsMax = histograms::kBucketsMax;
constexpr std::size_t kSymbolsMax = 1 << 22;

/// Indexed by the type's enum value, which is the same in both versions.
constexpr std::array<std::string_view, 8> kTypes = {
    "unknown", "counter", "gauge", "histogram", "gaugehistogram", "summary", "info", "stateset"};

bool is_stale(double value) {
    return std::bit_cast<std::uint64_t>(value) == kStaleBits;
}

/// Appends the values of the current repeated field, packed or not. Stops at `most` + 1 values.
void take_varints(Message& message, std::size_t most, std::vector<std::uint64_t>& numbers) {
    if (message.wire_type() == protozero::pbf_wire_type::varint) {
        const std::uint64_t number = message.get_uint64();
        if (numbers.size() <= most) numbers.push_back(number);
        return;
    }
    for (const std::uint64_t number : message.get_packed_uint64()) {
        if (numbers.size() > most) return;
        numbers.push_back(number);
    }
}

void take_doubles(Message& message, std::vector<double>& numbers) {
    if (message.wire_type() == protozero::pbf_wire_type::fixed64) {
        const double number = message.get_double();
        if (numbers.size() <= kNativeBucketsMax) numbers.push_back(number);
        return;
    }
    for (const double number : message.get_packed_double()) {
        if (numbers.size() > kNativeBucketsMax) return;
        numbers.push_back(number);
    }
}

/// The buckets of a native histogram on one side of zero.
struct Side {
    std::vector<std::string_view> spans;
    /// Integer counts are delta-encoded and zigzag-encoded.
    std::vector<std::uint64_t> deltas;
    std::vector<double> counts;

    /// `part` is 0 for the spans, 1 for the deltas and 2 for the counts.
    void read(Message& message, std::uint32_t part) {
        using protozero::pbf_wire_type;
        const bool is_packed = message.wire_type() == pbf_wire_type::length_delimited;
        if (part == 0 && is_packed && spans.size() <= kNativeBucketsMax) {
            spans.push_back(take_bytes(message));
        } else if (part == 1 && (is_packed || message.wire_type() == pbf_wire_type::varint)) {
            take_varints(message, kNativeBucketsMax, deltas);
        } else if (part == 2 && (is_packed || message.wire_type() == pbf_wire_type::fixed64)) {
            take_doubles(message, counts);
        } else {
            message.skip();
        }
    }

    /// Returns false if the spans do not match the counts.
    [[nodiscard]] bool append_to(histograms::Buckets& buckets) const {
        const std::size_t size = std::max(deltas.size(), counts.size());
        const bool is_whole = deltas.size() == size;
        std::int64_t index = 0;
        std::size_t at = 0;
        double count = 0;
        for (const std::string_view span : spans) {
            index += sint32_of(span, 1);
            const std::uint64_t length = varint_of(span, 2);
            if (length > size - at) return false;
            for (const std::size_t end = at + length; at < end; ++at) {
                count = is_whole
                            ? count + static_cast<double>(protozero::decode_zigzag64(deltas[at]))
                            : counts[at];
                if (count != 0) buckets.push_back({index, count});
                ++index;
            }
        }
        return at == size && size <= kNativeBucketsMax;
    }
};

/// The Histogram message, common to both versions.
struct NativeHistogram {
    Timestamp time;
    histograms::Histogram value = {};  ///< without its buckets
    Side negative = {};
    Side positive = {};

    void read_field(Message& message) {
        switch (message.tag_and_type()) {
            case varint_field(1):
                value.count = static_cast<double>(message.get_uint64());
                return;
            case fixed64_field(2):
                value.count = message.get_double();
                return;
            case fixed64_field(3):
                value.sum = message.get_double();
                return;
            case varint_field(4):
                value.layout.schema = message.get_sint32();
                return;
            case fixed64_field(5):
                value.layout.zero_threshold = message.get_double();
                return;
            case varint_field(6):
                value.zero_count = static_cast<double>(message.get_uint64());
                return;
            case fixed64_field(7):
                value.zero_count = message.get_double();
                return;
            case varint_field(14):
                value.is_gauge = message.get_uint64() == kGaugeHint;
                return;
            case varint_field(15):
                time = {message.get_int64()};
                return;
            case bytes_field(16):
            case fixed64_field(16):
                return take_doubles(message, value.layout.bounds);
            default:
                break;
        }
        const std::uint32_t number = message.tag();
        if (number >= 8 && number <= 10) return negative.read(message, number - 8);
        if (number >= 11 && number <= 13) return positive.read(message, number - 11);
        message.skip();
    }
};

/// Decodes series of either version. The versions differ in label encoding and field numbers.
class SeriesReader {
  public:
    SeriesReader(Intake& intake, const std::vector<std::string_view>* symbols)
        : intake_(intake), writer_(intake), symbols_(symbols) {}

    void read_series(std::string_view bytes) {
        if (intake_.is_too_large()) return;
        name_ = {};
        const bool is_valid = read_labels(bytes, labels_);
        const auto name = std::ranges::find(labels_, "__name__", &Label::name);
        if (name != labels_.end()) {
            if (is_valid) name_ = name->value;
            labels_.erase(name);
        }
        writer_.set_series(name_, labels_);
        read_exemplars(bytes);
        const std::uint64_t accepted_before = intake_.outcome.accepted;
        for_each_field(bytes, 2, [this](std::string_view sample) {
            const double value = double_of(sample, 1).value_or(0);
            const Timestamp time{static_cast<std::int64_t>(varint_of(sample, 2))};
            writer_.add({time, is_stale(value), exemplars_}, value);
            exemplars_.clear();
        });
        for_each_field(bytes, symbols_ == nullptr ? 4 : 3,
                       [this](std::string_view histogram) { read_histogram(histogram); });
        if (!exemplars_.empty()) writer_.add_exemplars(exemplars_);
        if (symbols_ != nullptr && intake_.outcome.accepted > accepted_before) {
            describe_series(last_field(bytes, 5));
        }
    }

    /// Decodes version 1's MetricMetadata message.
    void read_metadata(std::string_view bytes) {
        describe(last_field(bytes, 2), varint_of(bytes, 1), last_field(bytes, 5),
                 last_field(bytes, 4));
    }

  private:
    [[nodiscard]] std::string_view symbol(std::uint64_t reference) const {
        return reference < symbols_->size() ? (*symbols_)[reference] : std::string_view();
    }

    /// Reads the labels in field 1, stopping slightly above the series limit. Returns false if a
    /// symbol reference is out of range.
    bool read_labels(std::string_view bytes, std::vector<Label>& labels) {
        constexpr std::size_t kMax = kLabelsMax + 2;
        labels.clear();
        if (symbols_ == nullptr) {
            for_each_field(bytes, 1, [&labels](std::string_view label) {
                if (labels.size() < kMax) {
                    labels.push_back({last_field(label, 1), last_field(label, 2)});
                }
            });
            return true;
        }
        references_.clear();
        for (Message message = open_message(bytes); message.next(1);) {
            const std::uint32_t field = message.tag_and_type();
            if (field == bytes_field(1) || field == varint_field(1)) {
                take_varints(message, 2 * kMax - 1, references_);
            } else {
                message.skip();
            }
        }
        for (std::size_t at = 0; at + 1 < references_.size(); at += 2) {
            labels.push_back({symbol(references_[at]), symbol(references_[at + 1])});
        }
        const auto exists = [this](std::uint64_t one) { return one < symbols_->size(); };
        return references_.size() % 2 == 0 && std::ranges::all_of(references_, exists);
    }

    void read_exemplars(std::string_view series) {
        exemplars_.clear();
        std::vector<Label> labels;
        for_each_field(series, symbols_ == nullptr ? 3 : 4, [&](std::string_view bytes) {
            if (exemplars_.size() == kExemplarsMax || !read_labels(bytes, labels)) return;
            if (size_of(labels) > kSeriesBytesMax) return;
            intake_.spend(size_of(labels));
            std::ranges::sort(labels, {}, &Label::name);
            const Timestamp time{static_cast<std::int64_t>(varint_of(bytes, 3))};
            exemplars_.push_back({time, double_of(bytes, 2).value_or(0), {}});
            append_labels(exemplars_.back().labels, labels);
        });
    }

    void read_histogram(std::string_view bytes) {
        if (intake_.is_too_large()) return;
        NativeHistogram histogram;
        for (Message message = open_message(bytes); message.next();) histogram.read_field(message);
        histograms::Histogram& value = histogram.value;
        if (!histogram.negative.append_to(value.negative) ||
            !histogram.positive.append_to(value.positive)) {
            return intake_.drop(Reason::kInvalid, [this] {
                return "a histogram of the metric " + shown(name_) +
                       " has spans that do not fit its buckets";
            });
        }
        const std::uint64_t accepted_before = intake_.outcome.accepted;
        writer_.add({histogram.time, is_stale(value.sum), exemplars_}, value);
        intake_.outcome.histograms += intake_.outcome.accepted - accepted_before;
        exemplars_.clear();
    }

    /// Version 2 sends metadata per series, but a histogram or summary is one metric with many
    /// series.
    void describe_series(std::string_view metadata) {
        const std::uint64_t type = varint_of(metadata, 1);
        const std::string_view help = symbol(varint_of(metadata, 3));
        if (type == 0 && help.empty()) return;
        std::string_view family = name_;
        if (type < kTypes.size() &&
            (kTypes[type].ends_with("histogram") || kTypes[type] == "summary")) {
            for (const std::string_view suffix : {"_bucket", "_count", "_sum"}) {
                if (name_.ends_with(suffix)) family.remove_suffix(suffix.size());
            }
        }
        describe(family, type, symbol(varint_of(metadata, 4)), help);
    }

    void describe(std::string_view name, std::uint64_t type, std::string_view unit,
                  std::string_view help) {
        writer_.describe(name, kTypes[type < kTypes.size() ? type : 0], unit, help);
    }

    Intake& intake_;
    SeriesWriter writer_;
    const std::vector<std::string_view>* const symbols_;  ///< null for version 1
    std::string_view name_;
    std::vector<Label> labels_;
    std::vector<std::uint64_t> references_;
    std::vector<Exemplar> exemplars_;  ///< the series' exemplars that are not yet in a row
};

}  // namespace

void decode_remote_write_1(std::string_view request, Intake& intake) {
    SeriesReader reader(intake, nullptr);
    for_each_field(request, 1, [&reader](std::string_view bytes) { reader.read_series(bytes); });
    for_each_field(request, 3, [&reader](std::string_view bytes) { reader.read_metadata(bytes); });
}

void decode_remote_write_2(std::string_view request, Intake& intake) {
    std::vector<std::string_view> symbols;
    for_each_field(request, 4, [&symbols](std::string_view symbol) {
        if (symbols.size() < kSymbolsMax) symbols.push_back(symbol);
    });
    SeriesReader reader(intake, &symbols);
    for_each_field(request, 5, [&reader](std::string_view bytes) { reader.read_series(bytes); });
}

}  // namespace dlog::telemetry
