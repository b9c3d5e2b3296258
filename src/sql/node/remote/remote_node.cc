#include "remote/remote_node.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/cluster_time.h"
#include "statements/grants/statement.h"
#include "wire/ipc/node_messages.h"

namespace dlog::remote {

using contract::Result;
using contract::SessionPhase;

namespace {

/// The maximum length of a role name.
constexpr std::size_t kRoleBytesMax = 1024;

}  // namespace

template <class Message>
Result<Message> RemoteNode::call_node(const ipc::ToNode& question) {
    const std::lock_guard lock(question_mutex_);
    DLOG_TRY_ASSIGN(auto told, ask<Message>(link_, session_, question));
    return std::move(told.message);
}

Result<bool> RemoteNode::lock(const contract::Lock& lock, bool is_for_transaction,
                              std::int64_t wait_ms) {
    (is_for_transaction ? has_transaction_locks_ : has_session_locks_) = true;
    auto question = ipc::lock_as<ipc::TakeLock>(lock);
    question.is_for_transaction = is_for_transaction;
    DLOG_TRY_ASSIGN(const auto at_once, call_node<ipc::Truth>(question));
    if (at_once.is_true || wait_ms <= 0) return at_once.is_true;
    if (!hooks_.waits.begin()) {
        return contract::fail(sqlstate::kInsufficientResources,
                              "too many statements are waiting for advisory locks",
                              "Try again later, or use pg_try_advisory_lock.");
    }
    question.wait_ms = static_cast<std::int32_t>(std::min(wait_ms, kNoTimeLimit));
    const auto later = call_node<ipc::Truth>(question);
    hooks_.waits.end();
    if (!later) return std::unexpected(later.error());
    return later->is_true;
}

Result<bool> RemoteNode::unlock(const contract::Lock& lock, bool is_for_transaction) {
    auto question = ipc::lock_as<ipc::ReleaseLock>(lock);
    question.is_for_transaction = is_for_transaction;
    DLOG_TRY_ASSIGN(const auto told, call_node<ipc::Truth>(question));
    return told.is_true;
}

Result<void> RemoteNode::unlock_all(bool is_for_transaction) {
    std::atomic<bool>& has_locks = is_for_transaction ? has_transaction_locks_ : has_session_locks_;
    if (!has_locks) return {};
    has_locks = false;
    ipc::ReleaseLocks question;
    question.is_for_transaction = is_for_transaction;
    DLOG_TRY(call_node<ipc::Done>(question));
    return {};
}

Result<std::vector<contract::SessionLock>> RemoteNode::locks() {
    DLOG_TRY_ASSIGN(const auto told, call_node<ipc::LockList>(ipc::ListLocks()));
    return ipc::locks_in(told);
}

void RemoteNode::note_statement(std::string_view text) {
    const std::int64_t now = contract::cluster_time_us();
    const std::lock_guard lock(mutex_);
    activity_.phase = SessionPhase::kActive;
    activity_.statement = text.substr(0, contract::Activity::kTextBytesMax);
    if (activity_.transaction_start_us == 0) activity_.transaction_start_us = now;
    activity_.statement_start_us = now;
    activity_.change_us = now;
}

void RemoteNode::note_idle(SessionPhase phase, std::string_view application) {
    const std::int64_t now = contract::cluster_time_us();
    const std::lock_guard lock(mutex_);
    activity_.phase = phase;
    activity_.application = application.substr(0, contract::Activity::kTextBytesMax);
    if (phase == SessionPhase::kIdle) activity_.transaction_start_us = 0;
    activity_.change_us = now;
}

contract::Activity RemoteNode::activity() {
    std::unique_lock lock(mutex_);
    contract::Activity activity = activity_;
    lock.unlock();
    activity.statement = grants::without_password(activity.statement);
    return activity;
}

Result<std::vector<contract::SessionInfo>> RemoteNode::sessions() {
    DLOG_TRY_ASSIGN(const auto told, call_node<ipc::SessionList>(ipc::ListSessions()));
    return ipc::sessions_in(told);
}

Result<contract::SessionInfo> RemoteNode::own_session() {
    ipc::ListSessions question;
    question.is_only_own = true;
    DLOG_TRY_ASSIGN(const auto told, call_node<ipc::SessionList>(question));
    if (told.sessions.size() != 1) return std::unexpected(unexpected_response());
    return ipc::sessions_in(told).front();
}

Result<bool> RemoteNode::signal(std::int32_t process, bool is_termination) {
    ipc::SignalSession question;
    question.process = process;
    question.is_termination = is_termination;
    DLOG_TRY_ASSIGN(const auto told, call_node<ipc::Truth>(question));
    return told.is_true;
}

Result<std::string> RemoteNode::prepare_to_notify() {
    DLOG_TRY_ASSIGN(auto topic, call_node<ipc::NotificationsTopic>(ipc::PrepareToNotify()));
    return std::move(topic.name);
}

Result<void> RemoteNode::set_listening(const std::string& channel, bool is_on) {
    if (is_on) hooks_.return_socket();
    ipc::SetListening question;
    question.name = channel;
    question.is_on = is_on;
    DLOG_TRY(call_node<ipc::Done>(question));
    const std::lock_guard lock(mutex_);
    if (is_on) {
        channels_.insert(channel);
    } else {
        channels_.erase(channel);
    }
    return {};
}

bool RemoteNode::is_listening(const std::string& channel) {
    const std::lock_guard lock(mutex_);
    return channels_.contains(channel);
}

std::vector<std::string> RemoteNode::channels() {
    const std::lock_guard lock(mutex_);
    return {channels_.begin(), channels_.end()};
}

Result<std::vector<contract::Pause::Watched>> RemoteNode::offsets_of(
    std::vector<std::string> topics) {
    ipc::FindWatched request;
    request.topics = std::move(topics);
    DLOG_TRY_ASSIGN(const auto response, call_node<ipc::WatchedList>(request));
    std::vector<contract::Pause::Watched> all;
    for (const auto& [topic, ends, firsts] : response.topics) all.push_back({topic, ends, firsts});
    return all;
}

Result<std::string> RemoteNode::refresh_views(std::vector<std::string> names) {
    // The refreshes may need this statement's thread.
    if (!hooks_.waits.begin()) {
        return contract::fail(sqlstate::kInsufficientResources,
                              "too many statements are waiting for locks or views",
                              "Try again later.");
    }
    ipc::RefreshViews request;
    request.names = std::move(names);
    auto response = call_node<ipc::RefreshedViews>(request);
    hooks_.waits.end();
    if (!response) return std::unexpected(std::move(response).error());
    return std::move(response->round);
}

Result<void> RemoteNode::check_module(std::string_view bytecode) {
    ipc::CheckModule request;
    request.bytecode = as_bytes(bytecode);
    DLOG_TRY(call_node<ipc::Done>(request));
    return {};
}

Result<std::int64_t> RemoteNode::generate(bool is_timestamp, std::int32_t count,
                                          std::int64_t after) {
    ipc::GenerateValues request;
    request.is_timestamp = is_timestamp;
    request.after = after;
    request.count = count;
    DLOG_TRY_ASSIGN(const auto first, call_node<ipc::Number>(request));
    return first.value;
}

Result<std::int64_t> RemoteNode::change_lease(const contract::LeaseCall& call) {
    ipc::ChangeLease request;
    request.operation = call.operation;
    request.table = call.table;
    request.name = call.name;
    request.holder = call.holder;
    request.value = call.value;
    request.token = call.token;
    request.ttl_ms = call.ttl_ms;
    DLOG_TRY_ASSIGN(const auto token, call_node<ipc::Number>(request));
    return token.value;
}

Result<std::vector<contract::Role>> RemoteNode::roles(std::int32_t staged_count) {
    ipc::ListRoles question;
    question.staged_count = staged_count;
    DLOG_TRY_ASSIGN(const auto told, call_node<ipc::RoleList>(question));
    if (told.roles.empty()) return std::unexpected(unexpected_response());
    return ipc::roles_in(told);
}

Result<std::vector<contract::TablePrivileges>> RemoteNode::grants(std::int32_t staged_count) {
    ipc::ListGrants question;
    question.staged_count = staged_count;
    DLOG_TRY_ASSIGN(const auto told, call_node<ipc::PrivilegeList>(question));
    return ipc::privileges_in(told).tables;
}

Result<contract::UserPrivileges> RemoteNode::privileges_of(const std::string& role,
                                                           std::int32_t staged_count) {
    ipc::ListPrivileges question;
    question.role = role.substr(0, kRoleBytesMax);
    question.staged_count = staged_count;
    DLOG_TRY_ASSIGN(const auto told, call_node<ipc::PrivilegeList>(question));
    return ipc::privileges_in(told);
}

Result<std::vector<contract::Error>> RemoteNode::stage_access(
    const contract::AccessChange& change) {
    ipc::StageAccess question;
    question.text = as_bytes(change.text);
    question.earlier_count = change.earlier_count;
    question.topics = change.topics;
    question.seen_tables = change.seen_tables;
    DLOG_TRY_ASSIGN(const auto told, call_node<ipc::WarningList>(question));
    std::vector<contract::Error> warnings;
    for (const auto& one : told.warnings) {
        warnings.push_back({.sqlstate = one.sqlstate, .message = one.message, .hint = one.hint});
    }
    return warnings;
}

}  // namespace dlog::remote
