#include "primitives/lease_machine.h"

#include <algorithm>

#include "base/assert.h"
#include "base/hybrid_time.h"
#include "base/json.h"
#include "base/json_cursor.h"
#include "base/parse_number.h"

namespace dlog::primitives {

namespace {

constexpr int kExpiriesPerStepMax = 256;

std::size_t bytes_of(std::string_view name, const Lease& lease) {
    constexpr std::size_t kNodeBytes = 256;
    return kNodeBytes + name.size() + lease.holder.size() + lease.value.size();
}

std::string row_of(std::string_view name, const Lease& lease) {
    return json_object({{"name", json_string(name)},
                        {"holder", json_string(lease.holder)},
                        {"value", json_string(lease.value)},
                        {"token", std::to_string(lease.token)},
                        {"ttl_ms", std::to_string(lease.ttl.ms())}});
}

std::optional<Lease> lease_in(std::string_view row) {
    Lease lease;
    JsonChildren members(row);
    while (const auto member = members.next()) {
        const auto& [key, value] = *member;
        const bool is_text = value.size() >= 2 && value.starts_with('"');
        if (key == R"("holder")" && is_text) lease.holder = string_in(value);
        if (key == R"("value")" && is_text) lease.value = string_in(value);
        if (key == R"("token")") lease.token = parse_as<std::int64_t>(value).value_or(0);
        if (key == R"("ttl_ms")")
            lease.ttl = milliseconds(parse_as<std::int32_t>(value).value_or(0));
    }
    const bool is_valid = lease.token > 0 && is_hybrid_time(lease.token) && lease.ttl >= kTtlMin &&
                          lease.ttl <= kTtlMax && lease.holder.size() <= kNameBytesMax &&
                          lease.value.size() <= kValueBytesMax;
    return is_valid ? std::optional(std::move(lease)) : std::nullopt;
}

}  // namespace

bool LeaseMachine::replay(std::string_view name, std::optional<std::string_view> row) {
    DLOG_ASSERT(deadlines_.empty());
    std::optional<Lease> lease = row ? lease_in(*row) : std::nullopt;
    if (row && (!lease || bytes_ > 2 * budget_.partition_bytes_max)) return false;
    if (const auto found = leases_.find(name); found != leases_.end()) erase(found);
    if (lease) insert(name, *std::move(lease));
    return true;
}

void LeaseMachine::begin(Instant now) {
    for (auto lease = leases_.begin(); lease != leases_.end(); ++lease) extend(lease, now);
}

Result<Lease> LeaseMachine::step(Instant now, const LeaseRequest& request, std::int64_t least_token,
                                 Records& records) {
    DLOG_ASSERT(deadlines_.size() == leases_.size(), deadlines_.size(), leases_.size());
    auto found = leases_.find(request.name);
    if (found != leases_.end() && found->second.deadline <= now)
        end(std::exchange(found, leases_.end()), records);
    if (request.operation == Operation::kAcquire)
        return acquire(now, request, least_token, records);
    if (request.operation == Operation::kDescribe) {
        if (found == leases_.end()) return Lease{};
    } else if (found == leases_.end() || found->second.lease.token != request.token) {
        return fail(ErrorKind::kLeaseExpired,
                    "lease " + json_string(request.name) + " with token " +
                        std::to_string(request.token) +
                        " has expired, or was released or replaced; acquire it again");
    }
    if (request.operation == Operation::kRenew) extend(found, now);
    Lease lease = found->second.lease;
    if (request.operation == Operation::kRelease) {
        end(found, records);
    } else {
        lease.remaining = found->second.deadline - now;
    }
    return lease;
}

Result<Lease> LeaseMachine::acquire(Instant now, const LeaseRequest& request,
                                    std::int64_t least_token, Records& records) {
    Lease lease{.holder = request.holder,
                .value = request.value,
                .token = std::max(least_token, last_token_ + 1),
                .ttl = request.ttl};
    std::size_t more_bytes = bytes_of(request.name, lease);
    const auto found = leases_.find(request.name);
    if (found != leases_.end()) {
        const Lease& present = found->second.lease;
        if (present.holder != request.holder) {
            return fail(ErrorKind::kLeaseHeld, "lease " + json_string(request.name) +
                                                   " is held by " + json_string(present.holder));
        }
        // This may be a delayed request, and the holder may rely on the longer TTL.
        lease.ttl = std::max(lease.ttl, present.ttl);
        more_bytes -= std::min(more_bytes, bytes_of(request.name, present));
    }
    if (more_bytes > 0 && !has_space(more_bytes)) {
        return fail(ErrorKind::kLimitExceeded,
                    "the memory for leases is exhausted, with " + std::to_string(leases_.size()) +
                        " in this partition; release some, or use shorter TTLs");
    }
    if (found != leases_.end()) erase(found);
    records.push_back({.key = Buffer::copy_of(as_bytes(request.name)),
                       .value = Buffer::copy_of(as_bytes(row_of(request.name, lease)))});
    extend(insert(request.name, lease), now);
    lease.remaining = lease.ttl;
    return lease;
}

void LeaseMachine::expire(Instant now, Records& records) {
    for (int count = 0; count < kExpiriesPerStepMax && wake_at() <= now; ++count)
        end(leases_.find(deadlines_.begin()->second), records);
}

bool LeaseMachine::has_space(std::size_t more_bytes) const {
    return bytes_ + more_bytes <= budget_.guaranteed_bytes ||
           (bytes_ + more_bytes <= budget_.partition_bytes_max &&
            budget_.used_bytes + more_bytes <= budget_.core_bytes_max);
}

LeaseMachine::Leases::iterator LeaseMachine::insert(std::string_view name, Lease lease) {
    bytes_ += bytes_of(name, lease);
    budget_.used_bytes += bytes_of(name, lease);
    last_token_ = std::max(last_token_, lease.token);
    const auto [entry, is_new] = leases_.emplace(name, Entry{std::move(lease)});
    DLOG_ASSERT(is_new);
    return entry;
}

void LeaseMachine::erase(Leases::iterator lease) {
    const auto& [name, entry] = *lease;
    bytes_ -= bytes_of(name, entry.lease);
    budget_.used_bytes -= bytes_of(name, entry.lease);
    deadlines_.erase({entry.deadline, name});
    leases_.erase(lease);
}

void LeaseMachine::end(Leases::iterator lease, Records& records) {
    records.push_back(
        {.key = Buffer::copy_of(as_bytes(lease->first)), .value = {}, .is_tombstone = true});
    erase(lease);
}

void LeaseMachine::extend(Leases::iterator lease, Instant now) {
    auto& [name, entry] = *lease;
    deadlines_.erase({entry.deadline, name});
    entry.deadline = now + entry.lease.ttl;
    deadlines_.emplace(entry.deadline, name);
}

}  // namespace dlog::primitives
