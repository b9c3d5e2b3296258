/// Exchanges heartbeats with all other nodes: the driver of raft::FailureDetector.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/failure_detector.h"
#include "port/sync.h"
#include "port/task.h"
#include "replicas/peers/link.h"
#include "replicas/peers/metrics.h"
#include "replicas/peers/send_queue.h"

namespace dlog::peers {

namespace raft = consensus::raft;

struct CoreState;

/// Drives the failure detector on core 0, one event at a time. Every core sees a state change
/// before any resulting heartbeat is sent. So no core relies on a lease promise that this node has
/// withdrawn, or handles messages from a process that it does not know yet. Heartbeats use
/// dedicated connections, so large transfers do not delay them.
class Heartbeats {
  public:
    explicit Heartbeats(CoreState& home);
    Heartbeats(const Heartbeats&) = delete;
    Heartbeats& operator=(const Heartbeats&) = delete;

    /// Starts exchanging heartbeats with the node. Call it once all cores know the node's address.
    void meet(NodeId node);
    /// See raft::FailureDetector.
    void set_close(std::span<const NodeId> nodes);
    void set_phase(raft::NodePhase phase);
    /// See `Mesh::set_silent`.
    void set_silent(bool is_silent) { is_silent_ = is_silent; }
    /// Sends heartbeats until `close`.
    [[nodiscard]] port::Task<void> run();
    void close();

    /// These two functions return once all cores have seen the change.
    [[nodiscard]] port::Task<void> received(NodeId from, raft::Heartbeat heartbeat);
    [[nodiscard]] port::Task<void> met(NodeId from, std::uint64_t incarnation);

    [[nodiscard]] bool knows(NodeId node) const { return heartbeat_links_.contains(node); }
    /// Returns the id of the latest process of `node` that all cores know about.
    [[nodiscard]] std::uint64_t incarnation_of(NodeId node) const {
        return heartbeat_links_.at(node)->incarnation;
    }
    /// Fills in the age of the latest heartbeat of each node.
    void measure(Metrics& metrics) const;

  private:
    /// A send queue that keeps only the newest heartbeat.
    class Next final : public SendQueue {
      public:
        Next(CoreState& home, NodeId to) : home_(home), to_(to) {}
        void set(const raft::Heartbeat& heartbeat) { heartbeat_ = heartbeat; }
        [[nodiscard]] bool is_empty() const override { return !heartbeat_; }
        [[nodiscard]] Load take() override;
        void drop() override {
            heartbeat_.reset();
            next_padding_ = {};
            set_up(false);
        }
        void stop() override { heartbeat_.reset(); }
        [[nodiscard]] bool came(Frame) override { return false; }

      private:
        void set_up(bool is_up);
        CoreState& home_;
        const NodeId to_;
        std::optional<raft::Heartbeat> heartbeat_;
        Instant next_padding_;
        bool is_up_ = false;
    };
    struct HeartbeatLink {
        HeartbeatLink(CoreState& home, NodeId to);
        Next next;
        Link link;
        std::optional<Instant> heard_at;
        /// The id of the node's latest process that all cores know about.
        std::uint64_t incarnation = 0;
    };
    /// Counts the cores that have not been notified yet.
    struct Announcement {
        std::uint32_t left = 0;
        port::Notifier done;
    };

    [[nodiscard]] port::Task<void> begin_step();
    void end_step();
    [[nodiscard]] port::Task<void> apply(raft::FailureDetector::Effects effects);
    [[nodiscard]] port::Task<void> announce(NodeId node);
    void log_change(NodeId node);
    static port::Task<void> tell(CoreState* home, CoreState* core_state, NodeId node,
                                 raft::PeerState state, Announcement* telling);

    CoreState& home_;
    raft::FailureDetector detector_;
    std::map<NodeId, std::unique_ptr<HeartbeatLink>> heartbeat_links_;
    /// The last logged liveness of each node.
    std::map<NodeId, bool> is_heard_;
    bool is_stepping_ = false;
    bool is_silent_ = false;
    bool is_closed_ = false;
    port::Notifier stepped_;
    /// Signalled on close and when a node is added.
    port::Notifier woken_;
};

}  // namespace dlog::peers
