/// GetTelemetrySubscriptions and PushTelemetry: clients push their own metrics (KIP-714).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/lru.h"
#include "base/time.h"
#include "codec/compression.h"
#include "kafka/request.h"
#include "metadata/settings/client_metrics.h"
#include "node/part.h"
#include "port/task.h"
#include "protocol/error_code.h"
#include "protocol/messages/push_telemetry.h"

namespace dlog::kafka {

struct TelemetryClient {
    TopicId instance_id;
    std::string principal;
    metadata::ClientAttributes attributes;
};

/// An admitted push.
struct PushedMetrics {
    const TelemetryClient& client;
    const metadata::RequestedMetrics& requested;
    codec::Compression compression;
    /// An OTLP MetricsData message.
    std::string_view body;
};

/// Only the part of core 0 is used, so a client's limits do not depend on its connection.
class ClientMetrics final : public node::Part {
  public:
    using Writer = std::function<port::Task<protocol::ErrorCode>(const PushedMetrics* push)>;

    explicit ClientMetrics(node::Core& core) : core_(core) {}

    void measure(node::MetricSums& sums) const override;
    /// Call before the node starts. Without a writer, no client is subscribed.
    void set_writer(Writer writer) { writer_ = std::move(writer); }

    [[nodiscard]] metadata::RequestedMetrics requested_from(const TelemetryClient& client);
    /// Returns the error code for the client. The arguments must stay valid until then.
    [[nodiscard]] port::Task<protocol::ErrorCode> push(const TelemetryClient* client,
                                                       const protocol::PushTelemetryRequest* body);

  private:
    struct Instance {
        Instant next_push;
        bool has_terminated = false;
    };
    /// The size of Kafka's cache. An evicted instance may push early once.
    static constexpr std::size_t kInstancesMax = 16'384;

    [[nodiscard]] protocol::ErrorCode admit(const TelemetryClient& client,
                                            const protocol::PushTelemetryRequest& body,
                                            const metadata::RequestedMetrics& requested);

    node::Core& core_;
    Writer writer_;
    /// The settings from which `subscriptions_` were compiled.
    std::vector<metadata::ConfigMap> settings_;
    std::vector<metadata::Subscription> subscriptions_;
    /// The key includes the principal, so that no user can throttle or terminate another's client.
    Lru<Instance> instances_{kInstancesMax};
    std::uint64_t accepted_ = 0;
    std::uint64_t rejected_ = 0;
};

port::Task<Response> handle_get_telemetry_subscriptions(Request request);
port::Task<Response> handle_push_telemetry(Request request);

}  // namespace dlog::kafka
