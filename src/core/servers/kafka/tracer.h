/// Samples the requests to measure, and chooses which of their traces to keep.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "kafka/request_trace.h"

namespace dlog::kafka {

struct Request;

/// Belongs to one core and reads no clock. Its cost is bounded at any request rate: it limits both
/// the requests measured per second and the traces kept between two calls of `take`.
class Tracer {
  public:
    /// The maximum number of traces kept because the client sent a trace context, as a multiple of
    /// `kept_max`.
    static constexpr std::size_t kFollowedTimes = 10;

    /// Keeps up to `kept_max` traces of each kind: failed requests, the slowest Produce requests,
    /// random Produce requests, and random requests of other APIs.
    Tracer(std::size_t kept_max, std::uint64_t seed) : kept_max_(kept_max), random_(seed) {}

    /// Returns null for a request that is not measured.
    [[nodiscard]] RequestTracePtr begin(const Request& request);
    /// Creates a trace regardless of sampling. `arrived` is the arrival time of the request's
    /// frame.
    [[nodiscard]] static RequestTracePtr make_trace(const Request& request, Instant arrived,
                                                    std::size_t frame_bytes);

    [[nodiscard]] bool may_follow() const { return followed_count_ < kept_max_ * kFollowedTimes; }
    /// Links the trace to the client's span, and keeps it if the limit on such traces allows.
    void follow(RequestTrace& trace, const protocol::TraceContext& parent);

    /// Whether a Produce request that was not sampled should be traced anyway.
    [[nodiscard]] bool wants_late(Duration duration, bool has_failed);

    void finish(RequestTracePtr trace);
    /// Returns the kept traces and resets the limits.
    [[nodiscard]] std::vector<RequestTracePtr> take();

  private:
    /// A uniform random sample of the offered traces (Vitter's algorithm R).
    struct Reservoir {
        std::vector<RequestTracePtr> kept;
        std::uint64_t offered = 0;
    };
    static constexpr Duration kLateMin = milliseconds(10);

    void offer(Reservoir& reservoir, RequestTracePtr trace);
    void offer_produce(RequestTracePtr trace);

    const std::size_t kept_max_;
    Random random_;
    /// The earliest time at which the next request of each kind is measured.
    Instant next_produce_;
    Instant next_other_;
    std::size_t followed_count_ = 0;
    std::size_t late_failure_count_ = 0;
    Duration late_above_ = kLateMin;
    std::vector<RequestTracePtr> followed_;
    std::vector<RequestTracePtr> failed_;
    std::vector<RequestTracePtr> slowest_;
    Reservoir produces_;
    Reservoir others_;
};

}  // namespace dlog::kafka
