/// RPCs from one core to one node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <optional>

#include "base/buffer.h"
#include "base/time.h"
#include "port/clock.h"
#include "port/sync.h"
#include "port/task.h"
#include "replicas/peers/call_error.h"
#include "replicas/peers/metrics.h"
#include "replicas/peers/send_queue.h"

namespace dlog::peers {

/// Responses arrive in any order, on the connection that carried the requests. If it breaks, every
/// RPC in flight fails.
class Calls final : public SendQueue {
  public:
    struct Limits {
        std::size_t calls = 0;
        std::size_t queue_bytes = 0;
        /// The maximum number of bytes per write.
        std::size_t write_bytes = 0;
    };
    using Result = std::expected<Buffer, CallError>;

    Calls(Limits limits, port::Clock& clock, NodeMetrics& metrics)
        : limits_(limits), clock_(clock), metrics_(metrics) {}

    /// An RPC in flight, from construction until `wait` returns. Destroying it cancels the RPC.
    class Pending {
      public:
        Pending(Calls& owner, std::uint64_t number) : owner_(owner), number_(number) {
            owner_.pending_.emplace(number, this);
        }
        Pending(const Pending&) = delete;
        Pending& operator=(const Pending&) = delete;
        ~Pending() { owner_.pending_.erase(number_); }
        [[nodiscard]] port::Task<Result> wait(Instant deadline);

      private:
        friend class Calls;
        Calls& owner_;
        std::uint64_t number_;
        bool is_sent_ = false;
        std::optional<Result> result_;
        port::Notifier done_;
    };

    /// Returns the error for an RPC that cannot start now, or nullopt if it can.
    [[nodiscard]] std::optional<CallError> rejection(const Buffer& body) const;
    /// Queues a request and returns the correlation number to pass to `Pending`.
    [[nodiscard]] std::uint64_t request(std::uint16_t kind, const Buffer& body);
    /// While the node is down, `rejection` returns kUnreachable. An RPC would otherwise wait for
    /// the reconnect backoff, and then for a connection attempt to time out.
    void set_down(bool is_down) { is_down_ = is_down; }
    [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }

    [[nodiscard]] bool is_empty() const override { return queue_.empty(); }
    [[nodiscard]] Load take() override;
    void drop() override;
    void stop() override;
    [[nodiscard]] bool came(Frame frame) override;

  private:
    /// A queued request. `number` is its correlation id.
    struct Entry {
        std::uint64_t number = 0;
        Buffer frame;
    };
    void clear();
    /// Fails every RPC in flight with `error`, or by default with kLost or kUnreachable.
    void fail_all(std::optional<CallError> error);

    Limits limits_;
    port::Clock& clock_;
    NodeMetrics& metrics_;
    std::deque<Entry> queue_;
    std::size_t size_bytes_ = 0;
    std::map<std::uint64_t, Pending*> pending_;
    std::uint64_t next_number_ = 1;
    bool is_down_ = false;
};

}  // namespace dlog::peers
