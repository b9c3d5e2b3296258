#include "supervisor/revocations.h"

#include <algorithm>

#include "base/sqlstate.h"
#include "supervisor/databases.h"

namespace dlog::supervisor {

std::optional<wire::Error> Revocations::find(const Privileges& session,
                                             const std::string& database) {
    const auto termination = [](const char* reason, const char* hint = "") {
        return wire::Error{.sqlstate = sqlstate::kAdminShutdown,
                           .message = std::string("terminating session: ") + reason,
                           .hint = hint};
    };
    if (core_.view == nullptr) return termination("the node is stopping");
    const access::Caller& caller = session.caller();
    const metadata::State& state = core_.view->state();
    if (metadata::is_deleted(state, caller))
        return termination(caller.password_id == 0 ? "its user was deleted"
                                                   : "its password is no longer valid");
    if (!database.empty() && !has_database(core_, database))
        return termination("its database was dropped");
    if (checked_ != nullptr ? checked_->is_unchanged_for(caller, state.rules())
                            : session.is_current(core_))
        return std::nullopt;
    auto current = std::ranges::find(current_, caller, &Privileges::caller);
    if (current == current_.end()) current = current_.emplace(current, core_, caller);
    if (current->includes(session)) return std::nullopt;
    return termination("its user has lost a privilege",
                       "Reconnect to continue with the remaining privileges.");
}

}  // namespace dlog::supervisor
