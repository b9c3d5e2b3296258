/// The services that the sessions of all engines of a node share.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <vector>

#include "base/ids.h"
#include "lockmanager/advisory_locks.h"
#include "node/core.h"
#include "port/task.h"
#include "subprocess/subprocess.h"
#include "supervisor/commits/committer.h"
#include "supervisor/commits/transaction_names.h"
#include "supervisor/gateway/gateway.h"
#include "supervisor/internal_client.h"
#include "supervisor/notifications.h"
#include "supervisor/suspended_session.h"

namespace dlog::supervisor {

class EngineLane;
class Service;

/// Outlives all sessions.
class SharedServices {
  public:
    /// Returns a core's lanes. Must be called on that core.
    using FindLanes = std::function<std::vector<std::shared_ptr<EngineLane>>(CoreId)>;

    /// `access` and `service` must outlive this object.
    SharedServices(const std::vector<node::Core*>& cores, const InternalAccess& access,
                   Service& service, FindLanes find_lanes, gateway::Settings objects);
    SharedServices(const SharedServices&) = delete;
    SharedServices& operator=(const SharedServices&) = delete;

    /// The core to which `locks` belongs.
    [[nodiscard]] node::Core& first() const { return first_; }
    [[nodiscard]] Service& service() const { return service_; }
    [[nodiscard]] lockmanager::AdvisoryLocks& locks() { return locks_; }
    [[nodiscard]] gateway::Gateway& objects() { return objects_; }
    [[nodiscard]] const gateway::Gateway& objects() const { return objects_; }
    [[nodiscard]] ObservedTimes& observed() { return observed_; }
    [[nodiscard]] Committer& committer(CoreId core) const { return *committers_[core.value]; }
    /// These two must be called on the core. `tenant` may be empty.
    [[nodiscard]] Notifications& notifications(CoreId core, const std::string& tenant);
    /// Keyed by process id.
    using SuspendedSessions = std::map<std::int32_t, std::shared_ptr<SuspendedSession>>;
    [[nodiscard]] SuspendedSessions& suspended(CoreId core) { return suspended_[core.value]; }
    [[nodiscard]] std::size_t suspended_count(CoreId core) const {
        return suspended_[core.value].size();
    }
    [[nodiscard]] std::vector<std::shared_ptr<EngineLane>> lanes(CoreId core) const {
        return find_lanes_(core);
    }

    /// Thread-safe. Reserves a process id for an HTTP session until `give_back`.
    [[nodiscard]] std::int32_t take_process_number();
    void give_back(std::int32_t process);

    /// Starts `dlog-functions`. It is set before the first session.
    subprocess::Launcher launcher;

  private:
    [[nodiscard]] port::Task<void> end_lock_holder(std::int32_t process);

    node::Core& first_;
    Service& service_;
    const FindLanes find_lanes_;
    gateway::Gateway objects_;
    lockmanager::AdvisoryLocks& locks_;
    const InternalAccess& access_;
    std::vector<std::map<std::string, Notifications>> notifications_;  ///< by core and tenant
    std::vector<SuspendedSessions> suspended_;                         ///< by core
    TransactionNames names_;
    ObservedTimes observed_;
    std::vector<std::unique_ptr<Committer>> committers_;  ///< by core
    std::mutex mutex_;
    std::int32_t last_serial_ = 0;
    std::set<std::int32_t> processes_;
};

}  // namespace dlog::supervisor
