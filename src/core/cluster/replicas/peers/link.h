/// One connection that this core keeps to another node, for one purpose.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/frame.h"
#include "port/net.h"
#include "port/sync.h"
#include "port/task.h"
#include "replicas/peers/send_queue.h"

namespace dlog::peers {

struct CoreState;

/// Runs on one core. Connects on the first send, stays connected, and reconnects with backoff. The
/// queue is notified of every disconnect and failed attempt.
class Link {
  public:
    Link(CoreState& core_state, NodeId to, consensus::raft::Purpose purpose, SendQueue& queue,
         Duration backoff_max);
    Link(const Link&) = delete;
    Link& operator=(const Link&) = delete;

    /// Call when the queue is not empty, but not from within a Links method: it may send at once.
    void wake();
    /// Ends the reconnect backoff. Call it when the peer is known to be alive.
    void hear() { heard_.notify_all(); }
    /// Closes the connection if the peer's incarnation, which increases with each restart, is below
    /// `incarnation`. Called after the peer failed or restarted.
    void reset(std::uint64_t incarnation);
    /// Closes the link permanently. `run` returns soon afterwards.
    void close();

  private:
    /// A connection attempt. If abandoned, it finishes in the background and its result is dropped.
    struct Attempt {
        bool is_done = false;
        port::NetResult<port::ConnectionPtr> result;
        port::Notifier done;
    };
    static port::Task<void> connect_into(port::Net* net, port::Endpoint endpoint,
                                         std::shared_ptr<Attempt> attempt);

    port::Task<void> run();
    port::Task<bool> open();
    port::Task<port::NetResult<port::ConnectionPtr>> connect(Instant deadline);
    port::Task<bool> greet(Instant deadline);
    [[nodiscard]] bool is_answer(const Frame& frame);
    void complain(std::string_view reason);
    port::Task<void> carry();
    port::Task<void> listen();

    CoreState& core_state_;
    const NodeId to_;
    const consensus::raft::Purpose purpose_;
    SendQueue& queue_;
    const Duration backoff_max_;
    std::shared_ptr<Attempt> attempt_;
    port::ConnectionPtr connection_;
    /// Identifies the process of the connected peer; it increases with each restart.
    std::uint64_t incarnation_ = 0;
    port::Notifier changed_;
    port::Notifier heard_;
    bool is_running_ = false;
    bool is_listening_ = false;
    bool is_broken_ = false;
    bool is_closed_ = false;
};

}  // namespace dlog::peers
