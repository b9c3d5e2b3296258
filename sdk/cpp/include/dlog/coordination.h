/// The cluster's counters, ids, timestamps, leases and locks
/// (docs/guides/models/counters-ids-and-locks.md). Requires DLog brokers. Not included by
/// <dlog/client.h>.
///
///     auto lock = client.leases().lock("billing");
///     if (!lock) return fail(lock.error().text.c_str());
///     while (lock->is_held()) write_invoice(lock->token());
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "dlog/client.h"
#include "dlog/counter.h"
#include "dlog/result.h"
#include "dlog/time.h"

namespace dlog {

/// A counter on an SQL sequence. Its values never repeat, but have gaps, and increase only among
/// the clients of one node. Thread-safe. The client must outlive it.
class ClusterCounter {
  public:
    /// Fails with kOverflow at the sequence's MAXVALUE.
    [[nodiscard]] Result<std::int64_t> next();
    /// Returns `count` values in one request. Fails with kInvalidRange unless that is 1 to 65,536.
    [[nodiscard]] Result<std::vector<std::int64_t>> next(std::int64_t count);

  private:
    friend class Client;
    ClusterCounter(sdk::Core* core, std::string quoted_name)
        : core_(core), quoted_name_(std::move(quoted_name)) {}
    sdk::Core* core_;
    std::string quoted_name_;
};

/// Increasing Snowflake ids or timestamps from one generator.
class IdRange {
  public:
    [[nodiscard]] std::int64_t size() const { return size_; }
    /// `index` must be below `size()`.
    [[nodiscard]] std::int64_t operator[](std::int64_t index) const;
    [[nodiscard]] std::int64_t back() const { return (*this)[size_ - 1]; }

  private:
    friend class Client;
    IdRange(std::int64_t first, std::int64_t size, bool has_timestamps)
        : first_(first), size_(size), has_timestamps_(has_timestamps) {}
    std::int64_t first_;
    std::int64_t size_;
    bool has_timestamps_;
};

/// Options for acquiring a lease or a lock.
struct LeaseOptions {
    /// The lease ends if it is not renewed for this long. It must be 100 ms to 24 hours.
    TimeSpan ttl = TimeSpan::seconds(15);
    /// What other clients see, such as the address of an elected leader. At most 4,096 bytes.
    std::string value = {};
    /// By default a unique name. A client that uses the present holder's name takes over at once.
    /// A lock appends a unique suffix to prevent that.
    std::string holder = {};
    /// How long to wait for another holder. By default `acquire` does not wait, and `lock` waits
    /// without a limit.
    std::optional<TimeSpan> wait = {};
};

/// A lease as its partition's leader has reported it.
struct LeaseInfo {
    std::string name;
    std::string holder;
    std::string value;
    /// The fencing token, which is greater than that of every earlier holder.
    std::int64_t token = 0;
    TimeSpan ttl;
    TimeSpan remaining;
};

/// A lease that a thread renews until it is released. Thread-safe.
class LeaseLock {
  public:
    LeaseLock(LeaseLock&& other) noexcept;
    LeaseLock& operator=(LeaseLock&& other) noexcept;
    /// Calls `release` and ignores its error.
    ~LeaseLock();

    /// Pass the token to the protected resource, which must reject lower ones than it has seen.
    [[nodiscard]] std::int64_t token() const;
    /// True while no other holder can have the lease. It does not contact a broker.
    [[nodiscard]] bool is_held() const;
    /// Fails with kLeaseExpired if the lock was lost. Further calls do nothing.
    Result<void> release();

  private:
    friend class Leases;
    struct State;
    explicit LeaseLock(std::unique_ptr<State> state);
    std::unique_ptr<State> state_;
};

/// The leases of one table. Thread-safe. The client must outlive it.
class Leases {
  public:
    /// Creates the table if it is missing. Fails with kLeaseHeld, kLimitExceeded or kDiskFull.
    [[nodiscard]] Result<LeaseInfo> acquire(std::string_view name, LeaseOptions options = {});
    /// Starts the TTL again. Fails with kLeaseExpired unless the lease still has this token.
    [[nodiscard]] Result<LeaseInfo> renew(std::string_view name, std::int64_t token);
    /// Fails like `renew`.
    Result<void> release(std::string_view name, std::int64_t token);
    /// Returns the present holder of a lease or lock, or the leader of an election.
    [[nodiscard]] Result<std::optional<LeaseInfo>> describe(std::string_view name);

    /// Acquires a lease, and keeps renewing it. Fails like `acquire`.
    [[nodiscard]] Result<LeaseLock> lock(std::string_view name, LeaseOptions options = {});
    /// Blocks until this candidate is the election's leader, and publishes `value`.
    [[nodiscard]] Result<LeaseLock> campaign(std::string_view election, std::string_view value) {
        return lock(election, {.value = std::string(value)});
    }

  private:
    friend class Client;
    Leases(sdk::Core* core, std::string_view table) : core_(core), table_(table) {}
    sdk::Core* core_;
    std::string table_;
};

}  // namespace dlog
