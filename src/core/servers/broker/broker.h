/// A complete node: the broker on all of its cores, built on their ports. The server runs it on the
/// reactor, and tests run it on the simulator.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "access/principal.h"
#include "base/ids.h"
#include "node/node_config.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
struct InternalAppend;
struct InternalAppended;
}  // namespace dlog::node

namespace dlog::broker {

/// The listeners that the node advertises beside Kafka's.
struct Services {
    std::optional<node::Listener> postgres = std::nullopt;
    std::optional<node::Listener> http = std::nullopt;  ///< Already bound.
    /// The listeners behind the WireGuard gateway, each named after its service.
    std::vector<node::Listener> tunnel = {};
};

/// Adds the parts of SQL and the features to a core, after the core's own.
using AddParts = void (*)(node::Core& core);

/// Constructed, started, stopped and destroyed on core 0, which also runs the controller. `cores`
/// holds the ports of each core in order. Their implementations must outlive the node.
class Broker {
  public:
    /// `peers` carries connections between nodes, and `encrypting` carries client connections on
    /// TLS listeners. Each span is empty or has one entry per core.
    struct Nets {
        std::span<port::Net* const> peers;
        std::span<port::Net* const> encrypting;
    };
    Broker(std::span<const port::Ports> cores, node::NodeConfig config, AddParts add_more,
           Nets nets = {});
    Broker(const Broker&) = delete;
    Broker& operator=(const Broker&) = delete;
    ~Broker();

    /// Opens the data directory, recovers all partitions, replays the metadata log and starts the
    /// listeners. Returns once clients are served. The error is a message for the operator.
    /// `advertise` runs once the Kafka listeners are bound.
    [[nodiscard]] port::Task<std::expected<void, std::string>> start(
        std::function<port::Task<Services>()> advertise = {});

    /// Cancels a `start` that is waiting for other nodes, so that it fails soon.
    void cancel_start();

    /// Transfers partition leadership to other nodes, stops accepting connections, closes open
    /// ones, makes all data durable and writes checkpoints. Call it after `start` has returned,
    /// even if `start` failed.
    [[nodiscard]] port::Task<void> stop();

    /// Returns the cores, for components that act as internal Kafka clients, such as SQL. They live
    /// as long as the node.
    [[nodiscard]] const std::vector<node::Core*>& cores() const;
    [[nodiscard]] std::unique_ptr<port::Net> inner_net(CoreId core, access::Caller caller);
    /// Appends records through `kafka::produce_inner`. Must be called on `core`.
    [[nodiscard]] port::Task<node::InternalAppended> append(CoreId core,
                                                            node::InternalAppend* wanted);

    /// True from the end of `start` until `stop` begins. Safe to call on any core.
    [[nodiscard]] bool is_ready() const;
    /// The client listeners with their bound ports. Empty before `start`.
    [[nodiscard]] const std::vector<node::Listener>& listeners() const;
    /// Returns the metrics of all cores in the Prometheus text format.
    [[nodiscard]] port::Task<std::string> metrics_text();

  private:
    [[nodiscard]] port::Task<std::expected<void, std::string>> join_cluster();
    [[nodiscard]] port::Task<std::expected<void, std::string>> listen();
    [[nodiscard]] port::Task<std::expected<void, std::string>> enroll(Services services);

    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace dlog::broker
