#include "supervisor/shared_services.h"

#include <utility>

#include "base/log.h"
#include "base/sqlstate.h"
#include "lockmanager/lock_manager.h"
#include "supervisor/backend_pids.h"
#include "supervisor/session_list.h"

namespace dlog::supervisor {

SharedServices::SharedServices(const std::vector<node::Core*>& cores, const InternalAccess& access,
                               Service& service, FindLanes find_lanes, gateway::Settings objects)
    : first_(*cores.front()),
      service_(service),
      find_lanes_(std::move(find_lanes)),
      objects_(cores, std::move(objects)),
      locks_(first_.part<lockmanager::LockManager>().advisory_locks()),
      access_(access),
      notifications_(cores.size()),
      suspended_(cores.size()),
      names_(first_.shared),
      observed_(cores.size()),
      last_serial_(kClientSerialsMax) {
    locks_.on_loss([this](std::int32_t process) { return end_lock_holder(process); });
    for (node::Core* const core : cores) {
        committers_.push_back(std::make_unique<Committer>(*core, access, names_, observed_));
    }
}

Notifications& SharedServices::notifications(CoreId core, const std::string& tenant) {
    return notifications_[core.value]
        .try_emplace(tenant, first_.other(core), access_, tenant)
        .first->second;
}

port::Task<void> SharedServices::end_lock_holder(std::int32_t process) {
    first_.ports.log.warn("terminating an SQL session: too few nodes confirm its advisory lock",
                          {{"pid", process}});
    Signal signal{.process = process};
    signal.end = {.sqlstate = sqlstate::kAdminShutdown,
                  .message = "terminating session: it has lost an advisory lock",
                  .detail = "This node cannot reach a majority of the cluster."};
    (void)co_await signal_session(this, &first_, nullptr, std::move(signal));
}

std::int32_t SharedServices::take_process_number() {
    const std::lock_guard lock(mutex_);
    for (;;) {
        last_serial_ = last_serial_ == kSerialsMax ? kClientSerialsMax + 1 : last_serial_ + 1;
        const std::int32_t process = process_number(first_.config.node_id, last_serial_);
        if (processes_.insert(process).second) return process;
    }
}

void SharedServices::give_back(std::int32_t process) {
    const std::lock_guard lock(mutex_);
    processes_.erase(process);
}

}  // namespace dlog::supervisor
