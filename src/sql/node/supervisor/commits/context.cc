#include "supervisor/commits/context.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>

#include "base/result.h"
#include "base/sqlstate.h"
#include "lockmanager/lock_manager.h"
#include "supervisor/errors.h"

namespace dlog::supervisor {

namespace {

constexpr std::size_t kIdleClientsMax = 16;
constexpr const char* kUnavailableHint =
    "A partition does not accept writes: see dlog cluster status.";

}  // namespace

std::unique_ptr<InternalClient> ClientPool::take(const access::Caller& caller) {
    const auto found = std::ranges::find(idle_.rbegin(), idle_.rend(), caller, &Idle::first);
    if (found == idle_.rend()) return std::make_unique<InternalClient>(core_, access_, caller);
    std::unique_ptr<InternalClient> client = std::move(found->second);
    idle_.erase(std::next(found).base());
    return client;
}

void ClientPool::give_back(access::Caller caller, std::unique_ptr<InternalClient> client) {
    if (!client->is_ended()) {
        idle_.emplace_back(std::move(caller), std::move(client));
        if (idle_.size() <= kIdleClientsMax) return;
        client = std::move(idle_.front().second);
        idle_.pop_front();
    }
    core_.ports.spawn.spawn(dispose(std::move(client)));
}

port::Task<void> ClientPool::dispose(std::unique_ptr<InternalClient> client) {
    const port::Gate::Hold hold = disposals_.enter();
    co_await client->close();
    client.reset();
}

port::Task<void> ClientPool::close() {
    for (Idle& idle : std::exchange(idle_, {})) co_await dispose(std::move(idle.second));
    while (disposals_.held() > 0) co_await disposals_.left().wait();
}

CommitContext::CommitContext(ClientPool& clients, const CommitUser& user, Instant deadline)
    : clients_(clients), caller_(user.caller), deadline_(deadline) {
    add(user);
}

void CommitContext::add(const CommitUser& user) {
    interrupts_.push_back(user.is_interrupted);
    if (user.check_locks) lock_checks_.push_back(user.check_locks);
}

port::Task<contract::Result<void>> CommitContext::check_locks() {
    for (const LockCheck& check : lock_checks_) DLOG_CO_TRY(co_await check());
    co_return {};
}

CommitContext::~CommitContext() {
    if (client_ != nullptr) clients_.give_back(caller_, std::move(client_));
}

bool CommitContext::is_interrupted() const {
    return std::ranges::all_of(interrupts_,
                               [](const auto& flag) { return flag != nullptr && *flag; });
}

bool CommitContext::is_over() {
    if (is_interrupted()) deadline_ = std::min(deadline_, now() + kCommitGrace);
    return now() >= deadline_ || core().stopping.is_raised();
}

port::Task<bool> CommitContext::pause(Backoff* backoff, bool is_unknown) {
    const auto may_retry = [&] { return !is_over() && (is_unknown || !is_interrupted()); };
    if (!may_retry()) co_return false;
    (void)co_await core().stopping.pause_for(core().ports.clock, backoff->next(kCommitRetry));
    co_return may_retry();
}

contract::Error CommitContext::error_of(const client::Error& last, bool is_unknown) const {
    contract::Error error = engine_error(last);
    const bool was_waiting = last.is_retriable() || last.kind == client::ErrorKind::kClosed;
    if (was_waiting && is_interrupted()) {
        error = {.sqlstate = sqlstate::kQueryCanceled,
                 .message = is_unknown ? "the commit was interrupted, and may still take effect"
                                       : "canceling statement due to user request",
                 .detail = "It was waiting to retry after: " + last.text(),
                 .hint = kUnavailableHint};
    }
    if (is_unknown) error.sqlstate = sqlstate::kTransactionResolutionUnknown;
    return error;
}

contract::Error CommitContext::error_before_start() const {
    if (core().stopping.is_raised()) {
        return {.sqlstate = sqlstate::kAdminShutdown, .message = "the node is stopping"};
    }
    if (is_interrupted()) return statement_cancelled();
    return {.sqlstate = sqlstate::kCannotConnectNow,
            .message = "the commit timed out, and has no effect",
            .hint = kUnavailableHint};
}

port::Task<lockmanager::Leader> CommitContext::leader_of(const Destination& partition) const {
    return core().part<lockmanager::LockManager>().leaders().fetch(
        {.topic = partition.topic, .partition = PartitionId(partition.partition)});
}

InternalClient& CommitContext::client() {
    if (client_ == nullptr) {
        client_ = clients_.take(caller_);
        fired();
    }
    return *client_;
}

port::Task<client::Result<client::ConnectionPtr>> CommitContext::connect(NodeId node) {
    client::Cluster& cluster = client().cluster();
    cluster.learn_broker(node, access().address_of(node));
    return cluster.connection_to(node);
}

void CommitContext::fired() {
    if (is_over()) return client_->end();
    core().ports.clock.arm(*this, now() + kCommitRetry.max);
}

}  // namespace dlog::supervisor
