/// The production runtime of a node: one event loop thread per core, each with its five ports.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/ids.h"
#include "base/time.h"
#include "port/ports.h"
#include "port/process.h"
#include "port/task.h"
#include "reactor/process.h"

namespace dlog::reactor {

struct Options {
    /// The number of event loops. 0 means one for each CPU available to the process.
    std::uint32_t core_count = 0;
    /// Threads for file I/O, shared by all cores. They start on demand. `background_ports` has as
    /// many again.
    std::uint32_t io_threads = 4;
    /// Threads for `Spawn::offload` and DNS lookups. 0 means one for each core.
    std::uint32_t compute_threads = 0;
    /// Null disables logging. The sink must outlive the reactor.
    LogSink* log = nullptr;
    /// If true, `on_signal` handles SIGTERM, SIGINT and SIGHUP. The reactor must then be created
    /// before the process starts any thread.
    bool handles_signals = false;
    /// Whether to ignore SIGPIPE and SIGXFSZ process-wide. A library in a host application should
    /// not. Its socket operations raise neither signal, but its file operations may.
    bool ignores_signals = true;
    /// The maximum time that `stop` waits for coroutines with outstanding I/O.
    Duration drain_limit = seconds(10);
};

/// Must be created and stopped by a non-core thread, usually the main thread. Shutdown:
/// 1. All connections and listeners close, and their pending operations fail with kClosed.
/// 2. File operations continue until all coroutines wait only for timers or for each other.
/// 3. The threads are joined, and the remaining coroutines are destroyed, newest first.
class Reactor {
  public:
    explicit Reactor(Options options);
    Reactor(const Reactor&) = delete;
    Reactor& operator=(const Reactor&) = delete;
    ~Reactor();

    [[nodiscard]] std::uint32_t core_count() const;
    [[nodiscard]] port::Ports& ports(CoreId core);
    /// Like `ports`, but the Disk has its own threads, and evicts large files from the
    /// page cache while it writes them. A slow device behind it cannot delay calls to `ports`.
    [[nodiscard]] port::Ports& background_ports(CoreId core);

    using Start = std::move_only_function<port::Task<void>(port::Ports&)>;
    /// Calls `start` on `core` and runs its task there. `start` is kept alive until the task ends.
    /// Thread-safe.
    void run(CoreId core, Start start);
    /// Like `run`, but blocks until the task ends. Must not be called on a core.
    void run_and_wait(CoreId core, Start start);

    /// Calls `handler` on core 0 for each stop signal. Requires `handles_signals`. Call it once.
    void on_signal(std::move_only_function<void(int)> handler);

    /// Starts a child process. Must be called on core 0, which owns the streams.
    [[nodiscard]] port::StartResult start_process(const Command& command);

    /// Makes `wait` return. Callable from any thread, including a core.
    void request_stop();
    /// Blocks until `request_stop`. Must not be called on a core.
    void wait();
    void stop();

  private:
    class Body;
    std::unique_ptr<Body> body_;
};

}  // namespace dlog::reactor
