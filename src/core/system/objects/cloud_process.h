/// The node's side of `dlog-objects`, the process that runs the cloud vendors' SDKs.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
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
    /// is `caller`. Calls beyond kCloudStreamCount wait for a stream. A call that exceeds its
    /// timeout kills the process, which fails all unfinished uploads.
    [[nodiscard]] port::Task<Result<Buffer>> call(port::Spawn* caller, std::vector<Buffer> request,
                                                  Duration timeout);
    /// Kills the process, and fails all current and later calls of all stores with kUnavailable.
    /// Callable from any core, and ends on core 0.
    [[nodiscard]] port::Task<void> cancel(port::Spawn* caller);
    /// Cancels the calls, and waits for them and for the process.
    [[nodiscard]] port::Task<void> stop();

  private:
    port::Task<Result<Buffer>> call_here(std::vector<Buffer> request, Duration timeout,
                                         bool* has_exited);
    /// Returns an idle stream of a running process.
    port::Task<Result<port::Connection*>> acquire();
    /// Releases a failed process, none of whose streams is in use.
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
