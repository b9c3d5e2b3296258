#include "supervisor/requests/node_calls.h"

#include <algorithm>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/result.h"
#include "base/sqlstate.h"
#include "crypto/digest/hash.h"
#include "node/health.h"
#include "port/spawn.h"
#include "supervisor/detached.h"
#include "supervisor/engine_lane.h"
#include "supervisor/errors.h"
#include "supervisor/idle_waits.h"
#include "supervisor/session_list.h"
#include "supervisor/shared_services.h"
#include "supervisor/view_round.h"
#include "wasm/transform/transformer.h"
#include "wire/ipc/log_messages.h"
#include "wire/ipc/node_messages.h"

namespace dlog::supervisor {

namespace {

constexpr std::size_t kListedLocksMax = 100'000;

template <class Message, class... Allowed>
constexpr bool kIsOneOf = (std::is_same_v<Message, Allowed> || ...);

template <class Message>
constexpr bool kIsQuestion =
    kIsOneOf<Message, ipc::TakeLock, ipc::ReleaseLock, ipc::ReleaseLocks, ipc::ListLocks,
             ipc::ListSessions, ipc::SignalSession, ipc::PrepareToNotify, ipc::SetListening,
             ipc::ListRoles, ipc::ListGrants, ipc::ListPrivileges, ipc::StageAccess,
             ipc::FindWatched, ipc::RefreshViews, ipc::CheckModule, ipc::GenerateValues,
             ipc::ChangeLease>;

ipc::Truth truth(bool is_true) {
    ipc::Truth message;
    message.is_true = is_true;
    return message;
}

port::Task<bool> may_reach_sessions(const NodeLog* log) {
    co_return log->privileges().caller().is_owner ||
        co_await node::await_metadata_lease(&log->core());
}

}  // namespace

NodeCalls::NodeCalls(EngineLane& lane, NodeLog& log, AccessCalls& access,
                     const contract::SessionInfo& info, std::function<void()> on_notification)
    : lane_(lane),
      log_(log),
      info_(info),
      on_notification_(std::move(on_notification)),
      access_(access) {}

bool NodeCalls::takes(const ipc::ToNode& question) {
    return std::visit([]<class Message>(const Message&) { return kIsQuestion<Message>; }, question);
}

bool NodeCalls::ask(FromEngine question) {
    if (calls_.is_closed()) {
        (void)lane_.questions().send(question.address, ipc::to_message(session_ended()));
        return true;
    }
    if (std::exchange(is_answering_, true)) return false;
    lane_.core().ports.spawn.spawn(serve_request(this, std::move(question)));
    return true;
}

port::Task<void> NodeCalls::serve_request(NodeCalls* self, FromEngine question) {
    const port::Gate::Hold hold = self->calls_.enter();
    EngineLink& link = self->lane_.questions();
    const std::size_t size = question.bytes.size() + question.payload.size();
    link.hold(size);
    const auto begin = [self]<class Message>(const Message& message) -> ReplyTask {
        if constexpr (kIsQuestion<Message>) return self->answer(message);
        std::unreachable();
    };
    contract::Result<ipc::ToEngine> answer = co_await std::visit(begin, question.message);
    link.release(size);
    self->is_answering_ = false;
    if (answer && link.send(question.address, *answer)) co_return;
    const contract::Error error =
        answer ? contract::Error{.sqlstate = sqlstate::kProgramLimitExceeded,
                                 .message = "the node's response to the SQL engine is too long"}
               : std::move(answer).error();
    (void)link.send(question.address, ipc::to_message(error));
}

const std::string& NodeCalls::tenant() {
    if (tenant_) return *tenant_;
    const bool is_tenants = lane_.core().view->state().tenants().contains(info_.database);
    return tenant_.emplace(is_tenants ? info_.database : log_.privileges().tenant());
}

Notifications& NodeCalls::notifications() {
    return lane_.services().notifications(lane_.core().id(), tenant());
}

// No engine knows the mask, so a tenant cannot choose a key that collides with another's.
contract::Lock NodeCalls::masked(contract::Lock lock) {
    if (tenant().empty()) return lock;
    const digest::Bytes mask =
        digest::hmac(digest::Hash::kSha256, as_bytes(lane_.core().view->state().secret()),
                     as_bytes("advisory locks of " + tenant()));
    lock.key ^= load_big_endian<std::int64_t>(mask.data());
    return lock;
}

port::Hop NodeCalls::go_to_locks() const {
    return port::hop(lane_.core().ports.spawn, lane_.services().first().id());
}

port::Task<void> NodeCalls::return_from_locks() {
    SharedServices& services = lane_.services();
    const bool holds_locks = services.locks().table().holds_any(info_.process);
    co_await port::hop(services.first().ports.spawn, lane_.core().id());
    holds_locks_ = holds_locks;
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::TakeLock question) {
    lockmanager::AdvisoryRequest request{
        .requester = {.process = info_.process,
                      .user = access::charged_principal(log_.privileges().caller()),
                      .is_interrupted = log_.interruption()},
        .lock = masked(ipc::lock_in(question)),
        .is_for_transaction = question.is_for_transaction,
        .wait = milliseconds(std::max(question.wait_ms, 0))};
    holds_locks_ = true;  // It may be granted at any moment.
    co_await go_to_locks();
    const auto is_taken = co_await lane_.services().locks().take(std::move(request));
    co_await return_from_locks();
    if (!is_taken) co_return std::unexpected(is_taken.error());
    co_return truth(*is_taken);
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::ReleaseLock question) {
    const contract::Lock lock = masked(ipc::lock_in(question));
    co_await go_to_locks();
    const bool had_lock =
        co_await lane_.services().locks().release(info_.process, lock, question.is_for_transaction);
    co_await return_from_locks();
    co_return truth(had_lock);
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::ReleaseLocks question) {
    co_await go_to_locks();
    co_await lane_.services().locks().release_all(info_.process, question.is_for_transaction);
    co_await return_from_locks();
    co_return ipc::Done();
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::ListLocks /*question*/) {
    const bool has_tenants = !lane_.core().view->state().tenants().empty();
    co_await go_to_locks();
    auto locks = lane_.services().locks().table().list(has_tenants ? SIZE_MAX : kListedLocksMax);
    co_await return_from_locks();
    if (locks.empty() || !has_tenants) co_return ipc::to_message(locks);
    // The keys of other tenants would reveal their masks.
    std::set<std::int32_t> peers;
    const auto sessions =
        co_await list_sessions(&lane_.services(), &lane_.core(), &log_.privileges());
    for (const contract::SessionInfo& session : sessions)
        if (session.database == info_.database) peers.insert(session.process);
    std::erase_if(locks, [&](const auto& one) { return !peers.contains(one.process); });
    if (locks.size() > kListedLocksMax) locks.resize(kListedLocksMax);
    const std::int64_t mask = masked({}).key;
    for (contract::SessionLock& one : locks) one.lock.key ^= mask;
    co_return ipc::to_message(locks);
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::ListSessions question) {
    if (question.is_only_own) co_return ipc::to_message(std::span(&info_, 1));
    if (!co_await may_reach_sessions(&log_)) co_return outdated_metadata("list sessions");
    const auto sessions =
        co_await list_sessions(&lane_.services(), &lane_.core(), &log_.privileges());
    co_return ipc::to_message(sessions);
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::SignalSession question) {
    if (!co_await may_reach_sessions(&log_)) co_return outdated_metadata("signal a session");
    Signal signal{.process = question.process};
    if (question.is_termination) {
        signal.end = {.sqlstate = sqlstate::kAdminShutdown,
                      .message = "terminating connection due to administrator command"};
    }
    DLOG_CO_TRY_ASSIGN(const bool is_there,
                       co_await signal_session(&lane_.services(), &lane_.core(), &log_.privileges(),
                                               std::move(signal)));
    co_return truth(is_there);
}

port::Task<contract::Result<void>> NodeCalls::provide_topic(contract::Result<void> allowed) {
    if (!allowed) {
        if (allowed.error().hint.empty()) {
            allowed.error().hint = "LISTEN needs SELECT on this topic, and NOTIFY needs INSERT.";
        }
        co_return allowed;
    }
    if (lane_.core().view->find(notifications().topic_name()) != nullptr) co_return {};
    const std::unique_ptr<InternalClient> client = log_.make_writing_client();
    contract::Result<void> provided;
    {
        const EndAtInterrupt watch(*client);
        provided = co_await provide_notifications_topic(client.get(), notifications().topic_name());
    }
    co_await client->close();
    co_return provided;
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::PrepareToNotify /*question*/) {
    DLOG_CO_TRY(co_await provide_topic(log_.check_write(notifications().topic_name())));
    co_return ipc::NotificationsTopic{.name = notifications().topic_name()};
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::SetListening question) {
    const std::string key = contract::channel_key(question.name, info_.database);
    if (!question.is_on) {
        if (listener_ != nullptr) notifications().unlisten(listener_, key);
        co_return ipc::Done();
    }
    if (!on_notification_ || question.name.size() > contract::kChannelBytesMax ||
        question.name.contains('\0')) {
        co_return contract::fail(sqlstate::kInvalidParameterValue,
                                 "invalid channel name, or this session cannot LISTEN");
    }
    DLOG_CO_TRY(co_await provide_topic(log_.check_read(notifications().topic_name())));
    if (listener_ == nullptr) {
        listener_ = std::make_shared<Listener>();
        listener_->on_change = on_notification_;
    }
    DLOG_CO_TRY(co_await notifications().listen(listener_, key, &log_.client()));
    co_return ipc::Done();
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::FindWatched request) {
    DLOG_CO_TRY_ASSIGN(const auto all, co_await find_watched(&log_, std::move(request.topics)));
    ipc::WatchedList response;
    for (const auto& [topic, ends, firsts] : all) response.topics.push_back({topic, ends, firsts});
    co_return response;
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::RefreshViews request) {
    // If another engine is slow to stop, this one must not be killed for it.
    is_committing_ = true;
    const auto round = co_await run_view_round(&lane_.services().service(), &log_, info_.process,
                                               std::move(request.names));
    is_committing_ = false;
    if (!round) co_return std::unexpected(round.error());
    ipc::RefreshedViews response;
    response.round = live::round_text(*round);
    co_return response;
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::CheckModule request) {
    SharedServices& services = lane_.services();
    // A compromised engine must not start a process for each of its sessions.
    if (!services.launcher || std::exchange(lane_.is_checking_module, true)) {
        co_return contract::fail(sqlstate::kInsufficientResources,
                                 "the node cannot check another WebAssembly module now");
    }
    const auto trial = transform::make_transformer(
        lane_.core().ports, services.first().ports, services.launcher,
        transform::trial_compilation(Buffer::copy_of(request.bytecode)));
    const auto compiled = co_await await_detached(&lane_.core(), trial->load(), [this] {
        return log_.is_interrupted() || lane_.has_ended();
    });
    co_await trial->stop();
    lane_.is_checking_module = false;
    if (!compiled) co_return std::unexpected(statement_cancelled());
    if (*compiled) co_return ipc::Done();
    co_return contract::fail(sqlstate::kObjectNotInPrerequisiteState, compiled->error());
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::ListRoles question) {
    DLOG_CO_TRY_ASSIGN(const auto access, co_await access_.access_after(question.staged_count));
    co_return ipc::to_message(access_.roles(access));
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::ListGrants question) {
    DLOG_CO_TRY_ASSIGN(const auto access, co_await access_.access_after(question.staged_count));
    DLOG_CO_TRY_ASSIGN(auto grants, access_.grants(access));
    co_return ipc::to_message(contract::UserPrivileges{.tables = std::move(grants)});
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::ListPrivileges question) {
    DLOG_CO_TRY_ASSIGN(const auto access, co_await access_.access_after(question.staged_count));
    DLOG_CO_TRY_ASSIGN(const auto privileges, access_.privileges_of(access, question.role));
    co_return ipc::to_message(privileges);
}

NodeCalls::ReplyTask NodeCalls::answer(ipc::StageAccess question) {
    DLOG_CO_TRY_ASSIGN(const auto warnings, co_await access_.stage(&question));
    ipc::WarningList message;
    for (const contract::Error& one : warnings)
        message.warnings.push_back({one.sqlstate, one.message, one.hint});
    co_return message;
}

bool NodeCalls::is_listening() const {
    return listener_ != nullptr && !listener_->channels.empty();
}

bool NodeCalls::has_lost_notifications() const {
    return listener_ != nullptr && listener_->has_overflowed;
}

port::Task<void> NodeCalls::catch_up() {
    co_await notifications().catch_up(&log_.client());
}

Buffer NodeCalls::take_notifications() {
    if (listener_ == nullptr || listener_->waiting.empty()) return {};
    return notifications().take(*listener_);
}

port::Task<void> NodeCalls::close() {
    calls_.close();
    while (calls_.held() > 0) co_await calls_.left().wait();
    if (const auto listener = std::exchange(listener_, nullptr)) {
        listener->on_change = nullptr;
        notifications().remove(listener);
    }
}

port::Task<void> NodeCalls::release_locks() {
    if (!holds_locks_) co_return;
    co_await go_to_locks();
    co_await lane_.services().locks().release_all(info_.process, true);
    co_await lane_.services().locks().release_all(info_.process, false);
    co_await return_from_locks();
}

}  // namespace dlog::supervisor
