/// Counts the traffic of partitions and the time of clients on one core, and throttles the clients
/// that the autopilot has limited.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "access/principal.h"
#include "base/ids.h"
#include "base/time.h"
#include "node/metrics.h"
#include "node/part.h"

namespace dlog::autopilot {

/// One client's use of one core.
struct ClientMeter {
    /// Adds a request whose handler ran for `busy`, and which moved `bytes` over its connection.
    /// Returns the time for which the client must wait.
    [[nodiscard]] Duration charge(Duration busy, std::size_t bytes, Instant now);

    Duration time;
    std::int64_t requests = 0;
    /// The fraction of the core that it may use until `limited_until`.
    double share = 1;
    Instant limited_until;
    /// The time at which its requests so far would have ended at that share (GCRA, ITU-T I.371).
    Instant paid_at;
};
using ClientMeterPtr = std::shared_ptr<ClientMeter>;

/// Belongs to its core.
class Meters final : public node::Part {
  public:
    struct Traffic {
        std::uint64_t produced_bytes = 0;
        std::uint64_t fetched_bytes = 0;
    };
    struct Client {
        std::string name;  ///< As in `planner::ClientLoad`.
        Duration time;
        std::int64_t requests = 0;
    };
    /// The counters since the previous `take`.
    struct Reading {
        Duration elapsed;
        Duration busy;
        /// The clients that took the most time, and the sum of the others without a name.
        std::vector<Client> clients = {};
        /// Each vector is indexed by partition, and may be shorter than the topic.
        std::unordered_map<TopicId, std::vector<Traffic>, IdHash> partitions = {};
    };

    explicit Meters(node::Core& core);

    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void measure(node::MetricSums& sums) const override;

    /// The partition must have existed.
    void count(TopicId topic, std::int32_t partition, Traffic more);
    /// Returns null unless clients are measured now, which is only while the core is busy. An
    /// anonymous client is identified by its client id. The owner of the node is never limited.
    [[nodiscard]] ClientMeterPtr meter_of(const access::Caller& caller, std::string_view client_id);
    [[nodiscard]] node::ThrottleMetrics& throttles() { return throttles_; }

    /// Resets the counters. If the core has been busy, it measures clients for `lease`.
    [[nodiscard]] Reading take(Duration lease);
    /// Replaces the limits, which are fractions of the core by client name.
    void set_limits(const std::map<std::string, double>& limits, Duration lease);

  private:
    node::Core& core_;
    Instant taken_at_;
    Duration busy_when_taken_;
    Instant measures_until_;
    std::unordered_map<TopicId, std::vector<Traffic>, IdHash> partitions_;
    std::map<std::string, ClientMeterPtr, std::less<>> clients_;
    std::string name_;  ///< Reused, so that a lookup does not allocate.
    node::ThrottleMetrics throttles_;
};

}  // namespace dlog::autopilot
