#include "kafka/client_metrics.h"

#include <algorithm>
#include <array>

#include "base/bytes.h"
#include "base/joined.h"
#include "codec/crc32c.h"
#include "crypto/digest/base64.h"
#include "kafka/capabilities.h"
#include "kafka/handlers/respond.h"
#include "node/broker_config.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/metric_sums.h"
#include "port/entropy.h"
#include "protocol/messages/get_telemetry_subscriptions.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;

/// A longer client id is truncated for matching and in labels.
constexpr std::size_t kTelemetryClientIdBytesMax = 256;

std::int32_t telemetry_bytes_max(const node::Core& core) {
    return static_cast<std::int32_t>(
        node::integer_setting(core.config.settings, "telemetry.max.bytes").value_or(1 << 20));
}

/// Formats the id as Kafka's clients log it.
std::string instance_id_text(TopicId id) {
    std::array<std::uint8_t, 16> bytes{};
    store_big_endian(bytes.data(), id.high);
    store_big_endian(bytes.data() + 8, id.low);
    return digest::to_base64url(bytes);
}

TelemetryClient telemetry_client_of(const Request& request, TopicId instance_id) {
    return {.instance_id = instance_id,
            .principal = request.caller->principal.text(),
            .attributes = {instance_id_text(instance_id),
                           std::string(request.client_id.substr(0, kTelemetryClientIdBytesMax)),
                           request.software->name, request.software->version, request.caller->host,
                           std::string(request.peer.substr(request.peer.rfind(':') + 1))}};
}

/// All nodes derive the same id, so a client may push to any of them.
std::int32_t subscription_id_of(const metadata::RequestedMetrics& requested, TopicId instance_id) {
    const std::string text = joined(requested.prefixes, ",") + ' ' +
                             std::to_string(requested.interval_ms) + instance_id_text(instance_id);
    return static_cast<std::int32_t>(codec::crc32c(as_bytes(text)));
}

/// A capability does not grant its holder to write series in the name of its issuer.
bool may_be_subscribed(const Request& request) {
    return !request.core->view->state().client_metrics().empty() &&
           capability_of(request) == nullptr;
}

}  // namespace

void ClientMetrics::measure(node::MetricSums& sums) const {
    sums.counter("dlog_client_metrics_pushes_total", "Accepted pushes of client metrics.",
                 accepted_);
    sums.counter("dlog_client_metrics_rejected_pushes_total",
                 "Pushes of client metrics that were outdated, throttled, too large or invalid.",
                 rejected_);
}

metadata::RequestedMetrics ClientMetrics::requested_from(const TelemetryClient& client) {
    if (!writer_) return {};
    const auto& present = core_.view->state().client_metrics();
    const auto is_same = [](const auto& entry, const auto& known) { return entry.second == known; };
    if (!std::ranges::equal(present, settings_, is_same)) {
        settings_.clear();
        subscriptions_.clear();
        for (const auto& [name, settings] : present) {
            settings_.push_back(settings);
            // The controller has validated the settings, but it may run a newer version.
            if (auto parsed = metadata::parse_subscription(settings)) {
                subscriptions_.push_back(*std::move(parsed));
            }
        }
    }
    return metadata::match_subscriptions(subscriptions_, client.attributes);
}

ErrorCode ClientMetrics::admit(const TelemetryClient& client,
                               const protocol::PushTelemetryRequest& body,
                               const metadata::RequestedMetrics& requested) {
    if (requested.prefixes.empty() ||
        body.subscription_id != subscription_id_of(requested, client.instance_id)) {
        return ErrorCode::kUnknownSubscriptionId;
    }
    if (body.compression_type < 0 || body.compression_type >= codec::kCompressionCount) {
        return ErrorCode::kUnsupportedCompressionType;
    }
    if (std::cmp_greater(body.metrics.size(), telemetry_bytes_max(core_))) {
        return ErrorCode::kTelemetryTooLarge;
    }
    const Instant now = core_.ports.clock.now();
    std::string key = instance_id_text(client.instance_id) + client.principal;
    if (const Instance* const known = instances_.find(key)) {
        if (known->has_terminated) return ErrorCode::kInvalidRequest;
        if (now < known->next_push && !body.terminating) return ErrorCode::kThrottlingQuotaExceeded;
    }
    // After a new subscription, KIP-714's jitter lets a client push after half an interval.
    instances_.put(std::move(key), {.next_push = now + milliseconds(requested.interval_ms / 2),
                                    .has_terminated = body.terminating});
    return ErrorCode::kNone;
}

port::Task<ErrorCode> ClientMetrics::push(const TelemetryClient* client,
                                          const protocol::PushTelemetryRequest* body) {
    const metadata::RequestedMetrics requested = requested_from(*client);
    ErrorCode error = admit(*client, *body, requested);
    if (error == ErrorCode::kNone && !body->metrics.empty()) {
        const PushedMetrics pushed{*client, requested,
                                   static_cast<codec::Compression>(body->compression_type),
                                   as_text(body->metrics)};
        error = co_await writer_(&pushed);
    }
    ++(error == ErrorCode::kNone ? accepted_ : rejected_);
    co_return error;
}

port::Task<Response> handle_get_telemetry_subscriptions(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::GetTelemetrySubscriptionsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    TopicId id = body->client_instance_id;
    // As in Kafka, a new id is not reserved, and its text does not begin with a dash.
    if (id.is_zero()) id = {core.ports.entropy.next() >> 1 | 1, core.ports.entropy.next()};
    metadata::RequestedMetrics requested;
    if (may_be_subscribed(request)) {
        const TelemetryClient client = telemetry_client_of(request, id);
        requested = co_await node::on(&core, &core.other(CoreId(0)), [&client](node::Core& home) {
            return home.part<ClientMetrics>().requested_from(client);
        });
    }
    protocol::GetTelemetrySubscriptionsResponse response;
    response.client_instance_id = id;
    response.subscription_id = subscription_id_of(requested, id);
    using enum codec::Compression;
    for (const codec::Compression compression : {kZstd, kLz4, kGzip, kSnappy}) {
        response.accepted_compression_types.push_back(static_cast<std::int8_t>(compression));
    }
    response.push_interval_ms = requested.interval_ms;
    response.telemetry_max_bytes = telemetry_bytes_max(core);
    // Cumulative counters stay correct if a push is lost.
    response.delta_temporality = false;
    response.requested_metrics = std::move(requested.prefixes);
    // franz-go takes "*" for a prefix, and expects an empty string for all metrics.
    if (request.software->name == "kgo") {
        std::ranges::replace(response.requested_metrics, metadata::kAllMetrics, "");
    }
    co_return respond(request, response);
}

port::Task<Response> handle_push_telemetry(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::PushTelemetryRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::PushTelemetryResponse response;
    if (body->client_instance_id.is_zero()) {
        response.error_code = ErrorCode::kInvalidRequest;
    } else if (!may_be_subscribed(request)) {
        response.error_code = ErrorCode::kUnknownSubscriptionId;
    } else {
        const TelemetryClient client = telemetry_client_of(request, body->client_instance_id);
        response.error_code = co_await node::on(
            &core, &core.other(CoreId(0)),
            [&](node::Core& home) { return home.part<ClientMetrics>().push(&client, &*body); });
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
