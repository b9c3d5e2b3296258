#include "console/event_stream.h"

#include <algorithm>
#include <utility>

#include "access/tenant.h"
#include "port/clock.h"
#include "web/json_response.h"

namespace dlog::console {

namespace {

/// The keepalive interval. Proxies close idle connections, and only a write detects a dead client
/// host.
constexpr Duration kSilenceMax = seconds(15);

}  // namespace

OpenStreams::Place OpenStreams::enter(const std::string& user) {
    // Tenants leave slots for each other and for operators.
    const bool is_tenant = !access::tenant_of(user).empty();
    if (count_ >= (is_tenant ? kMax / 4 * 3 : kMax)) return nullptr;
    const auto own = by_user_.try_emplace(user).first;
    if (own->second >= (is_tenant ? kPerUserMax / 5 : kPerUserMax)) return nullptr;
    ++count_;
    ++own->second;
    return {this, [own](OpenStreams* self) {
                --self->count_;
                if (--own->second == 0) self->by_user_.erase(own);
            }};
}

http::Response OpenStreams::rejection() {
    http::Response response = web::json_rejection(
        429,
        "Too many open streams: the limit is " + std::to_string(kMax) + " per node and " +
            std::to_string(kPerUserMax) + " per user, and lower for tenants.",
        "Close some console windows, or use another node.");
    response.headers.emplace_back("Retry-After", "10");
    return response;
}

EventStream::EventStream(node::Core& core, OpenStreams::Place place,
                         std::shared_ptr<port::StopSignal> gone)
    : core_(core),
      place_(std::move(place)),
      gone_(std::move(gone)),
      on_stop_(core.stopping, [this] { gone_->raise(); }),
      end_(core.ports.clock.now() + kLifetime),
      due_(core.ports.clock.now()) {}

http::Response EventStream::respond(std::unique_ptr<EventStream> stream) {
    // X-Accel-Buffering stops nginx from buffering the whole response.
    return {.content_type = "text/event-stream",
            .headers = {{"Cache-Control", "no-store"}, {"X-Accel-Buffering", "no"}},
            .stream = std::move(stream)};
}

port::Task<std::optional<Buffer>> EventStream::next() {
    port::Clock& clock = core_.ports.clock;
    const Instant silence_end = clock.now() + kSilenceMax;
    while (pieces_.empty()) {
        if (!due_ || clock.now() >= end_) co_return std::nullopt;
        const bool goes_on = co_await gone_->pause_until(clock, std::min(*due_, silence_end));
        if (!goes_on) {
            // Yield first: the stop signal resumed this coroutine, and its notification must return
            // before the stream is destroyed.
            co_await port::yield(core_.ports.spawn);
            co_return std::nullopt;
        }
        if (clock.now() >= silence_end) add_text(":\n\n");
        if (clock.now() < *due_) continue;
        const port::Gate::Hold hold = core_.work.enter();
        due_ = co_await produce();
    }
    Buffer piece = std::move(pieces_.front());
    pieces_.pop_front();
    co_return piece;
}

void EventStream::send(std::string_view json) {
    add_text("data: " + std::string(json) + "\n\n");
}

void EventStream::begin_event(std::string_view json) {
    add_text("data: " + std::string(json));
}

void EventStream::end_event(std::string_view json) {
    add_text(std::string(json) + "\n\n");
}

}  // namespace dlog::console
