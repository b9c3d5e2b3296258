/// Chooses the requests that are measured, and those among them whose traces are kept.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "kafka/request_trace.h"

namespace dlog::kafka {

struct Request;

/// Belongs to one core, and reads no clock. Its cost has a bound at any rate of requests: it
/// measures so many in a second, and keeps so many between two calls of `take`.
class Tracer {
  public:
    /// Clients may have this many times `kept_most` requests followed.
    static constexpr std::size_t kFollowedTimes = 10;

    /// It keeps up to `kept_most` of each kind: failed requests, the slowest produce requests,
    /// random ones of those, and random ones of other APIs.
    Tracer(std::size_t kept_most, std::uint64_t seed) : kept_most_(kept_most), random_(seed) {}

    /// Returns null for a request that is not measured.
    [[nodiscard]] RequestTracePtr begin(const Request& request);
    /// A trace of the request in any case. `arrived` is that of its frame.
    [[nodiscard]] static RequestTracePtr make_trace(const Request& request, Instant arrived,
                                                    std::size_t frame_bytes);

    [[nodiscard]] bool may_follow() const { return followed_count_ < kept_most_ * kFollowedTimes; }
    /// Makes the trace a part of the client's. It is kept for that if the bound allows.
    void follow(RequestTrace& trace, const protocol::TraceContext& parent);

    /// Whether a produce request that was not measured is worth a trace after all.
    [[nodiscard]] bool wants_late(Duration duration, bool has_failed);

    void finish(RequestTracePtr trace);
    /// Returns the traces that were kept, and makes room for as many.
    [[nodiscard]] std::vector<RequestTracePtr> take();

  private:
    /// A fair choice among all that were offered (Vitter's algorithm R).
    struct Reservoir {
        std::vector<RequestTracePtr> kept;
        std::uint64_t offered = 0;
    };
    static constexpr Duration kLateLeast = milliseconds(10);

    void offer(Reservoir& reservoir, RequestTracePtr trace);
    void offer_produce(RequestTracePtr trace);

    const std::size_t kept_most_;
    Random random_;
    /// No request of that kind is measured before this time.
    Instant next_produce_;
    Instant next_other_;
    std::size_t followed_count_ = 0;
    std::size_t late_failure_count_ = 0;
    Duration late_above_ = kLateLeast;
    std::vector<RequestTracePtr> followed_;
    std::vector<RequestTracePtr> failed_;
    std::vector<RequestTracePtr> slowest_;
    Reservoir produces_;
    Reservoir others_;
};

}  // namespace dlog::kafka
