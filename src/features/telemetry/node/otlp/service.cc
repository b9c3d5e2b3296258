#include "telemetry/node/otlp/service.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/result.h"
#include "node/part.h"

namespace dlog::otlp {

namespace {

/// Watches for topic changes. Every core has one, but only the service's core has a callback.
class TopicWatch final : public node::Part {
  public:
    explicit TopicWatch(std::function<void()> changed) : changed_(std::move(changed)) {}

    void view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) override {
        if (changed_) changed_();
    }

  private:
    const std::function<void()> changed_;
};

}  // namespace

Service::Service(node::Core& home, const Config& config, std::vector<Port> ports,
                 std::function<bool()> is_serving)
    : home_(home),
      ports_(std::move(ports)),
      is_serving_(std::move(is_serving)),
      store_(home),
      receiver_(home, store_, counts_, config),
      sampler_(home, store_, counts_, config.sampling),
      pushed_(home, store_, counts_, config) {
    home.part<kafka::ClientMetrics>().set_writer(
        std::bind_front(&PushedMetricsWriter::accept, &pushed_));
    const std::function<void()> look = [this] {
        if (is_serving_()) sampler_.look();
    };
    for (node::Core* const core : home.shared.cores) {
        core->parts.add<TopicWatch>(core == &home ? look : nullptr);
    }
}

port::Task<std::expected<void, std::string>> Service::listen() {
    for (auto& [flag, config] : ports_) {
        if (!config) continue;
        std::vector<web::Route> routes = receiver_.http_routes();
        std::ranges::move(receiver_.grpc_routes(), std::back_inserter(routes));
        gateways_.push_back(std::make_unique<web::Gateway>(home_, std::move(routes), is_serving_));
        config->speaks_http2 = true;
        const auto bound = co_await gateways_.back()->start(*config);
        if (!bound) {
            co_return unexpected("Cannot listen on " + config->listener.listen.text() +
                                 " for OTLP: " + std::string(port::net_error_name(bound.error())) +
                                 ". Choose another address with " + flag + '.');
        }
        config->listener.listen = *bound;
    }
    co_return {};
}

port::Task<void> Service::stop() {
    for (const auto& gateway : gateways_) co_await gateway->stop();
}

std::string Service::address(std::size_t index) const {
    const auto& config = ports_.at(index).config;
    return config ? config->listener.listen.text() : "off";
}

}  // namespace dlog::otlp
