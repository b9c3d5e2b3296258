#include "supervisor/requests/lock_calls.h"

#include <cstddef>
#include <functional>
#include <utility>
#include <variant>
#include <vector>

#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/locking/mode.h"
#include "node/health.h"
#include "supervisor/requests/topic_identity.h"
#include "wire/ipc/log_messages.h"
#include "wire/ipc/node_messages.h"

namespace dlog::supervisor {

namespace {

/// A limit that a well-behaved engine never reaches.
constexpr std::size_t kLockingTransactionsMax = 16;
/// Keys are hashed on the event loop, and a waiter resends its key to the leader twice a second.
constexpr std::size_t kLockedKeyBytesMax = 1 << 20;

static_assert(ipc::kLockKeysMax <= lockmanager::kKeysMax);

std::unexpected<contract::Error> invalid_lock_request() {
    return contract::fail(sqlstate::kInternalError, "invalid lock request from the SQL engine");
}

contract::Result<void> check_key_sizes(const ipc::AcquireLocks& request) {
    std::size_t total = 0;
    for (const auto& one : request.keys) {
        // The engine adds no key to a request that is already large.
        if (total > kLockedKeyBytesMax) return invalid_lock_request();
        total += one.key.size();
        if (one.key.size() <= kLockedKeyBytesMax) continue;
        return contract::fail(sqlstate::kProgramLimitExceeded,
                              "a primary key of \"" + request.topic + "\" has " +
                                  std::to_string(one.key.size()) + " bytes: the limit is " +
                                  std::to_string(kLockedKeyBytesMax),
                              "Use a hash of the value as the key.");
    }
    return {};
}

}  // namespace

bool LockCalls::takes(const ipc::ToNode& request) {
    return std::holds_alternative<ipc::AcquireLocks>(request) ||
           std::holds_alternative<ipc::ConfirmLocks>(request) ||
           std::holds_alternative<ipc::UndoLocks>(request);
}

void LockCalls::handle(FromEngine request) {
    log_.core().ports.spawn.spawn(serve_request(this, std::move(request)));
}

port::Task<void> LockCalls::serve_request(LockCalls* self, FromEngine request) {
    const port::Gate::Hold hold = self->calls_.enter();
    const std::size_t size = request.bytes.size() + request.payload.size();
    self->link_.hold(size);
    Response response;
    if (self->calls_.is_closed()) {
        const bool is_commit = std::holds_alternative<ipc::ConfirmLocks>(request.message);
        response =
            contract::fail(is_commit ? sqlstate::kSerializationFailure : sqlstate::kAdminShutdown,
                           "the session has ended");
    } else if (const auto* const wanted = std::get_if<ipc::AcquireLocks>(&request.message)) {
        response = co_await self->acquire(wanted);
    } else if (const auto* const last = std::get_if<ipc::ConfirmLocks>(&request.message)) {
        response = co_await self->confirm(*last);
    } else {
        response = co_await self->undo(std::get<ipc::UndoLocks>(request.message));
    }
    self->link_.release(size);
    if (!response) response.error() = self->log_.with_table_names(response.error());
    (void)self->link_.send(request.address,
                           response ? *response : ipc::to_message(response.error()));
}

contract::Result<lockmanager::LockCall> LockCalls::check(const ipc::AcquireLocks& request) const {
    const auto mode = static_cast<locking::Mode>(request.mode);
    const auto wait = static_cast<contract::LockWait>(request.wait);
    const bool has_valid_rows = locking::is_row_mode(mode) && request.grants_max > 0 &&
                                request.keys.size() <= ipc::kLockKeysMax;
    if (!locking::is_mode(request.mode) || request.wait < 0 || wait > contract::LockWait::kSkip ||
        !(request.is_table || has_valid_rows))
        return invalid_lock_request();
    // DDL locks its table, and needs no privilege to write.
    const bool may_change = request.is_table && log_.core().view != nullptr &&
                            (log_.may(access::Operation::kAlterConfigs, request.topic) ||
                             log_.check_delete(request.topic));
    if (!request.is_table && mode == locking::kKeyShare) {
        // A foreign key needs only the privilege to read the referenced table.
        DLOG_TRY(log_.check_read(request.topic));
    } else if (!may_change) {
        DLOG_TRY(log_.check_write(request.topic));
    }
    DLOG_TRY(check_key_sizes(request));
    DLOG_TRY_ASSIGN(const node::TopicView* const topic,
                    find_expected(log_.core(), request.topic, request.topic_id, request.version));
    lockmanager::LockCall call{
        .topic = topic->topic->id,
        .options = {mode, wait, request.timeout_ms, static_cast<std::uint64_t>(request.step)},
        .may_wait = request.may_wait};
    if (!request.is_table) call.grants_max = static_cast<std::size_t>(request.grants_max);
    return call;
}

port::Task<LockCalls::Response> LockCalls::acquire(const ipc::AcquireLocks* request) {
    if (!log_.is_current_enough(access::Operation::kWrite, request->topic))
        (void)co_await node::await_metadata_lease(&log_.core());
    DLOG_CO_TRY_ASSIGN(const lockmanager::LockCall call, check(*request));
    if (!transactions_.contains(request->transaction)) {
        if (transactions_.size() >= kLockingTransactionsMax) co_return invalid_lock_request();
        lockmanager::Requester requester{
            .process = process_,
            .user = access::charged_principal(log_.privileges().caller()),
            .is_interrupted = log_.interruption()};
        transactions_.emplace(request->transaction,
                              std::make_shared<Open>(log_.core().part<lockmanager::LockManager>(),
                                                     std::move(requester)));
    }
    const std::shared_ptr<Open> open = transactions_.at(request->transaction);
    if (std::exchange(open->is_busy, true)) co_return invalid_lock_request();
    std::vector<ByteView> keys;
    for (const auto& one : request->keys) keys.push_back(one.key);
    auto locking = request->is_table ? open->locks.lock_table(call, request->is_keyed)
                                     : open->locks.lock_rows(call, keys);
    const contract::Result<lockmanager::LockProgress> progress = co_await std::move(locking);
    open->is_busy = false;
    if (!progress) co_return std::unexpected(progress.error());
    // DDL releases its lock only after every reachable node has its change.
    DLOG_CO_TRY(find_expected(log_.core(), request->topic, request->topic_id, request->version));
    ipc::LockGrants response;
    response.must_wait = progress->must_wait;
    response.needs_confirmation = open->locks.needs_confirmation();
    for (const auto& [is_granted, latest] : progress->grants)
        response.grants.push_back({is_granted, latest});
    co_return response;
}

port::Task<contract::Result<void>> LockCalls::confirm_locks(std::shared_ptr<Open> open) {
    if (std::exchange(open->is_busy, true)) co_return invalid_lock_request();
    contract::Result<void> confirmed = co_await open->locks.confirm();
    open->is_busy = false;
    co_return confirmed;
}

port::Task<LockCalls::Response> LockCalls::confirm(ipc::ConfirmLocks request) {
    const auto found = transactions_.find(request.transaction);
    if (found == transactions_.end()) co_return invalid_lock_request();
    const std::shared_ptr<Open> open = found->second;
    DLOG_CO_TRY(co_await confirm_locks(open));
    if (request.guards_reads) next_check_ = std::bind_front(confirm_locks, open);
    co_return ipc::Done();
}

LockCheck LockCalls::take_check() {
    return std::exchange(next_check_, nullptr);
}

port::Task<LockCalls::Response> LockCalls::undo(ipc::UndoLocks request) {
    const auto found = transactions_.find(request.transaction);
    if (found == transactions_.end()) co_return ipc::Done();
    const std::shared_ptr<Open> open = found->second;
    if (std::exchange(open->is_busy, true)) co_return invalid_lock_request();
    if (request.is_end) {
        transactions_.erase(found);
        next_check_ = nullptr;
        co_await open->locks.release();
    } else {
        co_await open->locks.roll_back_to(static_cast<std::uint64_t>(request.step));
    }
    open->is_busy = false;
    co_return ipc::Done();
}

void LockCalls::wake() {
    // A woken request continues within the call, so iterate over a copy.
    const auto transactions = transactions_;
    for (const auto& [number, open] : transactions) open->locks.wake();
}

void LockCalls::describe(contract::SessionInfo& session) const {
    for (const auto& [number, open] : transactions_) open->locks.describe(session);
}

port::Task<void> LockCalls::close() {
    calls_.close();
    wake();
    while (calls_.held() > 0) co_await calls_.left().wait();
}

port::Task<void> LockCalls::release_locks() {
    next_check_ = nullptr;
    const auto transactions = std::exchange(transactions_, {});
    for (const auto& [number, open] : transactions) co_await open->locks.release();
}

}  // namespace dlog::supervisor
