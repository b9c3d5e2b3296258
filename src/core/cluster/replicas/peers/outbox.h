/// The queue of Raft messages from one core to one node.
#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "consensus/raft/frame.h"
#include "replicas/peers/metrics.h"
#include "replicas/peers/send_queue.h"

namespace dlog::peers {

/// The queue has a size limit. On overflow, all queued and further messages are dropped until the
/// handler is notified. Without that notification, Raft would detect the loss only after its
/// one-second retry timeout.
class Outbox final : public SendQueue {
  public:
    struct Limits {
        std::size_t queue_bytes = 0;
        /// No more messages are added to a frame once it holds this many bytes.
        std::size_t frame_bytes = 0;
    };
    /// Notifies the core's handler. Only `report` and `drop` call it.
    class Listener {
      public:
        virtual void link_reset() = 0;

      protected:
        ~Listener() = default;
    };

    Outbox(Limits limits, Listener& listener, NodeMetrics& metrics)
        : limits_(limits), listener_(listener), metrics_(metrics) {}

    void add(consensus::raft::Envelope envelope, std::vector<Buffer> records);
    /// Queues a low-priority message, which waits for the next `add` or `hurry`.
    void add_deferred(consensus::raft::Envelope envelope);
    void hurry() { is_due_ = true; }
    /// Notifies the listener if an overflow dropped messages.
    void report();
    [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }

    /// Returns true if there is nothing to send now.
    [[nodiscard]] bool is_empty() const override { return queue_.empty() || !is_due_; }
    [[nodiscard]] Load take() override;
    void drop() override;
    void stop() override { clear(); }
    [[nodiscard]] bool came(Frame) override { return false; }

  private:
    struct Entry {
        consensus::raft::Envelope envelope;
        std::vector<Buffer> records;
        std::size_t text_bytes_max = 0;
        [[nodiscard]] std::size_t size_bytes() const {
            return text_bytes_max + envelope.records_bytes;
        }
    };
    void push(consensus::raft::Envelope envelope, std::vector<Buffer> records);
    void clear();

    Limits limits_;
    Listener& listener_;
    NodeMetrics& metrics_;
    std::deque<Entry> queue_;
    std::size_t size_bytes_ = 0;
    bool is_due_ = false;
    bool has_overflowed_ = false;
};

}  // namespace dlog::peers
