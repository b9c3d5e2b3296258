/// One core's share of the cluster: its replicas, the journal of their Raft votes, and their
/// traffic with other nodes.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "replicas/config.h"
#include "replicas/group_journal.h"
#include "replicas/leader_table.h"
#include "replicas/observer.h"
#include "replicas/peers/handler.h"
#include "replicas/peers/links.h"
#include "replicas/replicas.h"

namespace dlog::replicas {

class Cluster;

/// Owned by its core. The Cluster creates and destroys it on core 0.
class Member final : public peers::Handler, private Outbox, private partition::LeadershipListener {
  public:
    /// The core's components that the member uses. They must outlive it.
    struct Environment {
        const port::Ports& ports;
        partition::Shard& shard;
        peers::Links& links;
        Observer& user;
        Cluster& cluster;
    };
    Member(Environment environment, const Config& config, JournalPart journal);
    Member(const Member&) = delete;
    Member& operator=(const Member&) = delete;

    [[nodiscard]] Replicas& replicas() { return replicas_; }
    [[nodiscard]] peers::Links& links() { return environment_.links; }
    /// The groups in the journal, which have a replica here or had one before the last restart.
    [[nodiscard]] const consensus::raft::Groups& known_groups() const { return journal_.groups(); }
    /// Records that the data directory was replaced before the node's start number `epoch`.
    /// Replicas opened from now on vote only after they are rebuilt from their peers.
    void set_refilling(std::optional<LeaderEpoch> epoch) { services_.refilling_since = epoch; }

    /// Transfers leadership of this core's partitions to live replicas. Returns when no more can be
    /// transferred, or at the deadline.
    [[nodiscard]] port::Task<void> hand_over(Instant deadline);
    /// Stops participating in all Raft groups. Call it before the shard and the links stop.
    [[nodiscard]] port::Task<void> stop();
    /// Call after the shard has stopped.
    [[nodiscard]] port::Task<void> stop_journal();

    // peers::Handler.
    void received(NodeId from, const consensus::raft::GroupId& group,
                  consensus::raft::Message message, Buffer records) override;
    void link_reset(NodeId node) override;
    void peer_changed(NodeId node) override;
    void met_other_cluster(std::string_view cluster_id) override {
        environment_.user.met_other_cluster(cluster_id);
    }
    void heartbeat_link_changed(NodeId node, bool is_up) override;
    [[nodiscard]] port::Task<std::expected<Buffer, peers::CallError>> answer(NodeId from,
                                                                             std::uint16_t kind,
                                                                             Buffer body) override;

  private:
    using GroupId = consensus::raft::GroupId;
    /// A partition that this node leads.
    struct Led {
        std::vector<NodeId> in_sync;
        /// The high watermark at the last in-sync check.
        Offset seen;
    };

    void send(NodeId to, const GroupId& group, consensus::raft::Message message,
              std::vector<Buffer> records) override;
    void leadership_changed(const partition::PartitionPtr& partition) override;
    static port::Task<void> take_note(Member* self);
    static port::Task<void> watch_replicas(Member* self);
    void look_after(const ReplicaPtr& replica, std::vector<std::pair<GroupId, Lead>>& news);
    /// Reports to core 0 which partitions this node now leads, can serve, or no longer leads.
    [[nodiscard]] port::Task<void> tell(std::vector<std::pair<GroupId, Lead>> news,
                                        std::vector<GroupId> served, std::vector<GroupId> left);

    Environment environment_;
    const NodeId self_;
    GroupJournal journal_;
    GroupServices services_;
    Replicas replicas_;
    std::set<GroupId> changed_;
    std::map<GroupId, Led> led_;
    port::Gate work_;
    port::StopSignal stopping_;
    bool is_watching_ = false;
};

}  // namespace dlog::replicas
