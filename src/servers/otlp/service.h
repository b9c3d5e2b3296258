/// All that a node has for telemetry that comes in.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/core.h"
#include "otlp/counts.h"
#include "otlp/receiver.h"
#include "otlp/sampler.h"
#include "otlp/store.h"
#include "port/task.h"
#include "web/gateway.h"
#include "web/route.h"

namespace dlog::otlp {

/// One of OTLP's two ports. Each of them takes both gRPC and HTTP.
struct Port {
    std::string flag;  ///< It chooses the address.
    /// Not set if the port is off.
    std::optional<web::Gateway::Config> config = {};
};

/// Belongs to the core `home`. It is made before the node starts, and outlives its stop.
class Service {
  public:
    /// `is_serving` tells whether the node serves clients.
    Service(node::Core& home, const Config& config, std::vector<Port> ports,
            std::function<bool()> is_serving);

    /// Opens OTLP's ports, which may happen before the node starts. The error is for the operator.
    [[nodiscard]] port::Task<std::expected<void, std::string>> listen();
    /// The node serves now.
    void start() { sampler_.look(); }
    /// After the node's stop: returns when no request is under way any more.
    [[nodiscard]] port::Task<void> stop();

    [[nodiscard]] Store& store() { return store_; }
    /// For the node's HTTP port.
    [[nodiscard]] std::vector<web::Route> routes() { return receiver_.http_routes(); }
    /// The address of the port of that index, with its real number; or "off".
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
    std::vector<std::unique_ptr<web::Gateway>> gateways_;
};

}  // namespace dlog::otlp
