/// Tail sampling: decides which traces to retain after their spans have arrived.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::telemetry {

struct SamplingConfig {
    /// The percentage of traces without errors or slow spans to retain. 100 disables sampling.
    std::int64_t keep_percent = 100;
    Duration slow_span = seconds(1);
    /// How long a span waits for the rest of its trace.
    Duration wait = seconds(30);
};

/// Tracks two passes over the log of pending spans. The first pass marks the traces that must be
/// retained. The second runs `wait` later and decides on each span. Spans therefore wait in the
/// log, and only the marks use memory.
class Sampling {
  public:
    /// A span that arrives up to this long after the decision to retain its trace is still
    /// retained.
    static constexpr Duration kLateSpans = seconds(300);
    /// The maximum number of marks (notes that a trace must be retained). The oldest are evicted
    /// first.
    static constexpr std::size_t kMarksMax = 1 << 20;

    /// `secret` seeds the hash, so that senders cannot choose ids that collide.
    Sampling(SamplingConfig config, std::uint64_t secret) : config_(config), secret_(secret) {}

    /// Called when the first pass finds an error or a slow span in this trace.
    void mark(std::string_view trace_id, Instant now);
    /// Records that the first pass reached `end`, the log end offset at time `seen`. Returns the
    /// offset up to which spans have waited long enough, if any.
    [[nodiscard]] std::optional<Offset> reach(Offset end, Instant seen);
    /// Evicts expired trace marks. Call it when the pass that decides on spans has caught up.
    void forget(Instant now);
    /// Whether to retain the trace. Unless it has an error or a slow span, the result depends only
    /// on the trace id, so all nodes agree.
    [[nodiscard]] bool keeps(std::string_view trace_id) const;

  private:
    const SamplingConfig config_;
    const std::uint64_t secret_;
    std::deque<std::pair<Instant, Offset>> ends_;
    /// The number of entries that each trace has in `marks_`.
    std::unordered_map<std::uint64_t, std::uint32_t> marked_;
    std::deque<std::pair<Instant, std::uint64_t>> marks_;  ///< the oldest first

    void forget_oldest();
};

}  // namespace dlog::telemetry
