#include "reactor/spawn.h"

namespace dlog::reactor {

void CoreSpawn::post(CoreId core, std::coroutine_handle<> handle) {
    DLOG_ASSERT(core.value < loops_.size(), core, loops_.size());
    loops_[core.value]->post(handle);
}

port::Task<void> CoreSpawn::offload_steps(std::move_only_function<bool()> step) {
    co_await BlockingCall(*loops_[core_.value], &compute_pool_, [&step] {
        while (step()) yield_cpu();
        return true;
    });
}

}  // namespace dlog::reactor
