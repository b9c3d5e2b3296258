/// Connects one core to the cluster: notifies the core's components (node::Part) of leadership
/// changes, and dispatches RPCs from other nodes to them.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string_view>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "control/preferred_leaders.h"
#include "control/replica_fetch.h"
#include "control/replica_reconciler.h"
#include "port/task.h"
#include "replicas/call_kinds.h"
#include "replicas/observer.h"

namespace dlog::node {
struct Call;
struct Core;
}  // namespace dlog::node

namespace dlog::control {

/// Owned by one core.
class ClusterSide final : public replicas::Observer {
  public:
    explicit ClusterSide(node::Core& core)
        : core_(core), keeper_(core), preferred_leaders_(core), other_replicas_(core) {}
    ClusterSide(const ClusterSide&) = delete;
    ClusterSide& operator=(const ClusterSide&) = delete;

    [[nodiscard]] ReplicaReconciler& keeper() { return keeper_; }
    [[nodiscard]] PreferredLeaders& preferred_leaders() { return preferred_leaders_; }
    [[nodiscard]] ReplicaFetcher& other_replicas() { return other_replicas_; }

    /// Sends an RPC of type `kind` to another node. Returns nullopt if the RPC is rejected or the
    /// node is down.
    [[nodiscard]] port::Task<std::optional<Buffer>> ask(NodeId node, replicas::CallKind kind,
                                                        Buffer question, Instant deadline);

    void leadership_changed(const std::shared_ptr<replicas::Replica>& replica) override;
    void peer_changed(NodeId node) override { preferred_leaders_.peer_changed(node); }
    void met_other_cluster(std::string_view cluster_id) override;
    [[nodiscard]] port::Task<std::expected<Buffer, peers::CallError>> answer(NodeId from,
                                                                             std::uint16_t kind,
                                                                             Buffer body) override;

  private:
    [[nodiscard]] port::Task<std::expected<Buffer, peers::CallError>> answer_by_part(
        const node::Call* call, Buffer question);

    node::Core& core_;
    ReplicaReconciler keeper_;
    PreferredLeaders preferred_leaders_;
    ReplicaFetcher other_replicas_;
};

}  // namespace dlog::control
