#include "supervisor/session_list.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <variant>

#include "base/sqlstate.h"
#include "node/cross_core.h"
#include "statements/names/names.h"
#include "supervisor/engine_lane.h"
#include "supervisor/engine_session.h"
#include "supervisor/shared_services.h"
#include "wire/ipc/node_messages.h"

namespace dlog::supervisor {

using contract::SessionInfo;

namespace {

/// A short timeout suffices, because the engine thread that responds runs no statements.
constexpr Duration kActivityMax = seconds(1);

/// A tenant's user learns nothing about sessions outside the tenant, not even their number.
bool is_visible(const Privileges& viewer, const Privileges& session) {
    return viewer.tenant().empty() || viewer.tenant() == session.tenant();
}

SessionInfo shown_session(const Privileges& viewer, const Privileges& session,
                          const SessionInfo& info) {
    SessionInfo shown{.process = info.process, .is_hidden = true};
    if (viewer.oversees(session)) {
        shown = info;
    } else if (viewer.may_at_cluster(access::Operation::kDescribe)) {
        // Others see no user name: even a failed authentication does not reveal which users exist.
        shown.user = info.user;
        shown.user_oid = info.user_oid;
    }
    const bool is_known = info.database.empty() || viewer.may(access::Operation::kDescribe,
                                                              names::database_topic(info.database));
    shown.database = is_known ? info.database : "?";
    return shown;
}

/// Adds the sessions of one engine on its core.
port::Task<void> add_sessions(std::shared_ptr<EngineLane> lane, const Privileges* viewer,
                              std::vector<SessionInfo>* all) {
    std::map<std::int64_t, std::size_t> places;
    ipc::ActivityRequest question;
    for (const auto& [number, session] : lane->sessions()) {
        if (!is_visible(*viewer, session->privileges())) continue;
        all->push_back(shown_session(*viewer, session->privileges(), session->info()));
        if (all->back().is_hidden) continue;
        places.emplace(number, all->size() - 1);
        question.sessions.push_back(number);
        session->locks().describe(all->back());
    }
    if (places.empty()) co_return;
    const auto answer = co_await lane->ask_engine(std::move(question), {}, kActivityMax);
    const auto* const told = answer ? std::get_if<ipc::ActivityList>(&answer->message) : nullptr;
    if (told == nullptr) co_return;
    for (const auto& one : told->sessions) {
        // An engine may report only on its own sessions.
        const auto place = places.find(one.session);
        if (place != places.end()) (*all)[place->second].activity = ipc::activity_in(one);
    }
}

port::Task<void> add_sessions_of_core(SharedServices* services, CoreId core,
                                      const Privileges* viewer, std::vector<SessionInfo>* all) {
    for (const auto& [process, session] : services->suspended(core)) {
        if (!is_visible(*viewer, session->privileges)) continue;
        all->push_back(shown_session(*viewer, session->privileges, session->info));
        if (!all->back().is_hidden) all->back().activity.phase = contract::SessionPhase::kIdle;
    }
    const auto lanes = services->lanes(core);
    // These gate holds keep the engine connections (lanes) alive.
    std::vector<port::Gate::Hold> holds;
    for (const auto& lane : lanes) holds.push_back(lane->enter());
    for (const auto& lane : lanes) co_await add_sessions(lane, viewer, all);
}

/// Returns false if the sender must not learn that the session exists.
contract::Result<bool> may_signal(const Privileges* sender, const Privileges& session,
                                  const Signal& signal) {
    if (sender == nullptr || sender->oversees(session)) return true;
    if (!is_visible(*sender, session)) return false;
    return std::unexpected(
        contract::Error{.sqlstate = sqlstate::kInsufficientPrivilege,
                        .message = std::string("permission denied to ") +
                                   (signal.end ? "terminate process" : "cancel query"),
                        .detail = "Only the session's user and administrators may do this."});
}

contract::Result<bool> signal_at(SharedServices& services, CoreId core, const Privileges* sender,
                                 const Signal& signal) {
    if (const auto& suspended = services.suspended(core); suspended.contains(signal.process)) {
        const std::shared_ptr<SuspendedSession> session = suspended.at(signal.process);
        auto is_allowed = may_signal(sender, session->privileges, signal);
        if (is_allowed.value_or(false) && signal.end) session->end(*signal.end);
        return is_allowed;
    }
    for (const auto& lane : services.lanes(core)) {
        const auto found = std::ranges::find(lane->sessions(), signal.process, [](const auto& one) {
            return one.second->info().process;
        });
        if (found == lane->sessions().end()) continue;
        const std::shared_ptr<EngineSession> session = found->second;
        auto is_allowed = may_signal(sender, session->privileges(), signal);
        if (!is_allowed.value_or(false)) return is_allowed;
        if (signal.end) {
            session->end(*signal.end);
        } else {
            session->interrupt(wire::Interrupt::kRequested);
        }
        return true;
    }
    return false;
}

}  // namespace

port::Task<std::vector<SessionInfo>> list_sessions(SharedServices* services, node::Core* home,
                                                   const Privileges* viewer) {
    std::vector<SessionInfo> all;
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core, [&](node::Core& there) {
            return add_sessions_of_core(services, there.id(), viewer, &all);
        });
    }
    auto waits = co_await node::on(home, &services->first(), [services](node::Core& /*first*/) {
        return services->locks().table().waits();
    });
    for (SessionInfo& session : all) {
        const auto wait = waits.find(session.process);
        if (wait == waits.end()) continue;
        session.waits_for_lock = true;
        session.blockers = std::move(wait->second);
    }
    std::ranges::sort(all, {}, &SessionInfo::process);
    co_return all;
}

port::Task<contract::Result<bool>> signal_session(SharedServices* services, node::Core* home,
                                                  const Privileges* sender, Signal signal) {
    for (node::Core* const core : home->shared.cores) {
        auto found = co_await node::on(home, core, [&](node::Core& there) {
            return signal_at(*services, there.id(), sender, signal);
        });
        if (!found || *found) co_return found;
    }
    co_return false;
}

}  // namespace dlog::supervisor
