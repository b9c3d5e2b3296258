/// Connection limits: in total, per IP address, and on the creation rate (KIP-402, KIP-612).
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "access/principal.h"

namespace dlog::node {
struct Core;
}

namespace dlog::guard {

class ConnectionCounts;

/// A connection's slot in the connection counts. The destructor releases it, on any core.
class Admission {
  public:
    Admission() = default;
    Admission(Admission&& other) noexcept
        : counts_(std::exchange(other.counts_, nullptr)),
          address_(std::move(other.address_)),
          tenant_(std::move(other.tenant_)) {}
    Admission& operator=(Admission&& other) noexcept {
        std::swap(counts_, other.counts_);
        std::swap(address_, other.address_);
        std::swap(tenant_, other.tenant_);
        return *this;
    }
    ~Admission();

    /// Counts the connection for the authenticated caller's tenant, if any, and for no other.
    /// Returns an error message if the tenant has too many.
    [[nodiscard]] std::expected<void, std::string> count_tenant(const node::Core& core,
                                                                const access::Caller& caller);

  private:
    friend class ConnectionCounts;
    ConnectionCounts* counts_ = nullptr;
    std::string address_;                        // empty when its address is not counted
    std::shared_ptr<const std::string> tenant_;  // a `tenants::ConnectionSlot`
};

/// The connections that are open, node-wide; used by all cores.
class ConnectionCounts {
  public:
    /// Returns nothing if `connections_max` connections are already open.
    [[nodiscard]] std::optional<Admission> enter(std::uint32_t connections_max);
    /// Counts the connection for its address. Returns false if the address already has `most` open.
    [[nodiscard]] bool count_address(Admission& admission, std::string_view address,
                                     std::uint32_t most);
    /// The number of addresses that are currently tracked.
    [[nodiscard]] std::size_t addresses() const;

  private:
    friend class Admission;
    void leave(const std::string& address);

    mutable std::mutex mutex_;
    std::uint32_t open_ = 0;
    std::map<std::string, std::uint32_t, std::less<>> by_address_;
};

}  // namespace dlog::guard
