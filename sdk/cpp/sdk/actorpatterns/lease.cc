#include "sdk/actorpatterns/lease.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

#include "base/quotes.h"
#include "base/result.h"
#include "dlog/flock.h"
#include "protocol/error_code.h"
#include "sdk/core.h"
#include "sdk/hosting/message.h"
#include "sdk/hosting/runner/actor_type.h"
#include "sdk/rows_core.h"

namespace dlog::actorpatterns {

namespace {

using Types = std::set<std::string>;
using Clock = std::chrono::steady_clock;

constexpr std::size_t kDataBytesMax = 16 << 10;
constexpr std::chrono::seconds kCacheAgeMax(1);
constexpr std::chrono::seconds kOwedRetry(10);

enum class Reach : std::uint8_t { kReachable, kForbidden, kMissing };

port::Task<client::Result<Reach>> probe(client::Cluster& cluster, std::string type) {
    if (!hosting::is_type_name(type)) co_return Reach::kMissing;
    DLOG_CO_TRY_ASSIGN(const auto topic, co_await hosting::identify_topic(cluster, type));
    if (!topic.is_writable) co_return Reach::kForbidden;
    DLOG_CO_TRY_ASSIGN(const bool is_mailbox, co_await hosting::is_mailbox(cluster, type));
    co_return is_mailbox ? Reach::kReachable : Reach::kMissing;
}

/// Reads and caches the deployed types and their privileges. Thread-safe.
class Deployments {
  public:
    Deployments(Client& client, std::string flock, const HostOptions& options)
        : core_(&sdk::ClientAccess::core_of(client)), flock_(std::move(flock)), log_(options.log) {}

    [[nodiscard]] Result<Types> read(Clock::duration age_max) {
        const Clock::time_point oldest = Clock::now() - age_max;
        const std::lock_guard lock(mutex_);  // Handlers that wait here share the next query.
        if (read_at_ > oldest) return types_;
        const Clock::time_point started = Clock::now();
        const std::string table = in_quotes(flock_ + "_deployments", '"');
        DLOG_TRY_ASSIGN(auto rows,
                        sdk::look_up(core_.get(), "SELECT actor_type FROM " + table, {}));
        Types types;
        while (rows.next()) types.insert(rows.get<std::string>(0));
        if (!rows.is_complete()) return unexpected(rows.error());
        read_at_ = started;
        return types_ = std::move(types);
    }

    [[nodiscard]] Reach reach(const std::string& type) {
        const std::lock_guard lock(mutex_);
        const Clock::time_point now = Clock::now();
        std::erase_if(known_, [&](const auto& each) { return each.second.first < now; });
        if (const auto found = known_.find(type); found != known_.end())
            return found->second.second;
        using enum protocol::ErrorCode;
        const Result<Reach> probed = core_->call<Reach>(
            [&](client::Cluster& cluster, Instant) { return probe(cluster, type); });
        const auto code = static_cast<protocol::ErrorCode>(probed ? 0 : probed.error().code);
        // After any other error, the transaction that has the message decides.
        Reach reach = probed.value_or(Reach::kReachable);
        if (code == kTopicAuthorizationFailed) reach = Reach::kForbidden;
        if (code == kUnknownTopicOrPartition || code == kInvalidTopicException) {
            reach = Reach::kMissing;
        }
        if (reach == Reach::kForbidden) warn("the host has no write privilege on " + type);
        if (reach == Reach::kMissing) warn("the deployed actor type " + type + " does not exist");
        known_[type] = {now + kCacheAgeMax, reach};
        return reach;
    }

    void warn(const std::string& text) const {
        const std::string line = "flock " + flock_ + ": " + text;
        if (log_) return log_(line);
        std::fprintf(stderr, "dlog: %s\n", line.c_str());
    }

  private:
    const sdk::Ref<sdk::Core> core_;
    const std::string flock_;
    const std::function<void(std::string_view)> log_;
    std::mutex mutex_;
    Types types_;
    Clock::time_point read_at_ = Clock::time_point::min();
    std::map<std::string, std::pair<Clock::time_point, Reach>> known_;
};

struct Lapse {};
struct Expire {
    TimePoint expires_at;
};

}  // namespace

struct LeaseRow {
    std::string session;
    Json data;
    std::int64_t lease_ms = 0;
    std::optional<TimePoint> expires_at;
    bool overdue = false;
    std::vector<std::string> deployed;
    /// A `Left` waits here while the host may not write to its type, even after the session.
    std::map<std::string, flocks::Left> owed;
};

namespace {

/// Handles one message of a member's actor.
struct LeaseHandler {
    LeaseRow& row;
    ActorContext& context;
    Deployments& deployments;

    ActorReply<> on(const Join& join) {
        const auto is_first_byte = [](char byte) { return (byte & 0xC0) != 0x80; };
        if (join.session.empty() || std::ranges::count_if(join.session, is_first_byte) > 64 ||
            join.lease_ms < kLeaseMsMin || join.lease_ms > kLeaseMsMax) {
            return reject("a session has 1 to 64 characters, and a lease 100 to 86400000 ms");
        }
        if (join.data.text().size() > kDataBytesMax) {
            return reject("a member's data must not exceed 16384 bytes of JSON");
        }
        if (row.session.empty()) {
            row.session = join.session, row.data = join.data, row.lease_ms = join.lease_ms;
        } else if (row.session != join.session) {
            return reject(std::string(kInUse) + " another session holds " + context.address());
        }
        extend(false);
        const Result<Types> types = deployments.read({});
        types ? notify(*types, "undeployed") : context.fail(types.error().text);
        return {};
    }

    ActorReply<> on(const Renew& renew) {
        if (row.session.empty() || renew.session != row.session) {
            return reject("the session of " + context.address() + " has ended; join again");
        }
        extend(false);
        // The lease must not depend on this query, which the next renewal repeats.
        const Result<Types> types = deployments.read(kCacheAgeMax);
        if (types) notify(*types, "undeployed");
        if (!types)
            deployments.warn(std::string("cannot read the deployments: ") +
                             types.error().text.c_str());
        return {};
    }

    void on(const Leave& leave) {
        if (row.session.empty() || leave.session == row.session) end("left");
    }

    /// A timer overtakes the mailbox, where a renewal may be waiting, so it must not end the lease.
    void on(const Lapse& /*lapse*/) {
        if (!row.expires_at) return end("expired");
        // A late timer indicates an outage, during which the member may have been unable to renew.
        if (!row.overdue && context.now().ms - row.expires_at->ms > lease_ms() / 3) {
            return extend(true);
        }
        row.overdue = true;
        context.tell(context.type(), context.key(), Expire{*row.expires_at});
        // This repeats an Expire that becomes a dead letter.
        context.set_timer("lease", TimeSpan::milliseconds(lease_ms()), Lapse());
    }

    void on(const Expire& expire) {
        const bool is_due =
            expire.expires_at == row.expires_at && expire.expires_at.ms <= context.now().ms;
        if (row.session.empty() || is_due) end("expired");
    }

    /// SQL can put any number in the row.
    [[nodiscard]] std::int64_t lease_ms() const {
        return std::clamp(row.lease_ms, kLeaseMsMin, kLeaseMsMax);
    }

    void extend(bool is_overdue) {
        // A host whose clock is behind its predecessor's must not shorten the lease.
        const std::int64_t earlier_ms = row.expires_at.value_or(TimePoint()).ms;
        row.expires_at = TimePoint(std::max(earlier_ms, context.now().ms + lease_ms()));
        row.overdue = is_overdue;
        context.set_timer("lease", *row.expires_at, Lapse());
    }

    /// A message that the broker rejects would fail the renewal too, so each type is checked first.
    void notify(const Types& wanted, const char* reason) {
        const Types before(row.deployed.begin(), row.deployed.end());
        Types all = wanted;
        for (const std::string& type : before) {
            if (!wanted.contains(type)) row.owed[type] = {context.type(), row.session, reason};
        }
        for (const auto& [type, left] : row.owed) all.insert(type);
        row.deployed.clear();
        for (const std::string& type : all) {
            const Reach reach = deployments.reach(type);
            if (row.owed.contains(type) && reach != Reach::kForbidden) {
                if (reach == Reach::kReachable) context.tell(type, context.key(), row.owed[type]);
                row.owed.erase(type);
            }
            if (!wanted.contains(type) || reach == Reach::kMissing) continue;
            if (!before.contains(type)) {
                if (reach == Reach::kForbidden) continue;
                context.tell(type, context.key(),
                             flocks::Joined{context.type(), row.session, row.data});
            }
            row.deployed.push_back(type);
        }
    }

    void end(const char* reason) {
        notify({}, reason);
        if (row.owed.empty()) return context.delete_self();
        auto owed = std::move(row.owed);
        row = {};
        row.owed = std::move(owed);
        context.set_timer("lease", kOwedRetry, Lapse());
    }
};

}  // namespace

Result<ActorHost> host_leases(Client& client, const std::string& flock,
                              const HostOptions& options) {
    const auto handler = [deployments = std::make_shared<Deployments>(client, flock, options)](
                             LeaseRow& row, const auto& message, ActorContext& context) {
        return LeaseHandler{row, context, *deployments}.on(message);
    };
    ActorDefinition<LeaseRow> leases;
    leases.on<Join>(handler).on<Renew>(handler).on<Leave>(handler);
    return client.host(flock, leases.on<Lapse>(handler).on<Expire>(handler), options);
}

}  // namespace dlog::actorpatterns
