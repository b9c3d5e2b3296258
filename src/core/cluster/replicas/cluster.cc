#include "replicas/cluster.h"

#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/call_kinds.h"
#include "replicas/group_journal.h"
#include "replicas/member.h"
#include "replicas/missing_journal.h"

namespace dlog::replicas {

using port::Task;

namespace {

constexpr Duration kAskTimeout = seconds(1);
/// How often startup logs what it is waiting for.
constexpr Duration kBeforeFirstWord = seconds(1);
constexpr Duration kBetweenWords = seconds(5);

std::vector<port::Ports> ports_of(const std::vector<CoreParts>& cores) {
    std::vector<port::Ports> ports;
    for (const CoreParts& core : cores) ports.push_back(*core.ports);
    return ports;
}

peers::Config mesh_config(const Config& config, std::uint64_t incarnation,
                          const Introduction& own) {
    peers::Config mesh;
    mesh.cluster_id = own.cluster_id;
    mesh.self = config.self;
    mesh.incarnation = incarnation;
    mesh.listen = config.listen;
    mesh.nodes = config.nodes;
    mesh.failure_detector = config.failure_detector;
    return mesh;
}

/// Runs `work` on the given core, then returns to core 0.
template <class Work>
Task<void> on_core(port::Spawn* home, const CoreParts* core, Work work) {
    port::Spawn* const there = &core->ports->spawn;
    co_await port::hop(*home, there->core());
    co_await work();
    co_await port::hop(*there, kHomeCore);
}

Task<void> announce_rebuild(Member* member, std::optional<LeaderEpoch> since) {
    member->set_refilling(since);
    co_return;
}

}  // namespace

Cluster::Cluster(std::vector<CoreParts> cores, Config config, std::uint64_t incarnation,
                 Introduction own)
    : cores_(std::move(cores)),
      config_(std::move(config)),
      incarnation_(incarnation),
      own_(std::move(own)),
      mesh_(ports_of(cores_), mesh_config(config_, incarnation, own_), *this),
      leaders_(*cores_.front().ports, mesh_.at(kHomeCore), config_.self) {}

Cluster::~Cluster() = default;

port::Spawn& Cluster::home() const {
    return cores_.front().ports->spawn;
}

CoreId Cluster::owner_of(const consensus::raft::GroupId& group) const {
    return replicas::owner_of(group.topic, group.partition,
                              static_cast<std::uint32_t>(cores_.size()));
}

Task<std::expected<Membership, std::string>> Cluster::start() {
    // A node has a journal before it joins a cluster.
    const auto names = co_await cores_.front().ports->disk.list(config_.data_dir);
    if (!own_.cluster_id.empty() && names && !has_journal(*names)) {
        co_return std::unexpected("The files groups-*.journal in " + config_.data_dir +
                                  " are missing. They held this node's Raft votes. Put them back, "
                                  "or start this node with an empty data directory.");
    }
    const auto core_count = static_cast<std::uint32_t>(cores_.size());
    DLOG_CO_TRY_ASSIGN(auto journals, co_await open_group_journals(
                                          *cores_.front().ports, config_.data_dir, core_count,
                                          [this](const consensus::raft::GroupId& group) {
                                              return owner_of(group);
                                          }));
    std::vector<peers::Handler*> handlers;
    for (std::size_t at = 0; at < cores_.size(); ++at) {
        const CoreParts& core = cores_[at];
        members_.push_back(std::make_unique<Member>(
            Member::Environment{.ports = *core.ports,
                                .shard = *core.shard,
                                .links = mesh_.at(CoreId(static_cast<std::uint32_t>(at))),
                                .user = *core.user,
                                .cluster = *this},
            config_, std::move(journals[at])));
        handlers.push_back(members_.back().get());
    }
    DLOG_CO_TRY(co_await mesh_.start(std::move(handlers)));
    if (Bootstrap known = replicas::form(config_.self, own_, {}); known.membership) {
        co_return *std::move(known.membership);
    }
    co_return co_await form();
}

/// Each attempt queries all nodes again, since any may have restarted with another data directory.
Task<void> Cluster::ask_others() {
    heard_.clear();
    port::Clock& clock = cores_.front().ports->clock;
    for (const auto& [node, endpoint] : config_.nodes) {
        if (node == config_.self) continue;
        const auto answer = co_await mesh_.at(kHomeCore).call(
            node, kIntroduce, encode_introduction(own_), clock.now() + kAskTimeout);
        auto introduction = answer ? decode_introduction(answer->view()) : std::nullopt;
        if (introduction) heard_.emplace(node, *std::move(introduction));
    }
}

Task<std::expected<Membership, std::string>> Cluster::form() {
    const port::Ports& ports = *cores_.front().ports;
    Instant next_word = ports.clock.now() + kBeforeFirstWord;
    while (!giving_up_.is_raised()) {
        co_await ask_others();
        if (mesh_.known_incarnation() > incarnation_)
            co_return std::unexpected(
                std::string("The other nodes know a later epoch of this node."));
        Bootstrap formation = replicas::form(config_.self, own_, heard_);
        if (!formation.error.empty()) co_return std::unexpected(std::move(formation.error));
        is_joining_ = formation.membership.has_value();
        for (const auto& [node, address] : formation.addresses) {
            const bool is_known = node == config_.self || mesh_.others().contains(node);
            if (!is_known) co_await mesh_.meet(node, address);
        }
        if (formation.membership) co_return *std::move(formation.membership);
        if (ports.clock.now() >= next_word) {
            ports.log.info("waiting for the cluster", {{"because", formation.waits_for}});
            next_word = ports.clock.now() + kBetweenWords;
        }
        (void)co_await giving_up_.pause_for(ports.clock, kElectionRetryPause);
    }
    co_return std::unexpected(std::string("Stopped before the cluster was formed."));
}

Task<void> Cluster::joined(Membership membership) {
    DLOG_ASSERT(membership.members.contains(config_.self), config_.self);
    own_.members = std::move(membership.members);
    own_.cluster_id = std::move(membership.cluster_id);
    is_joining_ = false;
    co_await mesh_.join(own_.cluster_id);
    if (membership.is_refilling) {
        co_await set_refilling(LeaderEpoch(static_cast<std::int32_t>(incarnation_)));
    }
}

Task<void> Cluster::refilled() {
    return set_refilling(std::nullopt);
}

Task<void> Cluster::set_refilling(std::optional<LeaderEpoch> epoch) {
    own_.is_refilling = epoch.has_value();
    for (std::size_t at = 0; at < members_.size(); ++at) {
        Member* const member = members_[at].get();
        co_await on_core(&home(), &cores_[at], [=] { return announce_rebuild(member, epoch); });
    }
}

void Cluster::check_reach() {
    const bool reaches_fewer = std::ranges::any_of(mesh_.others(), [this](const auto& other) {
        const auto& peer = members_.front()->links().peers().of(other.first);
        return peer.is_supported && peer.extra_reach > 0;
    });
    broken_link_checks_ = reaches_fewer ? broken_link_checks_ + 1 : 0;
}

bool Cluster::has_stalled_metadata() const {
    if (!has_stalled_replica()) return false;
    const ReplicaPtr metadata = members_.front()->replicas().find(kMetadataGroup);
    return metadata != nullptr && metadata->is_stalled();
}

Introduction Cluster::introduction() const {
    Introduction introduction = own_;
    introduction.addresses = mesh_.others();
    introduction.addresses.insert_or_assign(config_.self, config_.nodes.at(config_.self));
    const ReplicaPtr metadata = members_.front()->replicas().find(kMetadataGroup);
    introduction.has_leader = metadata != nullptr && metadata->group().leader();
    // An empty data directory has no configuration of its own until a leader has sent one.
    if (introduction.has_leader || (metadata != nullptr && !own_.is_refilling)) {
        introduction.controllers = metadata->group().history().configuration().nodes();
    }
    return introduction;
}

/// Responds to another node's Introduction. A caller with standalone data founds a cluster once the
/// others respond as empty. This node must then not form a different cluster from that caller's
/// earlier messages, so it replaces them with this one.
std::expected<Buffer, peers::CallError> Cluster::introduce_to(NodeId from, ByteView body) {
    if (auto caller = decode_introduction(body); caller && caller->has_standalone_data()) {
        if (is_joining_) return std::unexpected(peers::CallError::kRefused);
        heard_.insert_or_assign(from, *std::move(caller));
    }
    return encode_introduction(introduction());
}

void Cluster::give_up() {
    giving_up_.raise();
}

std::expected<Buffer, peers::CallError> Cluster::answer(NodeId from, std::uint16_t kind,
                                                        ByteView body) {
    switch (kind) {
        case kIntroduce:
            return introduce_to(from, body);
        case kLeadership:
            if (!leaders_.heard(from, body)) return std::unexpected(peers::CallError::kRefused);
            return Buffer();
        default:
            return std::unexpected(peers::CallError::kUnknownKind);
    }
}

Task<void> Cluster::hand_over(Instant deadline) {
    for (std::size_t at = 0; at < members_.size(); ++at) {
        Member* const member = members_[at].get();
        co_await on_core(&home(), &cores_[at], [=] { return member->hand_over(deadline); });
    }
}

Task<void> Cluster::stop() {
    give_up();
    for (std::size_t at = 0; at < members_.size(); ++at) {
        Member* const member = members_[at].get();
        co_await on_core(&home(), &cores_[at], [=] { return member->stop(); });
    }
    // Stopping the mesh ends the RPCs that are waiting for a response.
    co_await mesh_.stop();
    co_await leaders_.stop();
}

Task<void> Cluster::stop_journals() {
    for (std::size_t at = 0; at < members_.size(); ++at) {
        Member* const member = members_[at].get();
        co_await on_core(&home(), &cores_[at], [=] { return member->stop_journal(); });
    }
    members_.clear();
}

}  // namespace dlog::replicas
