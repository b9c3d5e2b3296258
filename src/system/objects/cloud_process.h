/// The node's side of `dlog-objects`, the process that runs the cloud vendors' SDKs.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "objects/cloud_messages.h"
#include "objects/store.h"
#include "port/ports.h"
#include "port/process.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::objects {

/// One instance serves all cores and stores of a program. The first call starts the process, and so
/// does the next one after it has died; until then there is no process and no timer. The state
/// belongs to core 0. Await `stop` there before destruction.
class CloudProcess {
  public:
    /// Starts `dlog-objects` with kCloudStreamCount streams, on core 0.
    using Launcher = std::function<port::StartResult()>;

    /// `ports` are those of core 0.
    CloudProcess(const port::Ports& ports, Launcher launcher)
        : ports_(ports), launcher_(std::move(launcher)) {}

    /// Sends a request and returns the data of its response. Callable from any core, whose `spawn`
    /// is `caller`. Calls beyond kCloudStreamCount wait in FIFO order. A call that exceeds its
    /// timeout kills the process, which fails the concurrent calls and all unfinished uploads.
    [[nodiscard]] port::Task<Result<Buffer>> call(port::Spawn* caller, std::vector<Buffer> request,
                                                  Duration timeout);
    /// Kills the process, fails all current and later calls with kUnavailable, and waits for them.
    [[nodiscard]] port::Task<void> stop();

  private:
    port::Task<Result<Buffer>> call_here(std::vector<Buffer> request, Duration timeout);
    /// Returns an idle stream of a running process.
    port::Task<Result<port::Connection*>> acquire();
    /// Waits for the calls of a failed process, and reaps it.
    port::Task<void> reap();
    void fail();

    const port::Ports ports_;
    const Launcher launcher_;
    std::unique_ptr<port::Process> process_;
    std::vector<port::ConnectionPtr> streams_;
    std::vector<port::Connection*> idle_;
    port::Notifier changed_;
    std::size_t call_count_ = 0;
    bool has_failed_ = false;
    bool is_stopping_ = false;
};

}  // namespace dlog::objects
