/// Lease requests and their results, as clients and nodes see them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/time.h"
#include "primitives/error.h"

namespace dlog::primitives {

/// These numbers are sent on the wire.
enum class Operation : std::int8_t {
    /// Grants a free lease. Its present holder gets a new token, which fences the earlier one.
    kAcquire = 0,
    kRenew = 1,
    kRelease = 2,
    kDescribe = 3,
};

inline constexpr std::size_t kNameBytesMax = 512;
inline constexpr std::size_t kValueBytesMax = 4096;
inline constexpr Duration kTtlMin = milliseconds(100);
inline constexpr Duration kTtlMax = seconds(86'400);

/// Addresses a node's site lease (docs/formats/failover-record.md). No topic can have this name.
inline constexpr const char* kSiteLeaseTable = "@site";

struct LeaseRequest {
    Operation operation = Operation::kDescribe;
    std::string name;
    /// `holder`, `value` and `ttl` are for kAcquire, and `token` is for kRenew and kRelease.
    std::string holder = {};
    std::string value = {};
    Duration ttl = {};
    std::int64_t token = 0;
};

struct Lease {
    std::string holder = {};
    std::string value = {};
    /// The fencing token. 0 if kDescribe has found no lease.
    std::int64_t token = 0;
    Duration ttl = {};
    Duration remaining = {};
};

/// Fails with kInvalid, and names the field.
[[nodiscard]] Result<void> check_request(const LeaseRequest& request);

/// Returns until when a holder may rely on a grant or renewal whose request it sent at `sent`. The
/// margin covers a leader whose monotonic clock runs up to 6% faster than the holder's.
[[nodiscard]] constexpr Instant valid_until(Instant sent, Duration ttl) {
    return sent + Duration{ttl.ns - ttl.ns / 16};
}

}  // namespace dlog::primitives
