#include "kafka/compute_pool.h"

#include <functional>
#include <utility>

#include "kafka/gateway.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

port::Task<void> offload_in_slot(node::Core* core, const access::Caller* caller,
                                 std::move_only_function<void()> job) {
    const auto slot =
        co_await core->part<Gateway>().compute_slots().take(1, guard::share_of(*caller));
    co_await core->ports.spawn.offload(std::move(job));
}

}  // namespace

partition::Offload offload_for(node::Core& core, const access::Caller& caller) {
    return [&core, &caller](std::move_only_function<void()> job) {
        return offload_in_slot(&core, &caller, std::move(job));
    };
}

}  // namespace dlog::kafka
