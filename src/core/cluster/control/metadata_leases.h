/// Bounds the time for which a node can act on stale metadata (Gray and Cheriton, "Leases", 1989).
///
/// 1. Every second, a node asks the controller for the *required* offset. Once it has replayed
///    that, it has a lease, counted from its request. Without one it serves no records
///    (node/health.h). So other changes, however slow to apply, cost no lease.
/// 2. The controller records when each lease ends. A new controller requires its whole log, and
///    assumes that all nodes have a full lease: its predecessor granted none after its Raft lease.
/// 3. After a change that takes something away, `enforce_metadata` makes the controller require it,
///    gets those ends, and waits until each node has replayed the change or its lease has ended.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "control/messages/node_calls.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::control {

/// Longer than a controller failover, and shorter than the timeout of a forwarded request.
inline constexpr Duration kMetadataLease = seconds(8);

/// The values are sent between nodes.
enum class LeaseAction : std::int8_t { kRenew, kRelease, kRequire, kQuery };

/// Only the controller core's instance does anything, and only in a cluster.
class MetadataLeases final : public node::Part {
  public:
    explicit MetadataLeases(node::Core& core) : core_(core) {}

    /// Returns once the node has its first lease.
    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    /// Releases the lease, so that no change waits for this node.
    [[nodiscard]] port::Task<void> stop() override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

    /// See `enforce_metadata`.
    [[nodiscard]] port::Task<bool> enforce();

  private:
    [[nodiscard]] bool is_active() const;
    [[nodiscard]] port::Task<void> keep_renewing();
    [[nodiscard]] port::Task<bool> renew();
    [[nodiscard]] port::Task<std::optional<LeaseReply>> call_controller(LeaseAction action,
                                                                        Duration timeout);
    /// Returns nullopt unless this node is the controller.
    [[nodiscard]] std::optional<LeaseReply> decide(const LeaseCall& call);
    [[nodiscard]] port::Task<void> await_node(NodeId node, Offset offset, Instant lease_end);
    [[nodiscard]] port::Task<bool> has_replayed(Offset offset);
    static port::Task<std::optional<Buffer>> serve_lease_call(node::Core& core, Buffer request);
    static port::Task<std::optional<Buffer>> serve_replay_call(node::Core& core, Buffer request);

    node::Core& core_;
    bool is_released_ = false;
    /// The required offset in the controller's last response.
    Offset announced_;
    // The controller's record of the leases, which is valid in `epoch_`.
    LeaderEpoch epoch_ = kNoEpoch;
    Offset required_;
    std::map<NodeId, Instant> lease_ends_;
};

/// Returns true once no node serves records with metadata that lacks a change committed before the
/// call. That takes two round trips, or up to `kMetadataLease` if this node cannot reach one that
/// may have a lease. Returns false without a controller, or at shutdown. Callable on any core.
[[nodiscard]] port::Task<bool> enforce_metadata(node::Core* home);

}  // namespace dlog::control
