#include "replicas/peers/link.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/backoff.h"
#include "base/log.h"
#include "port/close_after.h"
#include "replicas/peers/core_state.h"

namespace dlog::peers {

namespace raft = consensus::raft;

Link::Link(CoreState& core_state, NodeId to, raft::Purpose purpose, SendQueue& queue,
           Duration backoff_max)
    : core_state_(core_state),
      to_(to),
      purpose_(purpose),
      queue_(queue),
      backoff_max_(backoff_max) {}

void Link::wake() {
    if (is_closed_) return;
    if (is_running_) return changed_.notify_all();
    is_running_ = true;
    core_state_.ports.spawn.spawn(run());
}

void Link::reset(std::uint64_t incarnation) {
    if (connection_ != nullptr && incarnation_ < incarnation) connection_->close();
}

void Link::close() {
    is_closed_ = true;
    queue_.stop();
    if (connection_ != nullptr) connection_->close();
    // Each notification below may end `run` and release `attempt_`, so hold a reference to it.
    const std::shared_ptr<Attempt> attempt = attempt_;
    if (attempt != nullptr) attempt->done.notify_all();
    heard_.notify_all();
    changed_.notify_all();
}

port::Task<void> Link::run() {
    const port::Gate::Hold hold = core_state_.gate.enter();
    port::Clock& clock = core_state_.ports.clock;
    Backoff backoff;
    while (!is_closed_) {
        if (queue_.is_empty()) {
            co_await changed_.wait();
            continue;
        }
        const Instant begin = clock.now();
        const bool is_open = co_await open();
        if (is_open) co_await carry();
        connection_.reset();
        if (is_closed_) break;
        queue_.drop();
        // A connection that closes right after the handshake does not reset the backoff.
        if (is_open && clock.now() - begin > backoff_max_) backoff.reset();
        const Duration pause = backoff.next({core_state_.shared.config.backoff_min, backoff_max_});
        co_await heard_.wait_until(clock, clock.now() + pause);
    }
    queue_.stop();
}

port::Task<void> Link::connect_into(port::Net* net, port::Endpoint endpoint,
                                    std::shared_ptr<Attempt> attempt) {
    attempt->result = co_await net->connect(std::move(endpoint));
    attempt->is_done = true;
    attempt->done.notify_all();
}

port::Task<port::NetResult<port::ConnectionPtr>> Link::connect(Instant deadline) {
    const auto attempt = std::make_shared<Attempt>();
    attempt_ = attempt;
    core_state_.ports.spawn.spawn(
        connect_into(&core_state_.ports.net, core_state_.nodes.at(to_), attempt));
    while (!attempt->is_done && !is_closed_) {
        if (!co_await attempt->done.wait_until(core_state_.ports.clock, deadline)) break;
    }
    attempt_.reset();
    if (!attempt->is_done) co_return std::unexpected(port::NetError::kTimedOut);
    co_return std::move(attempt->result);
}

port::Task<bool> Link::open() {
    NodeMetrics& metrics = core_state_.metrics.nodes[to_];
    const Instant deadline =
        core_state_.ports.clock.now() + core_state_.shared.config.greeting_timeout;
    auto connected = co_await connect(deadline);
    bool is_open = false;
    if (connected && !is_closed_) {
        connection_ = *std::move(connected);
        is_open = co_await greet(deadline);
    }
    ++(is_open ? metrics.connects : metrics.connect_failures);
    co_return is_open && !is_closed_;
}

port::Task<bool> Link::greet(Instant deadline) {
    port::Clock& clock = core_state_.ports.clock;
    const port::CloseAfter limit(clock, *connection_, deadline - clock.now());
    std::vector<port::OutPart> parts;
    parts.emplace_back(
        raft::encode_greeting(core_state_.greeting_to(to_, purpose_, core_state_.id())));
    const auto written = co_await connection_->write(std::move(parts));
    if (!written) co_return false;
    // The peer sends nothing after its greeting until it receives a request.
    FrameReader frames(*connection_);
    const auto answer = co_await frames.next(kGreetingBounds);
    if (answer) co_return is_answer(*answer);
    // A peer that closes without a response has logged the reason itself.
    const bool is_odd = answer.error() == FrameFault::kMalformed ||
                        answer.error() == FrameFault::kUnsupportedVersion;
    if (is_odd) complain(frame_fault_name(answer.error()));
    co_return false;
}

bool Link::is_answer(const Frame& frame) {
    const auto greeting = frame.head.kind == raft::FrameKind::kGreeting
                              ? raft::decode_greeting(frame.text.view())
                              : std::unexpected(consensus::Error::kMalformed);
    if (!greeting) {
        complain(frame_fault_name(FrameFault::kMalformed));
    } else if (!core_state_.is_of_cluster(greeting->cluster_id)) {
        complain("the peer belongs to cluster " + greeting->cluster_id);
        core_state_.handler->met_other_cluster(greeting->cluster_id);
    } else if (greeting->from != to_) {
        complain("the peer is node " + std::to_string(greeting->from.value));
    } else {
        incarnation_ = greeting->incarnation;
        return greeting->to == core_state_.shared.config.self && greeting->purpose == purpose_ &&
               greeting->core == core_state_.id();
    }
    return false;
}

void Link::complain(std::string_view reason) {
    core_state_.complain("cannot communicate with a node", to_, core_state_.nodes.at(to_).text(),
                         reason);
}

port::Task<void> Link::carry() {
    NodeMetrics& metrics = core_state_.metrics.nodes[to_];
    is_broken_ = false;
    is_listening_ = true;
    core_state_.ports.spawn.spawn(listen());
    while (!is_broken_ && !is_closed_) {
        if (queue_.is_empty()) {
            co_await changed_.wait();
            continue;
        }
        SendQueue::Load load = queue_.take();
        if (load.parts.empty()) continue;
        std::uint64_t bytes = 0;
        for (const port::OutPart& part : load.parts) bytes += std::get<Buffer>(part).size();
        const auto written = co_await connection_->write(std::move(load.parts));
        if (!written) break;
        metrics.bytes_sent += bytes;
        metrics.frames_sent += load.frames;
    }
    connection_->close();
    while (is_listening_) co_await changed_.wait();
}

/// Reads responses, which also detects a closed connection while the link is idle.
port::Task<void> Link::listen() {
    const port::Gate::Hold hold = core_state_.gate.enter();
    const FrameBounds bounds{.text_bytes = kCallTextMax};
    FrameReader frames(*connection_);
    while (!is_closed_) {
        auto frame = co_await frames.next(bounds);
        if (!frame || !queue_.came(*std::move(frame))) break;
    }
    is_broken_ = true;
    connection_->close();
    is_listening_ = false;
    changed_.notify_all();
}

}  // namespace dlog::peers
