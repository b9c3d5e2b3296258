/// The production Spawn of one core.
#pragma once

#include <functional>
#include <vector>

#include "port/spawn.h"
#include "reactor/detached_tasks.h"
#include "reactor/loop.h"

namespace dlog::reactor {

class CoreSpawn final : public port::Spawn {
  public:
    /// `loops` are the node's event loops, indexed by core. They and the vector must outlive this.
    CoreSpawn(CoreId core, const std::vector<Loop*>& loops, WorkerPool& compute_pool)
        : core_(core), loops_(loops), compute_pool_(compute_pool) {}

    [[nodiscard]] CoreId core() const override { return core_; }
    [[nodiscard]] std::uint32_t core_count() const override {
        return static_cast<std::uint32_t>(loops_.size());
    }
    void spawn(port::Task<void> task) override { roots_.start(std::move(task)).resume(); }
    void post(CoreId core, std::coroutine_handle<> handle) override;
    port::Task<void> offload_steps(std::move_only_function<bool()> step) override;

    [[nodiscard]] Roots& roots() { return roots_; }

  private:
    const CoreId core_;
    const std::vector<Loop*>& loops_;
    WorkerPool& compute_pool_;
    Roots roots_;
};

}  // namespace dlog::reactor
