/// Tail sampling: which traces stay, decided after their spans have come.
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
    /// The share of traces without an error or a slow span that stay. 100 turns sampling off.
    std::int64_t keep_percent = 100;
    Duration slow_span = seconds(1);
    /// How long a span waits for the rest of its trace.
    Duration wait = seconds(30);
};

/// Follows the log of pending spans, which is read twice. The first pass notes the traces that have
/// to stay. The second follows `wait` later, and asks about each span. So spans wait in the log,
/// and only the marks take memory.
class Sampling {
  public:
    /// Spans that come so long after their trace's last mark is due still stay.
    static constexpr Duration kLateSpans = seconds(300);
    /// Beyond it the oldest marks go.
    static constexpr std::size_t kMarksMax = 1 << 20;

    /// `secret` keeps senders from choosing ids that crowd one place of a table.
    Sampling(SamplingConfig config, std::uint64_t secret) : config_(config), secret_(secret) {}

    /// The first pass has met an error or a slow span of this trace.
    void mark(std::string_view trace_id, Instant now);
    /// The first pass has read all that the log had at `seen`, which ended at `end`. Returns the
    /// offset up to which spans have now waited long enough, if there are such.
    [[nodiscard]] std::optional<Offset> reach(Offset end, Instant seen);
    /// The second pass has caught up. Forgets the marks that no span needs any longer.
    void forget(Instant now);
    /// Apart from the marks, the answer depends only on the id, so it is the same on every node.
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
