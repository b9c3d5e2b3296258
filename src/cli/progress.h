/// The progress line of `dlog produce` on a terminal.
#pragma once

#include <cstdint>
#include <string>

#include "base/size_text.h"
#include "base/time.h"

namespace dlog::cli {

struct ProgressNumbers {
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
    std::uint64_t total_bytes = 0;  ///< 0: unknown
    Duration elapsed;
    /// The rate in the last interval.
    double records_per_second = 0;
};

/// Returns a bar and a percentage, or an empty string if `total` is 0.
[[nodiscard]] std::string progress_bar(std::uint64_t done, std::uint64_t total);
/// Formats a line of at most 78 columns, without a newline: a bar if the total is known, the counts
/// and the rate.
[[nodiscard]] std::string progress_text(const ProgressNumbers& numbers);

/// Draws the line on standard error at most five times a second.
class Progress {
  public:
    Progress(bool is_shown, Instant start, std::uint64_t total_bytes)
        : is_shown_(is_shown), start_(start), last_(start), total_bytes_(total_bytes) {}
    void update(Instant now, std::uint64_t records, std::uint64_t bytes);
    /// Replaces the line with the totals.
    void finish(Instant now, std::uint64_t records, std::uint64_t bytes);

  private:
    bool is_shown_;
    Instant start_;
    Instant last_;
    std::uint64_t last_records_ = 0;
    std::uint64_t total_bytes_;
};

}  // namespace dlog::cli
