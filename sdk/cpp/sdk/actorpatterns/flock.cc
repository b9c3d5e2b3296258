#include "dlog/flock.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <ctime>
#include <mutex>
#include <random>
#include <thread>

#include "base/quotes.h"
#include "base/result.h"
#include "dlog/table.h"
#include "sdk/actorpatterns/lease.h"
#include "sdk/core.h"
#include "sdk/hosting/message.h"
#include "sdk/hosting/runner/actor_type.h"
#include "sdk/rows_core.h"

namespace dlog::flocks {

namespace {

using Milliseconds = std::chrono::milliseconds;

constexpr Milliseconds kWakeInterval(100);

/// A lease also runs out while the machine is suspended, which the monotonic clock does not count.
Milliseconds since_boot() {
    timespec time{};
    ::clock_gettime(CLOCK_BOOTTIME, &time);
    return Milliseconds(time.tv_sec * 1000 + time.tv_nsec / 1'000'000);
}

std::string new_session_id() {
    std::random_device random;
    std::string id;
    while (id.size() < 32) id += "0123456789abcdef"[random() % 16];
    return id;
}

Result<void> create_deployments(Client& client, const std::string& flock) {
    if (!hosting::is_type_name(flock)) {
        return unexpected(sdk::error_of(ErrorKind::kBadRequest,
                                        "a flock needs the name of an actor type, not " + flock));
    }
    const std::string table = in_quotes(flock + "_deployments", '"');
    return sdk::ClientAccess::core_of(client).call<void>([&](client::Cluster& cluster, Instant) {
        return hosting::run_ddl(
            &cluster, "CREATE TABLE IF NOT EXISTS " + table + " (actor_type TEXT PRIMARY KEY)");
    });
}

}  // namespace

struct Member::Core {
    void renew() {
        std::unique_lock lock(mutex);
        for (Milliseconds sent_at = held_since; !has_ended;) {
            if (const Milliseconds rest = sent_at + lease / 3 - since_boot(); rest.count() > 0) {
                changed.wait_for(lock, std::min(rest, 10 * kWakeInterval));
                continue;
            }
            lock.unlock();
            sent_at = since_boot();
            const auto renewed = actor.ask<void>(actorpatterns::Renew{session}, timeout);
            lock.lock();
            // The host's lease starts after the request was sent, so the member's view ends first.
            if (renewed) held_since = sent_at;
            const ErrorKind kind = renewed ? ErrorKind::kTimedOut : renewed.error().kind;
            if (kind == ErrorKind::kRejected || kind == ErrorKind::kClosed) has_ended = true;
            changed.notify_all();
        }
    }

    const sdk::Ref<sdk::Core> client;
    const ActorRef actor;
    const std::string session;
    const Milliseconds lease;
    const Milliseconds timeout;
    Milliseconds held_since;
    bool has_ended = false;
    std::mutex mutex = {};
    std::condition_variable changed = {};
    std::jthread thread = {};
};

Member::Member(std::unique_ptr<Core> core) : core_(std::move(core)) {
    core_->thread = std::jthread(&Core::renew, core_.get());
}

Member::Member(Member&& other) noexcept = default;

Member::~Member() {
    if (core_ == nullptr) return;
    {
        const std::lock_guard lock(core_->mutex);
        core_->has_ended = true;
        core_->changed.notify_all();
    }
    static_cast<void>(core_->actor.tell(actorpatterns::Leave{core_->session}));
}

const std::string& Member::session() const {
    return core_->session;
}

Lease Member::wait(TimeSpan timeout) const {
    const Milliseconds deadline = since_boot() + Milliseconds(timeout.ms());
    std::unique_lock lock(core_->mutex);
    for (;;) {
        const Milliseconds now = since_boot();
        const Milliseconds until = core_->held_since + core_->lease;
        if (core_->has_ended || core_->client->is_closed()) return Lease::kLost;
        if (now >= until) return Lease::kUncertain;
        if (now >= deadline) return Lease::kHeld;
        core_->changed.wait_for(lock, std::min({kWakeInterval, deadline - now, until - now}));
    }
}

Result<ActorHost> Flock::host(const HostOptions& options) const {
    DLOG_TRY(create_deployments(*client_, name_));
    return actorpatterns::host_leases(*client_, name_, options);
}

Result<Member> Flock::join(std::string_view member, const JoinOptions& options) const {
    const Milliseconds lease(options.lease.ms());
    if (lease.count() < actorpatterns::kLeaseMsMin || lease.count() > actorpatterns::kLeaseMsMax) {
        return unexpected(
            sdk::error_of(ErrorKind::kBadRequest, "a lease must be from 100 ms to one day, not " +
                                                      std::to_string(lease.count()) + " ms"));
    }
    const sdk::Ref<sdk::Core> client(&sdk::ClientAccess::core_of(*client_));
    const Milliseconds timeout(client->request_timeout().ns / 1'000'000);
    const Milliseconds deadline =
        since_boot() + Milliseconds(options.timeout.value_or(timeout).ms());
    const ActorRef actor = client_->actor(name_, member);
    const actorpatterns::Join join{new_session_id(), lease.count(), options.data};
    for (;;) {
        const Milliseconds sent_at = since_boot();
        const Result<void> joined = actor.ask<void>(join);
        if (joined) {
            return Member(std::unique_ptr<Member::Core>(new Member::Core{
                client, actor, join.session, lease, std::min(lease / 2, timeout), sent_at}));
        }
        const std::string reason(joined.error().text.view());
        if (!reason.starts_with(actorpatterns::kInUse)) return unexpected(joined.error());
        if (since_boot() >= deadline) {
            return unexpected(
                sdk::error_of(ErrorKind::kConflict, "cannot join, because the name is " + reason));
        }
        std::this_thread::sleep_for(std::min(lease / 10, 10 * kWakeInterval));
    }
}

Result<std::map<std::string, Json>> Flock::members() const {
    DLOG_TRY_ASSIGN(auto rows,
                    sdk::look_up(&sdk::ClientAccess::core_of(*client_),
                                 "SELECT actor_id, data::TEXT FROM " +
                                     in_quotes(name_ + "_state", '"') + " WHERE session <> ''",
                                 {}));
    std::map<std::string, Json> members;
    while (rows.next()) {
        DLOG_TRY_ASSIGN(members[rows.get<std::string>(0)],
                        Json::parse(rows.text(1).value_or("null")));
    }
    if (!rows.is_complete()) return unexpected(rows.error());
    return members;
}

Result<ActorHost> Flock::deploy(std::string_view type, const sdk::Behavior& behavior,
                                const HostOptions& options) const {
    for (const std::string_view message : {"Joined", "Left"}) {
        const auto handles = [&](const auto& each) {
            return each.first == message || each.first.empty();
        };
        if (std::ranges::any_of(behavior.handlers, handles)) continue;
        return unexpected(sdk::error_of(
            ErrorKind::kBadRequest,
            std::string(type) + " needs handlers for Joined and Left to be deployed"));
    }
    DLOG_TRY(create_deployments(*client_, name_));
    DLOG_TRY_ASSIGN(Table deployments, client_->table(name_ + "_deployments"));
    DLOG_TRY_ASSIGN(ActorHost host, ActorHost::start(*client_, type, behavior, options));
    DLOG_TRY(deployments.put(type, "{}"));
    return host;
}

Result<void> Flock::undeploy(std::string_view type) const {
    DLOG_TRY_ASSIGN(Table deployments, client_->table(name_ + "_deployments"));
    return deployments.erase(type);
}

}  // namespace dlog::flocks
