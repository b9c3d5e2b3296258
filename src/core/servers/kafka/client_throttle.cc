#include "kafka/client_throttle.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "access/tenant.h"
#include "autopilot/meters.h"
#include "kafka/api_table.h"
#include "kafka/gateway.h"
#include "kafka/internal_fetch.h"
#include "kafka/request.h"
#include "node/core.h"
#include "node/peer_address.h"

namespace dlog::kafka {

namespace {

/// Kafka caps request-time throttling at the quota window, so that heartbeats are not delayed for
/// long.
constexpr Duration kRequestThrottleMax = seconds(1);

/// The burst for partition mutations: Kafka's controller.quota.window.num windows of one second.
constexpr Duration kMutationBurst = seconds(11);

enum Kind : std::uint64_t { kProduce = 1, kFetch, kRequestTime, kMutations, kRequests };

void throttle(RequestQuota& quota, Duration wait, Instant now, node::ThrottleMetrics& metrics) {
    if (wait.ns <= 0) return;
    ++metrics.requests;
    metrics.milliseconds += static_cast<std::uint64_t>(wait.ms());
    quota.throttle = std::max(quota.throttle, wait);
    quota.muted_until = std::max(quota.muted_until, now + wait);
}

void charge(guard::CoreGuard& guard, const RateLimit& limit, double amount, RequestQuota& quota,
            node::ThrottleMetrics& metrics) {
    const Instant now = guard.core.ports.clock.now();
    const Duration wait =
        guard.node.meters->charge(limit.meter, guard::cost_of(amount, limit.rate), now);
    throttle(quota, wait, now, metrics);
}

RateLimit limit_of(const guard::QuotaMeters& meters, const metadata::ClientQuotas& quotas,
                   std::string_view key, Kind kind, const std::string& user,
                   const std::string& client_id) {
    const auto match = quotas.find(key, user, client_id);
    if (!match) return {};
    // Clients that share a quota share its rate limiter. A changed rate gets a new limiter, so
    // usage at the old rate delays no request.
    const std::uint64_t shared_by =
        (kind << 2) | (match->is_per_user ? 2U : 0U) | (match->is_per_client ? 1U : 0U);
    const std::uint64_t rate = std::bit_cast<std::uint64_t>(match->value);
    const std::string charged = match->is_per_tenant ? access::charged_user(user) : user;
    return {.meter = meters.key_of(
                mix_bits(rate) ^ shared_by,
                match->is_per_user ? std::string_view(charged) : std::string_view{},
                match->is_per_client ? std::string_view(client_id) : std::string_view{}),
            .rate = match->value};
}

RateLimit request_limit_of(const guard::QuotaMeters& meters, const metadata::ClientQuotas& quotas,
                           const std::string& address) {
    if (address.empty()) return {};
    const auto rate = quotas.find_of_address(metadata::kRequestRate, address);
    if (!rate) return {};
    const std::uint64_t kind = mix_bits(std::bit_cast<std::uint64_t>(*rate)) ^ (kRequests << 2);
    return {.meter = meters.key_of(kind, address, {}), .rate = *rate};
}

ClientLimits limits_of(const guard::QuotaMeters& meters, const metadata::ClientQuotas& quotas,
                       const std::string& user, const std::string& client_id,
                       const std::string& address) {
    const auto limit = [&](std::string_view key, Kind kind) {
        return limit_of(meters, quotas, key, kind, user, client_id);
    };
    return {.produce = limit(metadata::kProducerByteRate, kProduce),
            .fetch = limit(metadata::kConsumerByteRate, kFetch),
            .request_time = limit(metadata::kRequestPercentage, kRequestTime),
            .mutations = limit(metadata::kControllerMutationRate, kMutations),
            .requests = request_limit_of(meters, quotas, address)};
}

/// Charges the costs that are known only at the end of a request, once.
void settle_quota(guard::CoreGuard& guard, RequestQuota& quota, std::size_t fetched_bytes) {
    if (std::exchange(quota.is_settled, true)) return;
    node::Core& core = guard.core;
    const ClientLimits& limits = quota.limits;
    if (limits.produce.is_set() && quota.extra_written_bytes > 0) {
        charge(guard, limits.produce, static_cast<double>(quota.extra_written_bytes), quota,
               core.metrics.produce_throttles);
    }
    if (limits.fetch.is_set() && quota.is_consuming) {
        charge(guard, limits.fetch, static_cast<double>(fetched_bytes), quota,
               core.metrics.fetch_throttles);
    }
    if (!quota.is_timed()) return;
    const Instant now = core.ports.clock.now();
    const Duration busy =
        quota.has_waited ? quota.busy : core.ports.clock.exact_now() - quota.begun;
    if (quota.meter != nullptr) {
        const Duration wait = quota.meter->charge(busy, quota.request_bytes + fetched_bytes, now);
        throttle(quota, wait, now, core.part<autopilot::Meters>().throttles());
    }
    if (!limits.request_time.is_set()) return;
    // The rate is in hundredths of one core.
    const Duration cost = guard::cost_of(busy.seconds() * 100, limits.request_time.rate);
    const Duration wait = guard.node.meters->charge(limits.request_time.meter, cost, now);
    throttle(quota, std::min(wait, kRequestThrottleMax), now, core.metrics.request_time_throttles);
}

}  // namespace

RequestQuota ClientThrottle::begin(std::string_view user, std::string_view client_id) {
    const metadata::ClientQuotasPtr& quotas = guard_.core.view->state().client_quotas();
    if (quotas == nullptr) {
        quotas_.reset();
        return {};
    }
    if (quotas != quotas_ || client_id != client_id_ || user != user_) {
        const bool is_kept = std::max(client_id.size(), user.size()) <= kNameBytesMax;
        quotas_ = is_kept ? quotas : nullptr;
        client_id_ = is_kept ? client_id : std::string_view{};
        user_ = is_kept ? user : std::string_view{};
        limits_ = limits_of(*guard_.node.meters, *quotas, std::string(user), std::string(client_id),
                            address_);
    }
    RequestQuota quota{.limits = limits_};
    if (limits_.requests.is_set()) {
        charge(guard_, limits_.requests, 1, quota, guard_.core.metrics.request_rate_throttles);
    }
    if (limits_.request_time.is_set()) quota.begun = guard_.core.ports.clock.exact_now();
    return quota;
}

RequestQuota ClientThrottle::begin(const Request& request) {
    RequestQuota quota = begin(request.caller->principal.name, request.client_id);
    quota.meter =
        guard_.core.part<autopilot::Meters>().meter_of(*request.caller, request.client_id);
    if (quota.meter != nullptr) {
        quota.begun = guard_.core.ports.clock.exact_now();
        quota.request_bytes = request.frame.bytes.size();
    }
    quota.is_consuming = request.api->byte_quota == ByteQuota::kConsumer;
    if (quota.limits.produce.is_set() && request.api->byte_quota == ByteQuota::kProducer) {
        charge(guard_, quota.limits.produce, static_cast<double>(request.frame.bytes.size()), quota,
               guard_.core.metrics.produce_throttles);
    }
    return quota;
}

void ClientThrottle::end(RequestQuota& quota, const Response& response) {
    if (!quota.is_settled) settle_quota(guard_, quota, response.size_bytes());
}

bool ClientThrottle::have_changed() {
    const metadata::ClientQuotasPtr& quotas = guard_.core.view->state().client_quotas();
    if (quotas == quotas_ || (quotas != nullptr && quotas_ == nullptr)) return false;
    ClientLimits limits;
    if (quotas != nullptr) {
        limits = limits_of(*guard_.node.meters, *quotas, user_, client_id_, address_);
    }
    quotas_ = quotas;
    return std::exchange(limits_, limits) != limits;
}

bool has_produce_quota(const node::Core& core, const access::Caller& caller,
                       std::string_view client_id) {
    const metadata::ClientQuotasPtr& quotas = core.view->state().client_quotas();
    if (quotas == nullptr) return false;
    const std::string client(client_id);
    const std::string peer = caller.host.empty() ? "inner" : caller.host;
    return quotas->find(metadata::kProducerByteRate, caller.principal.name, client) ||
           quotas->find(metadata::kRequestPercentage, caller.principal.name, client) ||
           quotas->find_of_address(metadata::kRequestRate, node::address_of_peer(peer));
}

bool admit_mutations(const Request& request, std::size_t partitions, bool knows_rejection) {
    RequestQuota& quota = *request.quota;
    const RateLimit& limit = quota.limits.mutations;
    if (!limit.is_set()) return true;
    node::Core& core = *request.core;
    const Instant now = core.ports.clock.now();
    const Duration cost = guard::cost_of(static_cast<double>(partitions), limit.rate);
    guard::QuotaMeters& meters = *request.gateway->guard().node.meters;
    const Duration wait = knows_rejection ? meters.admit(limit.meter, cost, now, kMutationBurst)
                                          : meters.charge(limit.meter, cost, now, kMutationBurst);
    throttle(quota, wait, now, core.metrics.mutation_throttles);
    return !knows_rejection || wait.ns <= 0;
}

bool admit_inner_mutations(node::Core& core, const access::Caller& caller,
                           std::string_view client_id, std::size_t partitions) {
    const metadata::ClientQuotasPtr& quotas = core.view->state().client_quotas();
    if (quotas == nullptr) return true;
    guard::QuotaMeters& meters = *core.part<guard::CoreGuard>().node.meters;
    const RateLimit limit = limit_of(meters, *quotas, metadata::kControllerMutationRate, kMutations,
                                     caller.principal.name, std::string(client_id));
    if (!limit.is_set()) return true;
    const Duration cost = guard::cost_of(static_cast<double>(partitions), limit.rate);
    return meters.admit(limit.meter, cost, core.ports.clock.now(), kMutationBurst).ns <= 0;
}

std::size_t fetch_bytes_allowed(const Request& request, std::size_t bytes_max) {
    const RateLimit& limit = request.quota->limits.fetch;
    if (!limit.is_set()) return bytes_max;
    // At least one byte, so that a Fetch still waits for records.
    const double allowed = std::max(limit.rate * guard::QuotaMeters::kBurst.seconds() / 2, 1.0);
    return static_cast<std::size_t>(std::min(allowed, static_cast<double>(bytes_max)));
}

Duration charge_inner_fetch(node::Core& core, const access::Caller& caller,
                            std::string_view client_id, std::size_t bytes) {
    if (core.view == nullptr || core.view->state().client_quotas() == nullptr) return {};
    guard::CoreGuard& guard = core.part<guard::CoreGuard>();
    const RateLimit limit = limit_of(*guard.node.meters, *core.view->state().client_quotas(),
                                     metadata::kConsumerByteRate, kFetch, caller.principal.name,
                                     std::string(client_id));
    if (!limit.is_set()) return {};
    RequestQuota quota;
    node::ThrottleMetrics uncounted;
    charge(guard, limit, static_cast<double>(bytes), quota,
           bytes > 0 ? core.metrics.fetch_throttles : uncounted);
    return quota.throttle;
}

port::Task<void> share_loop(const Request* request) {
    const port::Ports& ports = request->core->ports;
    RequestQuota& quota = *request->quota;
    if (quota.has_waited && quota.checkpoint >= ports.clock.now()) {
        quota.busy = quota.busy + (ports.clock.exact_now() - quota.checkpoint);
    }
    co_await quota.slice.yield_if_due(ports);
    if (quota.has_waited) quota.checkpoint = ports.clock.exact_now();
}

std::int32_t throttle_ms(const Request& request, std::size_t fetched_bytes) {
    RequestQuota& quota = *request.quota;
    settle_quota(request.gateway->guard(), quota, fetched_bytes);
    // Rounded up, so that a client that waits this long finds the connection unmuted.
    const std::int64_t ms = (quota.throttle + nanoseconds(999'999)).ms();
    return static_cast<std::int32_t>(std::min<std::int64_t>(ms, INT32_MAX));
}

}  // namespace dlog::kafka
