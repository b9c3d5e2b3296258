/// The connections of one core to all other nodes.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/failure_detector.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/message.h"
#include "port/task.h"
#include "replicas/peers/call_error.h"
#include "replicas/peers/metrics.h"

namespace dlog::peers {

namespace raft = consensus::raft;

struct CoreState;

/// Created by the Mesh and owned by its core. While the Mesh is not running, messages are dropped
/// and RPCs fail with kStopping.
class Links {
  public:
    explicit Links(CoreState& core_state) : core_state_(core_state) {}
    Links(const Links&) = delete;
    Links& operator=(const Links&) = delete;

    /// Never blocks. `records` is allowed only with an Append, totals at most kFrameRecordsMax, and
    /// is not copied, so it must not change until sent. Messages to one node are batched per event
    /// loop iteration. Messages to unknown nodes are dropped and counted.
    void send(NodeId to, const raft::GroupId& group, raft::Message message,
              std::vector<Buffer> records);
    /// Like `send`, but for low-priority messages. They are sent with the next regular message, or
    /// after a few milliseconds.
    void send_deferred(NodeId to, const raft::GroupId& group, raft::Message message);

    /// Sends an RPC and awaits its response until `deadline`. `body` is at most kCallBodyMax.
    /// Fails without waiting if the node has missed its heartbeats, so a retry needs a backoff.
    [[nodiscard]] port::Task<std::expected<Buffer, CallError>> call(NodeId to, std::uint16_t kind,
                                                                    Buffer body, Instant deadline);

    /// This core's copy of the state of the other nodes.
    [[nodiscard]] const raft::Peers& peers() const;
    [[nodiscard]] Metrics metrics() const;

  private:
    CoreState& core_state_;
};

}  // namespace dlog::peers
