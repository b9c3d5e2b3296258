/// One core's part in the cluster: its replicas, the journal of their votes, and what goes between
/// them and other nodes.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "peers/handler.h"
#include "peers/links.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "replicas/config.h"
#include "replicas/group_journal.h"
#include "replicas/leaders.h"
#include "replicas/replicas.h"
#include "replicas/observer.h"

namespace dlog::replicas {

class Cluster;

/// Belongs to its core, made and destroyed on core 0 by the Cluster.
class Member final : public peers::Handler, private Outbox, private partition::LeadershipListener {
  public:
    /// The parts of the core that it uses. They outlive it.
    struct Environment {
        const port::Ports& ports;
        partition::Shard& shard;
        peers::Links& links;
        User& user;
        Cluster& cluster;
    };
    Member(Environment environment, const Config& config, JournalPart journal);
    Member(const Member&) = delete;
    Member& operator=(const Member&) = delete;

    [[nodiscard]] Replicas& replicas() { return replicas_; }
    [[nodiscard]] peers::Links& links() { return environment_.links; }
    /// The groups in the journal: those with a replica here, now or before the last start.
    [[nodiscard]] const consensus::raft::Groups& known_groups() const { return journal_.groups(); }
    /// The node has a new data folder since the start `epoch`: replicas that are opened take part
    /// once they have what an earlier one had.
    void set_refilling(std::optional<LeaderEpoch> epoch) { services_.refilling_since = epoch; }

    /// Hands over whatever is led here to replicas that live; returns when nothing is left that
    /// could go, or at the deadline.
    [[nodiscard]] port::Task<void> hand_over(Instant deadline);
    /// Takes part in no group any more. Before the shard and the links stop.
    [[nodiscard]] port::Task<void> stop();
    /// After the shard has stopped.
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
    void notified(NodeId from, std::uint16_t kind, Buffer body) override;

  private:
    using GroupId = consensus::raft::GroupId;
    /// A partition that is led here.
    struct Led {
        std::vector<NodeId> in_sync;
        /// The committed offset when it was last looked at.
        Offset seen;
    };

    void send(NodeId to, const GroupId& group, consensus::raft::Message message,
              std::vector<Buffer> records) override;
    void leadership_changed(const partition::PartitionPtr& partition) override;
    static port::Task<void> take_note(Member* self);
    static port::Task<void> watch_followers(Member* self);
    void look_after(const ReplicaPtr& replica, std::vector<std::pair<GroupId, Lead>>& news);
    /// Core 0 of what this node leads now, of what it can serve, and of what it leads no more.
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
