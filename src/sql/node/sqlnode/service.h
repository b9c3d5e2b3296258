/// SQL as a service of the node: its engines, the PostgreSQL listener and the HTTP routes.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/feature.h"
#include "sqlnode/postgres/server.h"
#include "supervisor/engine_service.h"

namespace dlog::sqlnode {

/// Lets SQL, and the features that use it, act as Kafka clients inside the node.
[[nodiscard]] supervisor::InternalAccess internal_access(broker::Broker& node);

/// Returns the absolute paths in `sql.external.directories`, each with a final slash.
[[nodiscard]] std::vector<std::string> external_directories(const daemon::Config& config);

class Service final : public daemon::Service {
  public:
    explicit Service(std::optional<node::Listener> listener) : listener_(std::move(listener)) {}

    /// Valid after `attach`.
    [[nodiscard]] supervisor::EngineService& engines() { return *engines_; }

    std::vector<web::Route> attach(const daemon::Host& host) override;
    port::Task<void> advertise(broker::Services* services) override;
    Outcome serve() override;
    void summarize(daemon::StartSummary& summary) const override;
    port::Task<void> cancel() override;
    port::Task<void> stop() override { return engines_->stop(); }

  private:
    const std::optional<node::Listener> listener_;  ///< PostgreSQL's, unless it is off.
    node::Core* home_ = nullptr;
    std::optional<supervisor::EngineService> engines_;
    std::optional<postgres::Server> postgres_;
};

}  // namespace dlog::sqlnode
