#include "dlog/coordination.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/quotes.h"
#include "base/result.h"
#include "client/coordination/requests.h"
#include "dlog/sql.h"
#include "sdk/core.h"
#include "sdk/primitive_error.h"
#include "sdk/rows_core.h"

namespace dlog {

namespace {

using client::GrantedLease;
using primitives::Operation;

template <class T>
Result<T> call_for_decision(sdk::Core& core, sdk::Core::ClusterCall<primitives::Result<T>> call) {
    DLOG_TRY_ASSIGN(auto decided, core.call<primitives::Result<T>>(std::move(call)));
    if (!decided) return sdk::unexpected_of(decided.error());
    return *std::move(decided);
}

Result<std::int64_t> first_of_ids(sdk::Core& core, primitives::Series series, std::int64_t count,
                                  std::int64_t after) {
    return call_for_decision<std::int64_t>(core, [&](client::Cluster& cluster, Instant deadline) {
        return client::generate_ids(cluster, series, count, after, deadline);
    });
}

Result<GrantedLease> use_lease(sdk::Core& core, const std::string& table,
                               const primitives::LeaseRequest& request, Instant limit = kNever) {
    return call_for_decision<GrantedLease>(core, [&](client::Cluster& cluster, Instant deadline) {
        return client::update_lease(cluster, table, request, std::min(deadline, limit));
    });
}

Result<GrantedLease> acquire_lease(sdk::Core& core, const std::string& table, std::string_view name,
                                   LeaseOptions options, bool is_lock) {
    Instant wait_until = is_lock ? kNever : Instant{};
    if (options.wait) wait_until = sdk::monotonic_now() + sdk::duration_of(*options.wait);
    return call_for_decision<GrantedLease>(core, [&](client::Cluster& cluster, Instant) {
        // Two locks with one holder's name would take over from each other.
        if (options.holder.empty() || is_lock) {
            options.holder = client::unique_holder(
                cluster,
                options.holder.empty() ? cluster.config().connection.client_id : options.holder);
        }
        return client::await_lease(cluster, table,
                                   {Operation::kAcquire, std::string(name), options.holder,
                                    options.value, sdk::duration_of(options.ttl)},
                                   wait_until);
    });
}

LeaseInfo public_lease(std::string_view name, GrantedLease lease) {
    return {.name = std::string(name),
            .holder = std::move(lease.holder),
            .value = std::move(lease.value),
            .token = lease.token,
            .ttl = TimeSpan::nanoseconds(lease.ttl.ns),
            .remaining = TimeSpan::nanoseconds(lease.remaining.ns)};
}

/// An SQL error's text ends with its SQLSTATE in brackets.
bool has_sqlstate(const Error& error, const char* state) {
    return error.text.view().contains('[' + std::string(state) + ']');
}

/// A repeated statement only skips values, so it may run in a pooled session.
Result<std::vector<std::int64_t>> sequence_numbers(sdk::Core* core, const std::string& statement) {
    auto rows = sdk::look_up(core, statement, {});
    std::vector<std::int64_t> numbers;
    while (rows && rows->next()) numbers.push_back(rows->get<std::int64_t>(0));
    if (rows && rows->is_complete()) return numbers;
    Error error = rows ? rows->error() : rows.error();
    if (has_sqlstate(error, sqlstate::kSequenceGeneratorLimitExceeded))
        error.kind = ErrorKind::kOverflow;
    if (has_sqlstate(error, sqlstate::kDiskFull)) error.kind = ErrorKind::kDiskFull;
    return std::unexpected(std::move(error));
}

}  // namespace

Result<ClusterCounter> Client::counter(std::string_view name) {
    std::string quoted = "public." + in_quotes(name, '"');
    // A user of an existing sequence may lack the privilege to create one.
    auto found = sequence_numbers(core_, "SELECT last_value FROM " + quoted);
    if (!found && has_sqlstate(found.error(), sqlstate::kUndefinedTable))
        found = sequence_numbers(core_, "CREATE SEQUENCE IF NOT EXISTS " + quoted);
    if (!found && !has_sqlstate(found.error(), sqlstate::kDuplicateTable))
        return std::unexpected(std::move(found).error());
    return ClusterCounter(core_, std::move(quoted));
}

Result<std::int64_t> ClusterCounter::next() {
    DLOG_TRY_ASSIGN(const auto numbers, next(1));
    return numbers.at(0);
}

Result<std::vector<std::int64_t>> ClusterCounter::next(std::int64_t count) {
    if (const auto valid = primitives::check_count(count); !valid)
        return sdk::unexpected_of(valid.error());
    return sequence_numbers(core_, "SELECT nextval(" + in_quotes(quoted_name_, '\'') +
                                       ") FROM range(" + std::to_string(count) + ')');
}

std::int64_t IdRange::operator[](std::int64_t index) const {
    DLOG_ASSERT(index >= 0 && index < size_, index, size_);
    using enum primitives::Series;
    return primitives::value_at(has_timestamps_ ? kTimestamp : kSnowflake, first_, index);
}

Result<IdRange> Client::snowflake_ids(std::int64_t count) {
    DLOG_TRY_ASSIGN(const auto first,
                    first_of_ids(*core_, primitives::Series::kSnowflake, count, 0));
    return IdRange(first, count, false);
}

Result<IdRange> Client::timestamps(std::int64_t count, std::int64_t after) {
    DLOG_TRY_ASSIGN(const auto first,
                    first_of_ids(*core_, primitives::Series::kTimestamp, count, after));
    return IdRange(first, count, true);
}

Leases Client::leases(std::string_view table) {
    return {core_, table};
}

Result<LeaseInfo> Leases::acquire(std::string_view name, LeaseOptions options) {
    DLOG_TRY_ASSIGN(auto lease, acquire_lease(*core_, table_, name, std::move(options), false));
    return public_lease(name, std::move(lease));
}

Result<LeaseInfo> Leases::renew(std::string_view name, std::int64_t token) {
    DLOG_TRY_ASSIGN(
        auto lease,
        use_lease(*core_, table_,
                  {.operation = Operation::kRenew, .name = std::string(name), .token = token}));
    return public_lease(name, std::move(lease));
}

Result<void> Leases::release(std::string_view name, std::int64_t token) {
    DLOG_TRY(
        use_lease(*core_, table_,
                  {.operation = Operation::kRelease, .name = std::string(name), .token = token}));
    return {};
}

Result<std::optional<LeaseInfo>> Leases::describe(std::string_view name) {
    DLOG_TRY_ASSIGN(auto lease, use_lease(*core_, table_, {.name = std::string(name)}));
    if (lease.token == 0) return std::nullopt;
    return public_lease(name, std::move(lease));
}

struct LeaseLock::State {
    State(sdk::Core* owner, std::string lease_table, std::string_view lease_name,
          const GrantedLease& lease)
        : core(owner),
          table(std::move(lease_table)),
          name(lease_name),
          token(lease.token),
          ttl(lease.ttl),
          valid_until(lease.valid_until),
          renewer([this] { keep_renewing(); }) {}
    State(const State&) = delete;
    State& operator=(const State&) = delete;
    ~State() { (void)release(); }

    /// A failed renewal is repeated even after `valid_until`, because a new leader extends leases.
    void keep_renewing() {
        std::unique_lock lock(mutex);
        Duration pause{ttl.ns / 3};
        while (!released.wait_for(lock, std::chrono::nanoseconds(pause.ns),
                                  [this] { return is_released; })) {
            lock.unlock();
            const auto renewed = use_lease(
                *core, table, {.operation = Operation::kRenew, .name = name, .token = token},
                sdk::monotonic_now() + std::max(Duration{ttl.ns / 3}, seconds(1)));
            lock.lock();
            pause = renewed ? Duration{ttl.ns / 3} : primitives::kTtlMin;
            if (renewed) {
                valid_until = renewed->valid_until;
            } else if (renewed.error().kind == ErrorKind::kLeaseExpired) {
                valid_until = {};
                return;
            } else if (renewed.error().kind == ErrorKind::kClosed) {
                return;
            }
        }
    }

    Result<void> release() {
        {
            const std::lock_guard lock(mutex);
            if (std::exchange(is_released, true)) return {};
        }
        released.notify_all();
        renewer.join();
        DLOG_TRY(use_lease(*core, table,
                           {.operation = Operation::kRelease, .name = name, .token = token}));
        return {};
    }

    const sdk::Ref<sdk::Core> core;
    const std::string table;
    const std::string name;
    const std::int64_t token;
    const Duration ttl;
    std::mutex mutex;
    std::condition_variable released;
    Instant valid_until;
    bool is_released = false;
    std::thread renewer;
};

Result<LeaseLock> Leases::lock(std::string_view name, LeaseOptions options) {
    DLOG_TRY_ASSIGN(const auto lease,
                    acquire_lease(*core_, table_, name, std::move(options), true));
    return LeaseLock(std::make_unique<LeaseLock::State>(core_, table_, name, lease));
}

LeaseLock::LeaseLock(std::unique_ptr<State> state) : state_(std::move(state)) {}
LeaseLock::LeaseLock(LeaseLock&& other) noexcept = default;
LeaseLock& LeaseLock::operator=(LeaseLock&& other) noexcept = default;
LeaseLock::~LeaseLock() = default;

std::int64_t LeaseLock::token() const {
    return state_->token;
}

bool LeaseLock::is_held() const {
    const std::lock_guard lock(state_->mutex);
    return !state_->is_released && sdk::monotonic_now() < state_->valid_until;
}

Result<void> LeaseLock::release() {
    return state_->release();
}

}  // namespace dlog
