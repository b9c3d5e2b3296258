/// A node's cluster runtime across all cores: peer connections, replicas and partition leaders.
#pragma once

#include <atomic>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "consensus/raft/journal.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/task.h"
#include "replicas/bootstrap.h"
#include "replicas/config.h"
#include "replicas/leader_table.h"
#include "replicas/observer.h"
#include "replicas/partition_owner.h"
#include "replicas/peers/handler.h"
#include "replicas/peers/mesh.h"

namespace dlog::partition {
class Shard;
}

namespace dlog::replicas {

class Member;

/// The components of one core that the cluster uses. They must outlive it.
struct CoreParts {
    const port::Ports* ports = nullptr;
    partition::Shard* shard = nullptr;
    Observer* user = nullptr;
};

/// Created, started, stopped and destroyed on core 0.
class Cluster final : private peers::Owners {
  public:
    /// `incarnation` increases with each start of the node. `own` is read from the data directory.
    Cluster(std::vector<CoreParts> cores, Config config, std::uint64_t incarnation,
            Introduction own);
    Cluster(const Cluster&) = delete;
    Cluster& operator=(const Cluster&) = delete;
    ~Cluster() override;

    /// Opens the journals, listens for peers and returns this node's membership, or an error
    /// message. A new cluster waits for all its nodes. A node that joins later waits for any one
    /// member.
    [[nodiscard]] port::Task<std::expected<Membership, std::string>> start();
    /// Call once the membership is persisted. The node then reports it to other nodes.
    [[nodiscard]] port::Task<void> joined(Membership membership);
    /// Call once all local replicas are rebuilt after a disk loss. Replicas opened later are new.
    [[nodiscard]] port::Task<void> refilled();
    /// Aborts a start() that is still waiting.
    void give_up();

    /// Transfers leadership of all partitions that this node leads, waiting up to the deadline.
    [[nodiscard]] port::Task<void> hand_over(Instant deadline);
    /// Stops participating in all Raft groups, and ends RPCs from other nodes.
    [[nodiscard]] port::Task<void> stop();
    /// Call after the shards have stopped.
    [[nodiscard]] port::Task<void> stop_journals();

    /// Valid after start().
    [[nodiscard]] Member& at(CoreId core) { return *members_.at(core.value); }
    /// See `Replica::is_stalled`. Callable on any core.
    [[nodiscard]] bool has_stalled_replica() const { return stalled_replicas_ > 0; }
    /// True if a peer has reached more nodes than this one for seconds. Callable on any core.
    [[nodiscard]] bool has_broken_link() const { return broken_link_checks_ > 2; }
    // Use only on core 0.
    /// Call once a second.
    void check_reach();
    [[nodiscard]] bool has_stalled_metadata() const;
    [[nodiscard]] Leaders& leaders() { return leaders_; }
    [[nodiscard]] peers::Mesh& mesh() { return mesh_; }
    [[nodiscard]] const Config& config() const { return config_; }

  private:
    friend class Member;
    [[nodiscard]] port::Spawn& home() const;
    [[nodiscard]] CoreId owner_of(const consensus::raft::GroupId& group) const override;
    [[nodiscard]] std::expected<Buffer, peers::CallError> answer(NodeId from, std::uint16_t kind,
                                                                 ByteView body);
    [[nodiscard]] port::Task<std::expected<Membership, std::string>> form();
    [[nodiscard]] port::Task<void> ask_others();
    [[nodiscard]] std::expected<Buffer, peers::CallError> introduce_to(NodeId from, ByteView body);
    [[nodiscard]] port::Task<void> set_refilling(std::optional<LeaderEpoch> epoch);
    [[nodiscard]] Introduction introduction() const;

    const std::vector<CoreParts> cores_;
    const Config config_;
    const std::uint64_t incarnation_;
    Introduction own_;
    /// The Introduction messages received in the current attempt to form or join a cluster.
    std::map<NodeId, Introduction> heard_;
    /// True after this node has chosen a cluster to join, until `own_` is updated with that
    /// cluster.
    bool is_joining_ = false;
    std::atomic<int> stalled_replicas_ = 0;
    std::atomic<std::int64_t> broken_link_checks_ = 0;
    peers::Mesh mesh_;
    Leaders leaders_;
    std::vector<std::unique_ptr<Member>> members_;
    port::StopSignal giving_up_;
};

}  // namespace dlog::replicas
