/// Applies quotas to one connection: finds those that hold, charges each request,
/// and says for how long the connection then rests (KIP-13, KIP-124, KIP-219,
/// KIP-599).
#pragma once

#include <cstddef>
#include <cstdint>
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
namespace dlog::node {
struct Core;
}
namespace dlog::guard {
struct CoreGuard;
}

namespace dlog::kafka {

struct Request;
struct Response;

/// One quota as it holds for one client.
struct RateLimit {
    guard::MeterKey meter = 0;
    double rate = 0;  ///< A second; 0: no limit.

    [[nodiscard]] bool is_set() const { return rate > 0; }
    bool operator==(const RateLimit&) const = default;
};

/// The quotas that hold for one client.
struct ClientLimits {
    RateLimit produce;
    RateLimit fetch;
    RateLimit request_time;
    RateLimit mutations;  ///< Partitions made and deleted.
    RateLimit requests;   ///< of the client's address

    bool operator==(const ClientLimits&) const = default;
};

/// The quotas' verdict on one request. Lives until the request is answered.
struct RequestQuota {
    ClientLimits limits;
    /// The throttle time for the client, and when it is listened to again.
    Duration throttle;
    Instant muted_until;
    /// Set if the request's time is metered: when it began, and how long it held the core until it
    /// first waited.
    Instant begun;
    Duration busy;
    bool has_waited = false;
    /// When `share_loop` last returned.
    Instant checkpoint;
    port::TimeSlice slice = {};
    /// The response counts against consumer_byte_rate.
    bool is_consuming = false;
    /// Disk space that the request takes beyond its own size. The handler sets it.
    std::size_t extra_written_bytes = 0;
    /// The costs that are known only at the end have been charged.
    bool is_settled = false;
};

/// Belongs to a connection. As long as no quota is set, a request costs a look at the view.
class ClientThrottle {
  public:
    /// `address`: where the connection comes from, as `address_of_peer` writes it. Empty: requests
    /// that another node has counted already.
    ClientThrottle(guard::CoreGuard& guard, std::string address)
        : guard_(guard), address_(std::move(address)) {}

    /// Begins the next request, which counts for its address.
    [[nodiscard]] RequestQuota begin(std::string_view user, std::string_view client_id);
    /// Begins a request of a connection, and charges its bytes if its API writes records.
    [[nodiscard]] RequestQuota begin(const Request& request);
    /// Charges the request's time and response, unless `throttle_ms` has done so.
    void end(RequestQuota& quota, const Response& response);
    /// Whether the client of the last request has other quotas now than it had then. Its use under
    /// the earlier quotas delays no request.
    [[nodiscard]] bool have_changed();

  private:
    /// Names that are longer are looked up with each request rather than kept.
    static constexpr std::size_t kNameBytesMax = 256;

    guard::CoreGuard& guard_;
    std::string address_;
    /// The quotas that `limits_` were taken from, and the client that they hold for.
    metadata::ClientQuotasPtr quotas_;
    std::string user_;
    std::string client_id_;
    ClientLimits limits_;
};

/// Whether a quota limits the Produce requests of this client. Books nothing.
[[nodiscard]] bool has_produce_quota(const node::Core& core, const access::Caller& caller,
                                     std::string_view client_id);

/// Books the making or deleting of so many partitions. False, and nothing is booked, when the
/// client has to wait first; one whose version of the request does not know
/// THROTTLING_QUOTA_EXCEEDED has to wait afterwards instead.
[[nodiscard]] bool admit_mutations(const Request& request, std::size_t partitions,
                                   bool knows_refusal);

/// The most bytes that a Fetch is answered with under its client's quota: those of half a
/// burst, so that it is throttled for a short time, often.
[[nodiscard]] std::size_t fetch_bytes_allowed(const Request& request, std::size_t bytes_max);
/// Ends the request's accounting early, for a response that reports throttle_time_ms, and returns
/// that time. `fetched_bytes` are the records in the response.
[[nodiscard]] std::int32_t throttle_ms(const Request& request, std::size_t fetched_bytes = 0);

/// `port::yield_if_due` for a handler on its connection's core. The time between two calls in one
/// turn of the loop counts against request_percentage.
[[nodiscard]] port::Task<void> share_loop(const Request* request);

}  // namespace dlog::kafka
