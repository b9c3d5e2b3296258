#include "autopilot/meters.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/clock.h"

namespace dlog::autopilot {

namespace {

/// Estimates of the work outside a request's handler, which is mostly system calls.
constexpr Duration kRequestOverhead = microseconds(5);
constexpr std::size_t kBytesPerNanosecond = 4;
/// A limited client may run this far ahead of its share. A longer burst would stall the others.
constexpr Duration kLimitBurst = milliseconds(10);
/// Longer waits could end group sessions. Debt beyond `kLimitDebtMax` is forgiven.
constexpr Duration kLimitWaitMax = seconds(1);
constexpr Duration kLimitDebtMax = seconds(5);
constexpr std::size_t kMeteredClientsMax = 4096;
constexpr std::size_t kReportedClientsMax = 8;
constexpr std::size_t kClientNameBytesMax = 256;

}  // namespace

Duration ClientMeter::charge(Duration busy, std::size_t bytes, Instant now) {
    const Duration cost = busy + kRequestOverhead +
                          nanoseconds(static_cast<std::int64_t>(bytes / kBytesPerNanosecond));
    time = time + cost;
    ++requests;
    if (now >= limited_until) return {};
    const Duration stretched{static_cast<std::int64_t>(static_cast<double>(cost.ns) / share)};
    paid_at = std::min(std::max(paid_at, now) + stretched, now + kLimitDebtMax);
    return std::clamp(paid_at - now - kLimitBurst, Duration{}, kLimitWaitMax);
}

Meters::Meters(node::Core& core) : core_(core), taken_at_(core.ports.clock.now()) {}

void Meters::view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) {
    for (const coordination::DeletedTopic& topic : deleted_topics) {
        if (!topic.is_renamed) partitions_.erase(topic.id);
    }
}

void Meters::measure(node::MetricSums& sums) const {
    sums.counter("dlog_autopilot_throttled_requests_total",
                 "Requests of clients that the autopilot has limited, which were throttled.",
                 throttles_.requests);
}

void Meters::count(TopicId topic, std::int32_t partition, Traffic more) {
    DLOG_ASSERT(partition >= 0, partition);
    auto found = partitions_.find(topic);
    if (found == partitions_.end()) [[unlikely]] {
        // A request may end after its topic was deleted.
        if (core_.view == nullptr || core_.view->find(topic) == nullptr) return;
        found = partitions_.try_emplace(topic).first;
    }
    const auto index = static_cast<std::size_t>(partition);
    if (index >= found->second.size()) found->second.resize(index + 1);
    found->second[index].produced_bytes += more.produced_bytes;
    found->second[index].fetched_bytes += more.fetched_bytes;
}

ClientMeterPtr Meters::meter_of(const access::Caller& caller, std::string_view client_id) {
    if (core_.ports.clock.now() >= measures_until_) return nullptr;
    const bool is_anonymous = caller.principal.is_anonymous();
    const std::string_view name = is_anonymous ? client_id : caller.principal.name;
    name_.assign(is_anonymous ? "client-id " : "user ").append(name.substr(0, kClientNameBytesMax));
    if (caller.is_owner || (clients_.size() >= kMeteredClientsMax && !clients_.contains(name_)))
        name_.clear();
    ClientMeterPtr& meter = clients_[name_];
    if (meter == nullptr) meter = std::make_shared<ClientMeter>();
    return meter;
}

Meters::Reading Meters::take(Duration lease) {
    const Instant now = core_.ports.clock.now();
    const Duration busy = core_.ports.clock.busy_time();
    Reading reading{.elapsed = now - std::exchange(taken_at_, now),
                    .busy = busy - std::exchange(busy_when_taken_, busy),
                    .partitions = std::exchange(partitions_, {})};
    for (const auto& [name, meter] : clients_) {
        reading.clients.push_back(
            {name, std::exchange(meter->time, {}), std::exchange(meter->requests, 0)});
    }
    std::ranges::sort(reading.clients, std::greater(), &Client::time);
    while (reading.clients.size() > kReportedClientsMax) {
        const Client last = std::move(reading.clients.back());
        reading.clients.pop_back();
        Client& rest = reading.clients.back();
        rest = {"", rest.time + last.time, rest.requests + last.requests};
    }
    std::erase_if(clients_, [&](const auto& entry) { return entry.second->limited_until <= now; });
    const bool is_busy = reading.busy * 2 > reading.elapsed;
    measures_until_ = is_busy || !clients_.empty() ? now + lease : Instant{};
    return reading;
}

void Meters::set_limits(const std::map<std::string, double>& limits, Duration lease) {
    const Instant until = core_.ports.clock.now() + lease;
    for (const auto& [name, meter] : clients_) meter->limited_until = {};
    for (const auto& [name, share] : limits) {
        DLOG_ASSERT(share > 0 && !name.empty(), share);
        ClientMeterPtr& meter = clients_[name];
        if (meter == nullptr) meter = std::make_shared<ClientMeter>();
        meter->share = share;
        meter->limited_until = measures_until_ = until;
    }
}

}  // namespace dlog::autopilot
