/// Decides which items of a request are accepted, and counts the dropped ones.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "telemetry/rows.h"
#include "telemetry/tables.h"

namespace dlog::telemetry {

class SeriesLimit;

/// The reason why an item is dropped.
enum class Reason : std::uint8_t {
    kTooOld,
    kTooNew,
    kTooLarge,
    kInvalid,
    kLabelValues,
    kSeries,
};
inline constexpr std::size_t kReasonCount = 6;

/// The value of the `reason` label in the node's metrics.
[[nodiscard]] std::string_view name_of(Reason reason);

/// A Kafka client that pushes metrics (KIP-714). Its metric names get the prefix `kafka_client_`.
struct KafkaClient {
    /// The limit of a push after decompression, and of its rows.
    static constexpr std::size_t kBytesMax = 8 << 20;

    /// These replace the client's own labels of the same names.
    std::vector<Label> labels;
    /// Only metrics with one of these name prefixes are stored. "*" matches all.
    std::span<const std::string> prefixes;
};

/// The limits that apply to one request.
struct Rules {
    Timestamp now;
    /// The accepted range of item timestamps. Neither bound is negative.
    Timestamp earliest;
    Timestamp latest;
    /// If set, spans are written to `Table::kPending` for tail sampling, and a trace is always
    /// retained if one of its spans takes this long.
    std::optional<Duration> slow_span = {};
    /// Set only for metrics. Must not be used by two requests concurrently.
    SeriesLimit* series = nullptr;
    /// Whether a native histogram is also stored as classic `_bucket`, `_sum` and `_count` series.
    bool adds_classic_histograms = true;
    /// Null for other senders.
    const KafkaClient* client = nullptr;
};

/// The result of decoding a request. Its items are spans, log lines, samples or OTLP's data points.
struct Outcome {
    Table table = Table::kTraces;
    std::vector<Buffer> batches = {};
    std::vector<MetricInfo> metadata = {};
    std::uint64_t accepted = 0;
    /// The number of accepted items that are native histograms.
    std::uint64_t histograms = 0;
    std::uint64_t exemplars = 0;
    std::array<std::uint64_t, kReasonCount> dropped = {};
    /// For each reason, a message about the first affected item.
    std::array<std::string, kReasonCount> examples = {};

    [[nodiscard]] std::uint64_t dropped_count() const;
    /// A message for the sender that says what was dropped and why. Empty if there was no problem.
    [[nodiscard]] std::string complaint() const;
};

class Intake {
  public:
    /// The maximum total size of the rows that one request may expand to.
    static constexpr std::size_t kWorkBytesMax = 128 << 20;

    Intake(Table table, const Rules& rules) : rules(rules), rows(table), outcome{.table = table} {}

    /// Drops the item and returns false if its time is out of range. Also returns false once the
    /// request is too large.
    [[nodiscard]] bool admits(Timestamp time, std::uint64_t item_count = 1);
    /// Counts an item as accepted if `rows` added it, or else as too large.
    void count_row(bool is_added);
    /// Counts dropped items. `describe` returns a message, and is called only for the first item.
    template <class Describe>
    void drop(Reason reason, Describe describe, std::uint64_t count = 1) {
        const auto index = static_cast<std::size_t>(reason);
        outcome.dropped[index] += count;
        if (outcome.examples[index].empty()) outcome.examples[index] = describe();
    }
    /// Charges work that produced no row against the request's limit.
    void spend(std::size_t bytes) { spent_bytes_ += bytes; }
    [[nodiscard]] bool is_too_large() const {
        return spent_bytes_ + rows.offered_bytes() >
               (rules.client == nullptr ? kWorkBytesMax : KafkaClient::kBytesMax);
    }

    const Rules rules;
    Rows rows;
    Outcome outcome;

  private:
    std::size_t spent_bytes_ = 0;
};

/// Truncates and quotes a name from a request, for use in an error message.
[[nodiscard]] std::string shown(std::string_view name);

}  // namespace dlog::telemetry
