/// One node: the broker on all its cores over their ports. The server runs it on the reactor, tests
/// on the simulator.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "access/principal.h"
#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "node/node_config.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
struct InnerAppend;
struct InnerAppended;
}  // namespace dlog::node

namespace dlog::supervisor {
class Service;
}

namespace dlog::broker {

/// Made, started, stopped and destroyed on core 0, which is also the controller's. `cores` has the
/// ports of each core in order; their bodies outlive the node.
class Broker {
  public:
    /// Nodes reach each other by the nets `peers`, and clients by `encrypting` where a listener
    /// encrypts; each has one for each core, or none.
    struct Nets {
        std::span<port::Net* const> peers;
        std::span<port::Net* const> encrypting;
    };
    Broker(std::span<const port::Ports> cores, node::NodeConfig config, Nets nets = {});
    Broker(const Broker&) = delete;
    Broker& operator=(const Broker&) = delete;
    ~Broker();

    /// Opens the data folder, recovers all partitions, folds the metadata log and listens. Returns
    /// when clients are served, or the reason in words for the operator.
    [[nodiscard]] port::Task<std::expected<void, std::string>> start();

    /// Answers SQL too: on Kafka's connections, and to PostgreSQL's clients by a listener of their
    /// own if there is one. After `start`; `service` answers until `stop` has ended. Returns that
    /// listener's address, or nothing when it is taken: the log says so, and the node goes on.
    [[nodiscard]] port::Task<std::optional<port::Endpoint>> serve_sql(
        supervisor::Service* service, std::optional<node::Listener> postgres);

    /// Ends a start that waits for other nodes: it fails soon.
    void give_up_start();

    /// Takes no more connections, ends those there are, makes everything durable and writes
    /// checkpoints. Partitions that are led here go to other nodes first. After `start` has
    /// returned, also when that failed.
    [[nodiscard]] port::Task<void> stop();

    /// The cores for parts of the node that are Kafka clients themselves, such as SQL. They live as
    /// long as the node.
    [[nodiscard]] const std::vector<node::Core*>& cores() const;
    [[nodiscard]] std::unique_ptr<port::Net> inner_net(CoreId core, access::Caller caller);
    /// As `kafka::produce_inner`. The caller is on that core.
    [[nodiscard]] port::Task<node::InnerAppended> append(CoreId core, node::InnerAppend* wanted);
    /// The address by which clients of `inner_net` know this node.
    [[nodiscard]] port::Endpoint inner_address() const;
    /// Asks the SQL service of another node from the core, on which the caller is. Returns nothing
    /// if that node refuses or does not live.
    [[nodiscard]] port::Task<std::optional<Buffer>> ask_sql(CoreId core, NodeId node,
                                                            Buffer question, Instant deadline);

    /// True from the end of `start` to the beginning of `stop`. May be asked on any core.
    [[nodiscard]] bool is_ready() const;
    /// Where clients connect, with the real ports; empty before the start.
    [[nodiscard]] const std::vector<node::Listener>& listeners() const;
    /// The metrics of all cores as Prometheus reads them.
    [[nodiscard]] port::Task<std::string> metrics_text();

  private:
    [[nodiscard]] port::Task<std::expected<void, std::string>> join_cluster();
    [[nodiscard]] port::Task<std::expected<void, std::string>> listen();
    [[nodiscard]] port::Task<std::expected<void, std::string>> enroll();

    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace dlog::broker
