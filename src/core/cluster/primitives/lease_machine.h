/// The state machine of one partition of a lease table.
///
/// 1. A grant writes the lease's row, and a release or an expiry writes its tombstone. The driver
///    sends a reply only after all earlier records are committed.
/// 2. A renewal writes nothing. It only moves a deadline on the leader's monotonic clock, so steps
///    of the wall clock have no effect.
/// 3. A new leader does not know the deadlines, and gives each row its whole TTL again. The driver
///    serves requests only under Raft's read lease, so every earlier renewal precedes that moment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "coordination/decision.h"
#include "primitives/lease.h"

namespace dlog::primitives {

/// The memory of the leases on one core. It must outlive the machines that share it.
struct LeaseBudget {
    /// Each partition may use this much even if other tables have exhausted the core's budget.
    std::size_t guaranteed_bytes = 64 << 10;
    std::size_t partition_bytes_max = 32 << 20;
    std::size_t core_bytes_max = 128 << 20;
    std::size_t used_bytes = 0;
};

/// Owned by one core. Its state includes the records that it has returned, so it must be discarded
/// if one of them cannot be written.
class LeaseMachine {
  public:
    using Records = std::vector<coordination::LogRecord>;

    explicit LeaseMachine(LeaseBudget& budget) : budget_(budget) {}
    LeaseMachine(const LeaseMachine&) = delete;
    LeaseMachine& operator=(const LeaseMachine&) = delete;
    ~LeaseMachine() { budget_.used_bytes -= bytes_; }

    /// Applies a record of the log; no `row` is a tombstone. Returns false for an invalid row, or
    /// if the rows take twice the memory that any leader would have granted.
    [[nodiscard]] bool replay(std::string_view name, std::optional<std::string_view> row);
    /// Ends the replay, and starts all TTLs.
    void begin(Instant now);

    /// Adds the records of the decision to `records`. `request` must have passed `check_request`.
    /// A grant's token is at least `least_token`, which must exceed the tokens of earlier leaders.
    [[nodiscard]] Result<Lease> step(Instant now, const LeaseRequest& request,
                                     std::int64_t least_token, Records& records);
    /// Ends a bounded number of the leases that have expired.
    void expire(Instant now, Records& records);
    /// When to call `expire`.
    [[nodiscard]] Instant wake_at() const {
        return deadlines_.empty() ? kNever : deadlines_.begin()->first;
    }
    [[nodiscard]] std::size_t size() const { return leases_.size(); }

  private:
    struct Entry {
        Lease lease;
        Instant deadline = kNever;
    };
    using Leases = std::map<std::string, Entry, std::less<>>;

    [[nodiscard]] Result<Lease> acquire(Instant now, const LeaseRequest& request,
                                        std::int64_t least_token, Records& records);
    [[nodiscard]] bool has_space(std::size_t more_bytes) const;
    Leases::iterator insert(std::string_view name, Lease lease);
    void erase(Leases::iterator lease);
    void end(Leases::iterator lease, Records& records);
    void extend(Leases::iterator lease, Instant now);

    LeaseBudget& budget_;
    Leases leases_;
    /// The names are views of the keys of `leases_`.
    std::set<std::pair<Instant, std::string_view>> deadlines_;
    std::size_t bytes_ = 0;
    std::int64_t last_token_ = 0;
};

}  // namespace dlog::primitives
