#include "supervisor/session_list.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <variant>

#include "base/sqlstate.h"
#include "ipc/node_messages.h"
#include "names/names.h"
#include "node/cross_core.h"
#include "supervisor/engine_lane.h"
#include "supervisor/engine_session.h"
#include "supervisor/shared_services.h"

namespace dlog::supervisor {

using contract::SessionInfo;

namespace {

/// A short timeout suffices, because the engine thread that responds runs no statements.
constexpr Duration kActivityMax = seconds(1);

/// Adds the sessions of one engine on its core.
port::Task<void> add_sessions(std::shared_ptr<EngineLane> lane, const Privileges* viewer,
                              std::vector<SessionInfo>* all) {
    std::map<std::int64_t, std::size_t> places;
    ipc::ActivityRequest question;
    for (const auto& [number, session] : lane->sessions()) {
        const SessionInfo& info = session->info();
        if (viewer->oversees(session->privileges())) {
            places.emplace(number, all->size());
            question.sessions.push_back(number);
            session->locks().describe(all->emplace_back(info));
        } else if (viewer->may_at_cluster(access::Operation::kDescribe)) {
            all->push_back({.process = info.process,
                            .user = info.user,
                            .user_oid = info.user_oid,
                            .is_hidden = true});
        } else {
            // Hide the user name: even a failed authentication does not reveal which users exist.
            all->push_back({.process = info.process, .is_hidden = true});
        }
        const bool is_known =
            info.database.empty() ||
            viewer->may(access::Operation::kDescribe, names::database_topic(info.database));
        all->back().database = is_known ? info.database : "?";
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
    const auto lanes = services->lanes(core);
    // These gate holds keep the engine connections (lanes) alive.
    std::vector<port::Gate::Hold> holds;
    for (const auto& lane : lanes) holds.push_back(lane->enter());
    for (const auto& lane : lanes) co_await add_sessions(lane, viewer, all);
}

contract::Result<bool> signal_at(SharedServices& services, CoreId core, const Privileges* sender,
                                 const Signal& signal) {
    for (const auto& lane : services.lanes(core)) {
        const auto found = std::ranges::find(lane->sessions(), signal.process, [](const auto& one) {
            return one.second->info().process;
        });
        if (found == lane->sessions().end()) continue;
        const std::shared_ptr<EngineSession> session = found->second;
        if (sender != nullptr && !sender->oversees(session->privileges())) {
            return std::unexpected(contract::Error{
                .sqlstate = sqlstate::kInsufficientPrivilege,
                .message = std::string("permission denied to ") +
                           (signal.end ? "terminate process" : "cancel query"),
                .detail = "Only the session's user and administrators may do this."});
        }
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
