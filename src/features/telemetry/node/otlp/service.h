/// The node's telemetry ingestion service.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/core.h"
#include "port/task.h"
#include "telemetry/node/otlp/counts.h"
#include "telemetry/node/otlp/pushed_metrics.h"
#include "telemetry/node/otlp/receiver.h"
#include "telemetry/node/otlp/sampler.h"
#include "telemetry/node/otlp/store.h"
#include "web/gateway.h"
#include "web/route.h"

namespace dlog::otlp {

/// One of the two OTLP ports. Each accepts both gRPC and HTTP.
struct Port {
    std::string flag;  ///< The command-line flag that sets the address.
    /// Empty if the port is disabled.
    std::optional<web::Gateway::Config> config = {};
};

/// Runs on the core `home`. Constructed before the node starts, and destroyed after it stops.
class Service {
  public:
    /// `is_serving` returns whether the node is serving clients.
    Service(node::Core& home, const Config& config, std::vector<Port> ports,
            std::function<bool()> is_serving);

    /// Opens the OTLP listeners, possibly before the node starts. The error is a message for the
    /// operator.
    [[nodiscard]] port::Task<std::expected<void, std::string>> listen();
    /// Call once the node is serving.
    void start() { sampler_.look(); }
    /// Call after the node has stopped. Waits for all in-flight requests.
    [[nodiscard]] port::Task<void> stop();

    [[nodiscard]] Store& store() { return store_; }
    /// Returns the routes to add to the node's HTTP listener.
    [[nodiscard]] std::vector<web::Route> routes() { return receiver_.http_routes(); }
    /// Returns the bound address of the port at `index`, with the actual port number, or "off".
    [[nodiscard]] std::string address(std::size_t index) const;
    [[nodiscard]] std::string metrics_text() const { return counts_.text(); }

  private:
    node::Core& home_;
    std::vector<Port> ports_;
    const std::function<bool()> is_serving_;
    Counts counts_;
    Store store_;
    Receiver receiver_;
    Sampler sampler_;
    PushedMetricsWriter pushed_;
    std::vector<std::unique_ptr<web::Gateway>> gateways_;
};

}  // namespace dlog::otlp
