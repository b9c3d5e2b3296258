/// Metrics for telemetry ingestion.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "telemetry/intake.h"
#include "telemetry/tables.h"

namespace dlog::otlp {

/// The reason why an entire request was rejected.
enum class Rejected : std::uint8_t { kBroken, kTooLarge, kForbidden, kThrottled, kUnavailable };

struct Counts {
    static constexpr std::size_t kSignalCount = 3;
    static constexpr std::size_t kRejectedCount = 5;

    /// `signal` is the table of traces, metrics or logs.
    void add(telemetry::Table signal, const telemetry::Outcome& outcome);
    void add(Rejected reason) { ++refused[static_cast<std::size_t>(reason)]; }
    /// Returns the counts in Prometheus' text format.
    [[nodiscard]] std::string text() const;

    std::array<std::uint64_t, kSignalCount> accepted = {};
    std::array<std::array<std::uint64_t, telemetry::kReasonCount>, kSignalCount> dropped = {};
    std::array<std::uint64_t, kRejectedCount> refused = {};
    std::uint64_t series = 0;
    std::uint64_t spans_kept = 0;
    std::uint64_t spans_discarded = 0;
};

}  // namespace dlog::otlp
