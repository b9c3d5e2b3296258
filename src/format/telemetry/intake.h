/// Decides which items of one request are kept, and counts those that are not.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "telemetry/rows.h"
#include "telemetry/tables.h"

namespace dlog::telemetry {

class SeriesLimit;

/// Why an item is dropped.
enum class Reason : std::uint8_t {
    kTooOld,
    kTooNew,
    kTooLarge,
    kInvalid,
    kDelta,
    kLabelValues,
    kSeries,
};
inline constexpr std::size_t kReasonCount = 7;

/// The value of the label `reason` in the node's metrics.
[[nodiscard]] std::string_view name_of(Reason reason);

/// The limits that apply to one request.
struct Rules {
    Timestamp now;
    /// Items are kept if their times lie between these, which are not negative.
    Timestamp earliest;
    Timestamp latest;
    /// If it is set, spans go to `Table::kPending`. One that takes so long keeps its trace.
    std::optional<Duration> slow_span = {};
    /// For metrics. One request at a time may use it.
    SeriesLimit* series = nullptr;
};

/// The result of decoding a request. Its items are spans, log lines, samples or OTLP's data points.
struct Outcome {
    Table table = Table::kTraces;
    std::vector<Buffer> batches = {};
    std::vector<MetricInfo> metadata = {};
    std::uint64_t accepted = 0;
    /// Of the accepted items, those that are native histograms.
    std::uint64_t histograms = 0;
    std::uint64_t exemplars = 0;
    std::array<std::uint64_t, kReasonCount> dropped = {};
    /// For each reason, a sentence about the first item that met it.
    std::array<std::string, kReasonCount> examples = {};

    [[nodiscard]] std::uint64_t dropped_count() const;
    /// Tells the sender what was dropped and why. It is empty if there is nothing to tell.
    [[nodiscard]] std::string complaint() const;
};

class Intake {
  public:
    /// The most bytes of rows that one request may stand for.
    static constexpr std::size_t kWorkBytesMax = 128 << 20;

    Intake(Table table, const Rules& rules) : rules(rules), rows(table), outcome{.table = table} {}

    /// Drops an item whose time is outside of the rules, and returns false then. It also returns
    /// false once the request is too large.
    [[nodiscard]] bool admits(Timestamp time, std::uint64_t item_count = 1);
    /// Counts an item that `rows` has taken, or has not.
    void count_row(bool is_added);
    /// Counts dropped items. `describe` returns a sentence, and is called for the first one only.
    template <class Describe>
    void drop(Reason reason, Describe describe, std::uint64_t count = 1) {
        const auto index = static_cast<std::size_t>(reason);
        outcome.dropped[index] += count;
        if (outcome.examples[index].empty()) outcome.examples[index] = describe();
    }
    /// Counts work that has made no row.
    void spend(std::size_t bytes) { spent_bytes_ += bytes; }
    [[nodiscard]] bool is_too_large() const {
        return spent_bytes_ + rows.offered_bytes() > kWorkBytesMax;
    }

    const Rules rules;
    Rows rows;
    Outcome outcome;

  private:
    std::size_t spent_bytes_ = 0;
};

/// A name from a request, cut and in quotes, for a sentence to its sender.
[[nodiscard]] std::string shown(std::string_view name);

}  // namespace dlog::telemetry
