/// Runs tasks concurrently on one core, so that reading, hashing and writing overlap.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "port/spawn.h"
#include "port/sync.h"
#include "port/task.h"
#include "transfer/stored/error.h"

namespace dlog::transfer::stored {

/// Runs one background task at a time. The owner must call `join` before destroying anything that
/// the task uses.
class Background {
  public:
    void start(port::Spawn& spawn, port::Task<Result<void>> task) {
        DLOG_ASSERT(state_ == nullptr);
        state_ = std::make_shared<State>();
        spawn.spawn(run(state_, std::move(task)));
    }

    /// Returns the task's result. Succeeds at once if no task was started since the last call.
    port::Task<Result<void>> join() {
        const std::shared_ptr<State> state = std::exchange(state_, nullptr);
        if (state == nullptr) co_return {};
        while (!state->result) co_await state->ended.wait();
        co_return *state->result;
    }

  private:
    struct State {
        std::optional<Result<void>> result;
        port::Notifier ended;
    };
    static port::Task<void> run(std::shared_ptr<State> state, port::Task<Result<void>> task) {
        state->result = co_await std::move(task);
        state->ended.notify_all();
    }

    std::shared_ptr<State> state_;
};

using NumberedWork = std::function<port::Task<Result<void>>(std::size_t)>;

/// Runs `work` for the indexes 0 to `count` - 1, several at a time. After an error it starts no new
/// work, waits for the running tasks, and returns that error.
[[nodiscard]] port::Task<Result<void>> run_each(port::Spawn& spawn, std::size_t count,
                                                NumberedWork work);

}  // namespace dlog::transfer::stored
