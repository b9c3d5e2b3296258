/// Sends transaction markers to the leaders of their partitions.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "base/ids.h"
#include "coordination/runtime/coordinator_shard.h"
#include "coordination/runtime/marker_writer.h"
#include "coordination/transaction/input.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::coordinators {

/// Notified when all markers of a transaction are written.
class MarkerListener {
  public:
    virtual void marked(const LedPartition& led,
                        const coordination::transaction::Ended& transaction) = 0;
    /// Returns false once this coordinator has been replaced, on this node or another, and its
    /// successor must write the markers.
    [[nodiscard]] virtual bool is_coordinated(const LedPartition& led) const = 0;

  protected:
    ~MarkerListener() = default;
};

/// Runs on one core and serves its transaction coordinators. Markers are batched per node, with one
/// RPC in flight. A failed marker is retried until it succeeds, its topic is deleted or its
/// coordinator stops.
class MarkerSender {
  public:
    MarkerSender(node::Core& core, MarkerListener& listener) : core_(core), listener_(listener) {}
    MarkerSender(const MarkerSender&) = delete;
    MarkerSender& operator=(const MarkerSender&) = delete;

    void add(const LedPartition& led, coordination::transaction::Ended ended);
    [[nodiscard]] port::Task<void> stop();

  private:
    /// A transaction with unwritten markers.
    struct Marking {
        LedPartition led;
        coordination::transaction::Ended ended;
        Instant began;
        std::size_t left = 0;
    };
    struct Marker {
        std::shared_ptr<Marking> of;
        const coordination::transaction::Topic* added = nullptr;  ///< points into `of`
        PartitionId partition;
        TopicId topic;  ///< zero while this core does not know the topic
    };
    using Markers = std::vector<Marker>;
    struct Destination {
        std::deque<Marker> waiting;
        bool is_sending = false;
    };

    /// Looks up the partition leaders and queues the markers for them.
    static port::Task<void> place(MarkerSender* self, Markers markers, Duration pause);
    static port::Task<void> send_waiting(MarkerSender* self, NodeId node);
    [[nodiscard]] port::Task<std::vector<protocol::ErrorCode>> send(NodeId node,
                                                                    const Markers* markers);
    void finish(const Marker& marker);
    /// Resolves the marker's topic. Returns false if it was deleted and needs no marker.
    [[nodiscard]] bool is_needed(Marker& marker) const;

    node::Core& core_;
    MarkerListener& listener_;
    std::map<NodeId, Destination> destinations_;
    port::StopSignal stopping_;
    port::Gate work_;
};

}  // namespace dlog::coordinators
