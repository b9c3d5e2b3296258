/// How SQL and the features in src/features extend a node. Each defines one `Feature`, and the
/// build lists those that it includes (cmake/features.cmake).
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "broker/broker.h"
#include "daemon/config.h"
#include "daemon/config_keys.h"
#include "daemon/start_summary.h"
#include "node/node_config.h"
#include "port/task.h"
#include "web/route.h"

namespace dlog::console {
class Console;
}
namespace dlog::reactor {
class Reactor;
}
namespace dlog::web {
class Gateway;
}

namespace dlog::daemon {

class DirectoryEncryption;
class Service;

/// The configuration that a feature's settings may change before the node opens anything.
struct Setup {
    const Config& config;
    node::NodeConfig& node;
    /// The listeners beside Kafka's. Those with TLS need the node's certificate.
    std::vector<node::Listener> other_listeners = {};
    /// Receives a copy of each log line. May be null.
    std::shared_ptr<LogSink> log_copy = nullptr;
};

/// The node's process. It outlives the services.
struct Process {
    const Config& config;
    reactor::Reactor& reactor;
    LogSink& log;
    const DirectoryEncryption& encryption;
};

/// A node that has not started yet. It outlives the services.
struct Host {
    const Process& process;
    broker::Broker& node;
    node::Core& home;  ///< Core 0.
    console::Console& console;
    /// Returns all metrics that a caller may read, in Prometheus' text format.
    std::function<port::Task<std::string>(access::Caller)> metrics;
    std::span<const std::unique_ptr<Service>> services;

    /// Returns SQL's service, which attaches before those of the features.
    template <class T>
    [[nodiscard]] T& find() const {
        for (const auto& service : services) {
            if (auto* const found = dynamic_cast<T*>(service.get())) return *found;
        }
        DLOG_UNREACHABLE();
    }
};

/// A feature's state and tasks, of which a node has one instance. It belongs to core 0, which calls
/// these methods in this order, each on all services before the next. The errors are messages for
/// the operator, and end the node.
class Service {
  public:
    using Outcome = port::Task<std::expected<void, std::string>>;

    Service() = default;
    Service(const Service&) = delete;
    Service& operator=(const Service&) = delete;
    virtual ~Service() = default;

    /// Opens what the node's parts need, and stores it in the configuration.
    [[nodiscard]] virtual Outcome open(const Process*, node::NodeConfig*) { co_return {}; }
    /// Creates the objects that use the node. Returns the routes for its HTTP port.
    [[nodiscard]] virtual std::vector<web::Route> attach(const Host&) { return {}; }
    /// Loads files and binds listeners, before the node opens its data directory.
    [[nodiscard]] virtual Outcome listen(web::Gateway* /*http*/) { co_return {}; }
    /// Adds the listeners that the node registers with the controller.
    [[nodiscard]] virtual port::Task<void> advertise(broker::Services*) { co_return; }
    /// Called once the node serves Kafka clients.
    [[nodiscard]] virtual Outcome serve() { co_return {}; }
    virtual void summarize(StartSummary&) const {}

    // Shutdown calls the services in reverse order, also after a failed start.

    /// Ends waits for child processes and other systems. `attach` may not have been called.
    [[nodiscard]] virtual port::Task<void> cancel() { co_return; }
    /// Writes the last records, while the node still serves.
    [[nodiscard]] virtual port::Task<void> flush() { co_return; }
    /// Waits for the remaining work, after the node has stopped.
    [[nodiscard]] virtual port::Task<void> stop() { co_return; }

    /// Called at any time after `attach`. A part reports its metrics itself.
    [[nodiscard]] virtual std::string metrics_text() const { return {}; }
};

using ServiceResult = ConfigResult<std::unique_ptr<Service>>;

/// Each member may be null.
struct Feature {
    std::vector<ConfigKey> (*settings)() = nullptr;
    /// Changes the defaults that depend on other settings.
    ConfigResult<void> (*set_defaults)(Config& config) = nullptr;
    /// Adds the parts that a core also has in the simulator. Core 0 comes first.
    void (*add_parts)(node::Core& core) = nullptr;
    /// Checks the feature's settings. The result is null if they leave it nothing to do.
    ServiceResult (*configure)(Setup& setup) = nullptr;
    /// Returns the HTTP routes of a feature that has no service. All services have attached.
    std::vector<web::Route> (*make_routes)(const Host& host) = nullptr;
};

/// The features of this build, after SQL. CMake generates the definition.
[[nodiscard]] const std::vector<Feature>& features();

/// The `broker::AddParts` of all `features`.
inline void add_feature_parts(node::Core& core) {
    for (const Feature& feature : features()) {
        if (feature.add_parts != nullptr) feature.add_parts(core);
    }
}

}  // namespace dlog::daemon
