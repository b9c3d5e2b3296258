#include "kafka/tracer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "kafka/api_table.h"
#include "kafka/request.h"

namespace dlog::kafka {

namespace {

/// The average interval between two measured requests.
constexpr Duration kProducePace = milliseconds(10);
constexpr Duration kOtherPace = milliseconds(50);
/// The number of requests that can be measured back to back after an idle period.
constexpr std::int64_t kBurst = 4;
constexpr std::size_t kClientIdBytesMax = 200;

bool take_turn(Instant& next, Instant now, Duration pace) {
    if (now < next) return false;
    next = std::max(next, now - pace * (kBurst - 1)) + pace;
    return true;
}

/// Returns the header's tagged fields, which are between the client id and the body.
ByteView tags_of(const Request& request) {
    const ByteView client_id = as_bytes(request.client_id);
    return {client_id.data() + client_id.size(), request.body.data()};
}

}  // namespace

RequestTracePtr Tracer::begin(const Request& request) {
    const bool is_measured = request.api->key == kProduceKey
                                 ? take_turn(next_produce_, request.received, kProducePace)
                                 : take_turn(next_other_, request.received, kOtherPace);
    const ByteView tags = tags_of(request);
    // A single byte means that there are no tagged fields.
    const bool looks = tags.size() > 1 && (is_measured || may_follow());
    const auto parent = looks ? protocol::find_trace_context(tags) : std::nullopt;
    if (!is_measured && !parent) return nullptr;
    RequestTracePtr trace = make_trace(request, request.frame.arrived, request.frame.bytes.size());
    if (parent) follow(*trace, *parent);
    return trace;
}

RequestTracePtr Tracer::make_trace(const Request& request, Instant arrived,
                                   std::size_t frame_bytes) {
    return std::make_unique<RequestTrace>(
        RequestTrace{.api_key = request.api->key,
                     .api = request.api->name,
                     .version = request.version,
                     .client_id = std::string(request.client_id.substr(0, kClientIdBytesMax)),
                     .user = request.caller->principal.name,
                     .peer = std::string(request.peer),
                     .request_bytes = frame_bytes,
                     // Bytes carried over from another core have no arrival time.
                     .arrived = arrived == Instant{} ? request.received : arrived,
                     .received = request.received});
}

void Tracer::follow(RequestTrace& trace, const protocol::TraceContext& parent) {
    DLOG_ASSERT(!trace.parent);
    trace.parent = parent;
    if (!may_follow()) return;
    ++followed_count_;
    trace.sampling = Sampling::kFollowed;
}

bool Tracer::wants_late(Duration duration, bool has_failed) {
    // Update the limits now rather than when the trace is finished, because one fsync completes
    // many requests at once.
    if (has_failed) return late_failure_count_++ < kept_max_;
    if (duration <= late_above_) return false;
    late_above_ = duration * 2;
    return true;
}

void Tracer::finish(RequestTracePtr trace) {
    DLOG_ASSERT(trace->arrived <= trace->received && trace->received <= trace->answered);
    if (trace->sampling == Sampling::kFollowed) {
        followed_.push_back(std::move(trace));
    } else if (!trace->error.empty() && failed_.size() < kept_max_) {
        trace->sampling = Sampling::kFailed;
        failed_.push_back(std::move(trace));
    } else if (trace->api_key == kProduceKey) {
        offer_produce(std::move(trace));
    } else {
        // Duration means little for these APIs: a Fetch waits for records, a JoinGroup for members.
        offer(others_, std::move(trace));
    }
}

void Tracer::offer_produce(RequestTracePtr trace) {
    // A trace created only after its request ended lacks the append timings, so the request must be
    // much slower for it to be worth keeping.
    late_above_ = std::max(late_above_, trace->duration() * 2);
    if (slowest_.size() < kept_max_) return slowest_.push_back(std::move(trace));
    const auto fastest = std::ranges::min_element(slowest_, {}, &RequestTrace::duration);
    if (fastest == slowest_.end()) return;
    if (trace->duration() > (*fastest)->duration()) std::swap(trace, *fastest);
    offer(produces_, std::move(trace));
}

void Tracer::offer(Reservoir& reservoir, RequestTracePtr trace) {
    ++reservoir.offered;
    if (reservoir.kept.size() < kept_max_) return reservoir.kept.push_back(std::move(trace));
    const std::uint64_t place = random_.below(reservoir.offered);
    if (place < kept_max_) reservoir.kept[place] = std::move(trace);
}

std::vector<RequestTracePtr> Tracer::take() {
    for (const RequestTracePtr& trace : slowest_) trace->sampling = Sampling::kSlowest;
    std::vector<RequestTracePtr> all;
    for (auto* const kept : {&followed_, &failed_, &slowest_, &produces_.kept, &others_.kept}) {
        std::ranges::move(*kept, std::back_inserter(all));
        kept->clear();
    }
    produces_.offered = 0;
    others_.offered = 0;
    followed_count_ = 0;
    late_failure_count_ = 0;
    late_above_ = kLateMin;
    return all;
}

}  // namespace dlog::kafka
