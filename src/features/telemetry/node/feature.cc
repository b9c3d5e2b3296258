/// Registers the ingestion, queries and alerts of telemetry with the node.
#include "daemon/feature.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "sqlnode/service.h"
#include "telemetry/node/alert_settings.h"
#include "telemetry/node/alerts/service.h"
#include "telemetry/node/api_route.h"
#include "telemetry/node/otlp/service.h"
#include "telemetry/node/packer/packer.h"
#include "telemetry/node/self_telemetry.h"
#include "telemetry/node/settings.h"
#include "telemetry/node/telemetry_settings.h"

namespace dlog::telemetry {

namespace {

/// Raises the CPU budget for building column files if OTLP is enabled, because the normal one
/// handles only a few thousand spans per second.
daemon::ConfigResult<void> set_defaults(daemon::Config& config) {
    constexpr std::string_view kKey = "sql.columns.cpu.percent";
    if (config.source(kKey) != daemon::ConfigSource::kDefault || !opens_otlp(config)) return {};
    return config.set(kKey, "50", daemon::ConfigSource::kDefault, "otlp");
}

class NodeService final : public daemon::Service {
  public:
    /// `log_tap` is null without `observe`.
    NodeService(std::vector<otlp::Port> ports, alerts::Settings alerts,
                std::shared_ptr<observe::LogTap> log_tap)
        : ports_(std::move(ports)),
          alert_settings_(std::move(alerts)),
          log_tap_(std::move(log_tap)) {}

    std::vector<web::Route> attach(const daemon::Host& host) override {
        const daemon::Config& config = host.process.config;
        supervisor::Service& sql = host.find<sqlnode::Service>().engines();
        node_ = &host.node;
        otlp_.emplace(host.home, make_otlp_config(config), std::move(ports_),
                      [this] { return node_->is_ready(); });
        alerts_.emplace(host.home, sql, otlp_->store(), std::move(alert_settings_));
        packer_.emplace(host.home);
        observer_ = make_observer(config, std::move(log_tap_), host.home, otlp_->store(),
                                  std::bind_front(host.metrics, otlp::Store::node_caller()));
        std::vector<web::Route> routes = otlp_->routes();
        std::ranges::move(alerts_->routes(), std::back_inserter(routes));
        for (const char* const path : {"/api/", "/loki/api/v1/"}) {
            for (const char* const method : {"GET", "POST"})
                routes.push_back(api_route(sql, host.home, method, path));
        }
        return routes;
    }
    Outcome listen(web::Gateway* /*http*/) override {
        DLOG_CO_TRY(co_await alerts_->load());
        co_return co_await otlp_->listen();
    }
    Outcome serve() override {
        otlp_->start();
        alerts_->start();
        packer_->start();
        if (observer_ != nullptr) observer_->start();
        co_return {};
    }
    void summarize(daemon::StartSummary& summary) const override {
        summary.others.emplace_back("otlp_grpc", otlp_->address(0));
        summary.others.emplace_back("otlp_http", otlp_->address(1));
    }
    port::Task<void> cancel() override {
        if (alerts_) alerts_->interrupt();
        co_return;
    }
    port::Task<void> flush() override {
        if (observer_ != nullptr) co_await observer_->finish();
    }
    port::Task<void> stop() override {
        co_await alerts_->stop();
        co_await otlp_->stop();
    }
    [[nodiscard]] std::string metrics_text() const override {
        return node_->is_ready() ? otlp_->metrics_text() : "";
    }

  private:
    /// `attach` consumes these three.
    std::vector<otlp::Port> ports_;
    alerts::Settings alert_settings_;
    std::shared_ptr<observe::LogTap> log_tap_;
    broker::Broker* node_ = nullptr;
    std::optional<otlp::Service> otlp_;
    std::optional<alerts::Service> alerts_;
    std::optional<packer::Packer> packer_;
    std::unique_ptr<observe::Observer> observer_;
};

daemon::ServiceResult configure(daemon::Setup& setup) {
    DLOG_TRY_ASSIGN(auto ports, make_otlp_ports(setup.config, setup.node.listeners));
    DLOG_TRY_ASSIGN(auto alerts, make_alert_settings(setup.config));
    for (const otlp::Port& port : ports) {
        if (port.config) setup.other_listeners.push_back(port.config->listener);
    }
    const auto log_tap = make_log_tap(setup.config);
    setup.log_copy = log_tap;
    return std::make_unique<NodeService>(std::move(ports), std::move(alerts), log_tap);
}

}  // namespace

daemon::Feature node_feature() {
    return {.settings = feature_settings, .set_defaults = set_defaults, .configure = configure};
}

}  // namespace dlog::telemetry
