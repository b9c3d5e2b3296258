/// A child process of the node.
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::port {

/// Callable from any core. The process's streams close when it exits.
class Process {
  public:
    virtual ~Process() = default;
    /// Kills the process immediately.
    virtual void kill() = 0;
    /// The CPU time of all its threads so far, or zero if that is unknown.
    [[nodiscard]] virtual Duration cpu_time() { return {}; }
    /// Stops or continues all its threads. Only a process with a `cpu_time` supports this.
    virtual void set_paused(bool /*is_paused*/) {}
    /// Lets all other processes preempt its threads. It does nothing if it could not be undone.
    virtual void set_background(bool /*is_background*/) {}
    /// Waits for the process to exit, and kills it after `patience`. Returns the exit reason, such
    /// as "exit status 1" or "signal 9 (Killed)". Await this once before destruction, on the core
    /// that started the process.
    [[nodiscard]] virtual Task<std::string> ended(Duration patience) = 0;
};

/// Memory shared with another process. Any core may use its own region.
class SharedMemory {
  public:
    virtual ~SharedMemory() = default;
    [[nodiscard]] virtual MutableBytes bytes() = 0;
};

/// Hands sockets off to a child process. Only one core may use it at a time.
class SocketHandoff {
  public:
    virtual ~SocketHandoff() = default;
    /// Sends the connection's descriptor to the process, and detaches the connection from its core
    /// until `Net::adopt`. Never blocks. Returns false, and changes nothing, unless the connection
    /// is a plain socket with no pending operation.
    [[nodiscard]] virtual bool lend(Connection& connection) = 0;
};

struct StartedProcess {
    std::unique_ptr<Process> process;
    /// The streams belong to the core that started the process.
    std::vector<ConnectionPtr> streams;
    std::vector<std::unique_ptr<SocketHandoff>> lenders = {};
    /// Read-only for the child process.
    std::shared_ptr<SharedMemory> memory = {};
    /// Written by the child process, so its contents are untrusted.
    std::shared_ptr<SharedMemory> notes = {};
};

/// The error is a message without a final period.
using StartResult = std::expected<StartedProcess, std::string>;

}  // namespace dlog::port
