/// Applies quotas to one connection: finds the applicable quotas, charges each request, and
/// computes how long the connection is muted (KIP-13, KIP-124, KIP-219, KIP-599).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "guard/quota_meters.h"
#include "metadata/client_quotas.h"
#include "port/task.h"
#include "port/time_slice.h"

namespace dlog::access {
struct Caller;
}
namespace dlog::autopilot {
struct ClientMeter;
}
namespace dlog::node {
struct Core;
}
namespace dlog::guard {
struct CoreGuard;
}

namespace dlog::kafka {

struct Request;
struct Response;

/// One quota as it applies to one client.
struct RateLimit {
    guard::MeterKey meter = 0;
    double rate = 0;  ///< Per second; 0 means no limit.

    [[nodiscard]] bool is_set() const { return rate > 0; }
    bool operator==(const RateLimit&) const = default;
};

/// The quotas that apply to one client.
struct ClientLimits {
    RateLimit produce;
    RateLimit fetch;
    RateLimit request_time;
    RateLimit mutations;  ///< Partitions created and deleted.
    RateLimit requests;   ///< Requests from the client's address.

    bool operator==(const ClientLimits&) const = default;
};

/// The quota accounting of one request. Lives until the response is ready.
struct RequestQuota {
    ClientLimits limits;
    /// The throttle time to report to the client, and the time until which the connection is muted.
    Duration throttle;
    Instant muted_until;
    /// Set if request time is metered: when the request began, and how long it ran until it first
    /// suspended.
    Instant begun;
    Duration busy;
    bool has_waited = false;
    /// When the handler last resumed from `share_loop`, where it yields to other tasks.
    Instant checkpoint;
    port::TimeSlice slice = {};
    /// The response counts against consumer_byte_rate.
    bool is_consuming = false;
    /// Disk space that the request takes beyond its own size. The handler sets it.
    std::size_t extra_written_bytes = 0;
    /// Whether the costs that are known only at the end of the request have been charged.
    bool is_settled = false;
    /// Set while the autopilot measures the clients of the connection's core.
    std::shared_ptr<autopilot::ClientMeter> meter = {};
    std::size_t request_bytes = 0;

    /// Whether `begun`, `busy` and `has_waited` are maintained.
    [[nodiscard]] bool is_timed() const { return limits.request_time.is_set() || meter != nullptr; }
};

/// Belongs to a connection. While no quota is set, a request costs one lookup in the metadata
/// snapshot.
class ClientThrottle {
  public:
    /// `address` is the client's address in the format of `address_of_peer`. It is empty for
    /// forwarded requests, which another node has already counted.
    ClientThrottle(guard::CoreGuard& guard, std::string address)
        : guard_(guard), address_(std::move(address)) {}

    /// Begins the next request and charges it to the request rate of the client's address.
    [[nodiscard]] RequestQuota begin(std::string_view user, std::string_view client_id);
    /// Begins a request of a connection, and charges its bytes if its API writes records.
    [[nodiscard]] RequestQuota begin(const Request& request);
    /// Charges the request's time and response, unless `throttle_ms` has done so.
    void end(RequestQuota& quota, const Response& response);
    /// Whether the client's quotas have changed since its last request. If so, usage under the old
    /// quotas no longer throttles it.
    [[nodiscard]] bool have_changed();

  private:
    /// Longer user names and client ids are not cached, so their quotas are looked up per request.
    static constexpr std::size_t kNameBytesMax = 256;

    guard::CoreGuard& guard_;
    std::string address_;
    /// The quotas from which `limits_` was computed, and the client that it applies to.
    metadata::ClientQuotasPtr quotas_;
    std::string user_;
    std::string client_id_;
    ClientLimits limits_;
};

/// Whether a quota limits the Produce requests of this client. Charges nothing.
[[nodiscard]] bool has_produce_quota(const node::Core& core, const access::Caller& caller,
                                     std::string_view client_id);

/// Charges the creation or deletion of `partitions` partitions. Returns false, and charges nothing,
/// if the client must wait first. If the request version does not support
/// THROTTLING_QUOTA_EXCEEDED, the client is throttled afterwards instead.
[[nodiscard]] bool admit_mutations(const Request& request, std::size_t partitions,
                                   bool knows_rejection);

/// Like `admit_mutations`, for a change that a node component makes on behalf of `caller`.
[[nodiscard]] bool admit_inner_mutations(node::Core& core, const access::Caller& caller,
                                         std::string_view client_id, std::size_t partitions);

/// Returns the maximum size of a Fetch response under the client's quota. It is half of the allowed
/// burst, so that the client is throttled often but briefly.
[[nodiscard]] std::size_t fetch_bytes_allowed(const Request& request, std::size_t bytes_max);
/// Ends the request's accounting early, for a response that reports throttle_time_ms, and returns
/// that time. `fetched_bytes` are the records in the response.
[[nodiscard]] std::int32_t throttle_ms(const Request& request, std::size_t fetched_bytes = 0);

/// Yields to other tasks if the handler has run too long (`port::yield_if_due`). Call it on the
/// connection's core. The time between two calls in one event loop iteration counts against
/// request_percentage.
[[nodiscard]] port::Task<void> share_loop(const Request* request);

}  // namespace dlog::kafka
