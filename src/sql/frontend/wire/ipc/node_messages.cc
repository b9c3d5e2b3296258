#include "wire/ipc/node_messages.h"

#include "contract/locking/mode.h"

namespace dlog::ipc {

namespace {

/// The start of the year 10000.
constexpr std::int64_t kTimeEndUs = 253'402'300'800'000'000;

template <class Data>
void put_activity(const contract::Activity& activity, Data& data) {
    data.phase = static_cast<std::int8_t>(activity.phase);
    data.application = activity.application;
    data.statement = activity.statement;
    data.transaction_start_us = activity.transaction_start_us;
    data.statement_start_us = activity.statement_start_us;
    data.change_us = activity.change_us;
}

template <class Data>
contract::Activity take_activity(const Data& data) {
    using contract::SessionPhase;
    const auto time = [](std::int64_t us) { return us > 0 && us < kTimeEndUs ? us : 0; };
    const auto phase = static_cast<SessionPhase>(data.phase);
    const bool is_phase =
        phase >= SessionPhase::kUnknown && phase <= SessionPhase::kInFailedTransaction;
    return {.phase = is_phase ? phase : SessionPhase::kUnknown,
            .application = data.application.substr(0, contract::Activity::kTextBytesMax),
            .statement = data.statement.substr(0, contract::Activity::kTextBytesMax),
            .transaction_start_us = time(data.transaction_start_us),
            .statement_start_us = time(data.statement_start_us),
            .change_us = time(data.change_us)};
}

}  // namespace

LockList to_message(std::span<const contract::SessionLock> locks) {
    LockList message;
    for (const contract::SessionLock& one : locks) {
        auto& data = message.locks.emplace_back(lock_as<LockList::LockData>(one.lock));
        data.process = one.process;
        data.waits_since_ms = one.waits_since_ms;
    }
    return message;
}

std::vector<contract::SessionLock> locks_in(const LockList& message) {
    std::vector<contract::SessionLock> locks;
    for (const auto& data : message.locks)
        locks.push_back({lock_in(data), data.process, data.waits_since_ms});
    return locks;
}

SessionList to_message(std::span<const contract::SessionInfo> sessions) {
    SessionList message;
    for (const contract::SessionInfo& session : sessions) {
        auto& data = message.sessions.emplace_back();
        data.process = session.process;
        data.user = session.user;
        data.user_oid = session.user_oid;
        data.database = session.database;
        data.is_hidden = session.is_hidden;
        data.client_host = session.addresses.client_host;
        data.client_port = session.addresses.client_port;
        data.server_host = session.addresses.server_host;
        data.server_port = session.addresses.server_port;
        data.start_ms = session.start_ms;
        data.waits_for_lock = session.waits_for_lock;
        data.blockers = session.blockers;
        for (const auto& [table, mode, is_row, since_ms] : session.table_locks)
            data.table_locks.push_back({table, static_cast<std::int8_t>(mode), is_row, since_ms});
        put_activity(session.activity, data);
    }
    return message;
}

std::vector<contract::SessionInfo> sessions_in(const SessionList& message) {
    std::vector<contract::SessionInfo> sessions;
    for (const auto& data : message.sessions) {
        sessions.push_back(
            {.process = data.process,
             .user = data.user,
             .user_oid = data.user_oid,
             .is_hidden = data.is_hidden,
             .addresses = {data.client_host, data.client_port, data.server_host, data.server_port},
             .start_ms = data.start_ms,
             .waits_for_lock = data.waits_for_lock,
             .blockers = data.blockers,
             .activity = take_activity(data),
             .database = data.database});
        for (const auto& [table, mode, is_row, since_ms] : data.table_locks) {
            sessions.back().table_locks.push_back(
                {table, static_cast<locking::Mode>(mode), is_row, since_ms});
        }
    }
    return sessions;
}

ActivityList::ActivityData to_message(std::int64_t session, const contract::Activity& activity) {
    ActivityList::ActivityData data;
    data.session = session;
    put_activity(activity, data);
    return data;
}

contract::Activity activity_in(const ActivityList::ActivityData& message) {
    return take_activity(message);
}

RoleList to_message(std::span<const contract::Role> roles) {
    RoleList message;
    for (const contract::Role& role : roles) {
        message.roles.push_back(
            {role.name, role.oid, role.is_super, role.can_login, role.member_of});
    }
    return message;
}

std::vector<contract::Role> roles_in(const RoleList& message) {
    std::vector<contract::Role> roles;
    for (const auto& role : message.roles) {
        roles.push_back({role.name, role.oid, role.is_super, role.can_login, role.member_of});
    }
    return roles;
}

PrivilegeList to_message(const contract::UserPrivileges& privileges) {
    PrivilegeList message;
    message.may_create = privileges.may_create;
    message.creatable = privileges.creatable;
    for (const contract::TablePrivileges& one : privileges.tables) {
        message.tables.push_back(
            {one.table, one.grantee, one.may_read, one.may_write, one.may_empty});
    }
    return message;
}

contract::UserPrivileges privileges_in(const PrivilegeList& message) {
    contract::UserPrivileges privileges{.may_create = message.may_create,
                                        .creatable = message.creatable};
    for (const auto& one : message.tables) {
        privileges.tables.push_back(
            {one.table, one.grantee, one.may_read, one.may_write, one.may_empty});
    }
    return privileges;
}

}  // namespace dlog::ipc
