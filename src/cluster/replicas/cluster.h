/// A node's part in its cluster, over all its cores: links to the other nodes, replicas, and who
/// leads what.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "consensus/raft/journal.h"
#include "peers/handler.h"
#include "peers/mesh.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "replicas/config.h"
#include "replicas/bootstrap.h"
#include "replicas/leaders.h"
#include "replicas/owner.h"
#include "replicas/observer.h"

namespace dlog::partition {
class Shard;
}

namespace dlog::replicas {

class Member;

/// The parts of one core that the cluster uses. They outlive it.
struct CoreParts {
    const port::Ports* ports = nullptr;
    partition::Shard* shard = nullptr;
    User* user = nullptr;
};

/// Made, started, stopped and destroyed on core 0.
class Cluster final : private peers::Owners {
  public:
    /// `incarnation` grows with each start of the node. `own` is what the data folder knows.
    Cluster(std::vector<CoreParts> cores, Config config, std::uint64_t incarnation,
            Introduction own);
    Cluster(const Cluster&) = delete;
    Cluster& operator=(const Cluster&) = delete;
    ~Cluster() override;

    /// Opens the journals, listens for the other nodes, and returns which cluster this one is in:
    /// at a new cluster's first start when all its members are there, and of one that joins late as
    /// soon as a member answers. The reason in words when that fails.
    [[nodiscard]] port::Task<std::expected<Membership, std::string>> start();
    /// The data folder knows it too: whoever asks is told.
    [[nodiscard]] port::Task<void> joined(Membership membership);
    /// Each replica here has what an earlier data folder had: those that come are new.
    [[nodiscard]] port::Task<void> refilled();
    /// Ends a start that waits.
    void give_up();

    /// Hands over all that is led here; at most until the deadline.
    [[nodiscard]] port::Task<void> hand_over(Instant deadline);
    /// Takes part in no group any more; calls of other nodes end.
    [[nodiscard]] port::Task<void> stop();
    /// After the shards have stopped.
    [[nodiscard]] port::Task<void> stop_journals();

    /// From the start on.
    [[nodiscard]] Member& at(CoreId core) { return *members_.at(core.value); }
    // On core 0.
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
    /// The introductions of the current round of `form`.
    std::map<NodeId, Introduction> heard_;
    /// `form` has chosen a cluster, and `own_` does not name it yet.
    bool is_joining_ = false;
    peers::Mesh mesh_;
    Leaders leaders_;
    std::vector<std::unique_ptr<Member>> members_;
    port::StopSignal giving_up_;
};

}  // namespace dlog::replicas
