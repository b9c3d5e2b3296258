/// The parts that the levels with complete nodes share: the program, its settings, and topics with
/// their clients.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "atrest/encrypted_disk.h"
#include "broker/broker.h"
#include "clients.h"
#include "eager_disk.h"
#include "fault_run.h"
#include "port/task.h"

namespace dlog::simtest {

/// Runs on each core of a node that has started, and inspects its state.
using CoreWatcher = std::function<port::Task<void>(node::Core*)>;

/// Runs in a node's process, from the node's start until just before its stop.
class NodeGuest {
  public:
    virtual ~NodeGuest() = default;
    virtual port::Task<void> stop() = 0;
};
using StartGuest = std::function<std::unique_ptr<NodeGuest>(broker::Broker&)>;

/// The node on all cores of its host. A start that fails is tried again, as a supervisor would.
class BrokerProgram final : public NodeProgram {
  public:
    BrokerProgram(sim::Host& host, node::NodeConfig config, Canary canary,
                  std::vector<CoreWatcher> watchers, StartGuest start_guest = {});

    [[nodiscard]] bool is_ready() const override { return node_ != nullptr && node_->is_ready(); }
    [[nodiscard]] bool has_stopped() const override { return has_stopped_; }
    void stop_soon() override { host_.ports().spawn.spawn(stop()); }
    /// Requires `is_ready()`.
    [[nodiscard]] const std::vector<node::Core*>& cores() const { return node_->cores(); }
    /// True while a replica has yet to copy records that it may have lost. Requires `is_ready()`.
    [[nodiscard]] bool is_refilling() const;

  private:
    port::Task<void> start();
    port::Task<void> watch(node::Core* core, CoreWatcher watcher);
    port::Task<void> stop();

    sim::Host& host_;
    node::NodeConfig config_;
    std::vector<CoreWatcher> watchers_;
    std::vector<std::unique_ptr<EagerDisk>> eager_;
    std::vector<std::unique_ptr<atrest::EncryptedDisk>> encrypted_;
    std::vector<port::Ports> ports_;
    std::unique_ptr<broker::Broker> node_;
    StartGuest start_guest_;
    std::unique_ptr<NodeGuest> guest_;
    bool is_stopping_ = false;
    bool has_stopped_ = false;
};

[[nodiscard]] node::NodeConfig random_node_config(Random& random, const std::string& host_name);

/// Gives `node`, which is down, an empty disk, unless one of `nodes` is still refilling its own.
/// Returns how long the node must stay down. `now` is the time on its wall clock.
std::optional<Duration> wipe_disk(const std::vector<sim::Host*>& nodes, sim::Host& node,
                                  Timestamp now);

/// Starts to check that no replica of a compacted target has a deleted key. Clients read only some
/// of the replicas. Counts in `readings_missing`.
void check_replicas(Clients& clients, const std::vector<sim::Host*>& nodes,
                    const std::vector<Target>& targets);

struct PlannedTopic {
    TopicToMake topic;
    History::LogRules rules;
};
/// Adds the settings of a compacted topic, except for cleanup.policy.
void make_topic_compacted(PlannedTopic& planned, Random& random);
/// Creates the topic, adds its partitions to `targets`, and starts their producers and consumers.
port::Task<void> make_and_use(Clients& clients, PlannedTopic planned, std::uint64_t seed,
                              std::vector<Target>& targets);

}  // namespace dlog::simtest
