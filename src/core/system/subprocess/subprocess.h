/// A sandboxed program beside the node, which serves one request at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>

#include "base/buffer.h"
#include "base/time.h"
#include "port/clock.h"
#include "port/ports.h"
#include "port/process.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::subprocess {

/// Starts the named program with one stream, and limits its memory. The implementations are
/// `daemon::subprocess_launcher` and, in the simulator, `in_process`.
using Launcher =
    std::function<port::StartResult(const std::string& program, std::size_t memory_bytes)>;

struct Options {
    std::string program;  ///< such as "dlog-schemas"
    std::size_t memory_bytes = std::size_t{256} << 20;
    std::size_t response_bytes_max = std::size_t{64} << 20;
    /// The process is stopped after this time without a call.
    Duration idle_max = seconds(60);
};

struct Error {
    enum class Kind : std::uint8_t {
        kCannotStart,  ///< The program is missing, or the system has no resources for it.
        kTimedOut,
        kExited,  ///< It crashed, exceeded its memory or sent an oversized response.
        kStopping,
    };
    Kind kind = Kind::kExited;
    /// Names the program, and has no final period.
    std::string message;
};

/// Belongs to core 0. The first call starts the process, and so does the next one after a failure
/// or an idle period. Await `stop` before destruction.
class Subprocess final : private port::Timer {
  public:
    Subprocess(port::Ports ports, Launcher launcher, Options options);

    /// Concurrent calls wait in FIFO order, and `timeout` starts when it is this call's turn. The
    /// process is killed at any error.
    [[nodiscard]] port::Task<std::expected<Buffer, Error>> call(Buffer request, Duration timeout);
    /// Kills the process, fails all current and later calls, and waits for them.
    [[nodiscard]] port::Task<void> stop();

    [[nodiscard]] bool is_running() const { return process_ != nullptr; }
    /// The number of calls that are running or waiting, for callers that bound their queue.
    [[nodiscard]] std::uint64_t call_count() const { return next_ticket_ - turn_; }

  private:
    port::Task<std::expected<Buffer, Error>> call_in_turn(Buffer request, Duration timeout);
    port::Task<std::expected<Buffer, std::string>> exchange(Buffer request);
    port::Task<void> take_turn();
    void end_turn();
    /// Returns the exit reason.
    port::Task<std::string> end_process(Duration patience);
    port::Task<void> end_in_turn();
    /// The idle timeout.
    void fired() override;

    port::Ports ports_;
    const Launcher launcher_;
    const Options options_;
    std::unique_ptr<port::Process> process_;
    port::ConnectionPtr stream_;
    std::uint64_t next_ticket_ = 0;
    std::uint64_t turn_ = 0;
    port::Notifier turn_ended_;
    bool is_stopping_ = false;
};

}  // namespace dlog::subprocess
