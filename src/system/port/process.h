/// Another program that the node runs.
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

/// Any core may call it. Its streams tell of its end.
class Process {
  public:
    virtual ~Process() = default;
    /// Ends it at once, wherever it is.
    virtual void kill() = 0;
    /// Waits on the core that started it until it has ended, and kills it if that takes longer than
    /// `patience`. Returns how it ended, as in "exit status 1" or "signal 9 (Killed)". To be
    /// awaited once, before this is destroyed.
    [[nodiscard]] virtual Task<std::string> ended(Duration patience) = 0;
};

/// Memory that this process and another one both have. Any core may use its part.
class SharedMemory {
  public:
    virtual ~SharedMemory() = default;
    [[nodiscard]] virtual MutableBytes bytes() = 0;
};

/// Passes connections to a process. For one core at a time.
class Lender {
  public:
    virtual ~Lender() = default;
    /// Gives the process a descriptor of the connection, which leaves its core until `Net::adopt`
    /// takes it back. Never waits. Returns false, and changes nothing, unless the connection is a
    /// plain socket on which nothing is pending.
    [[nodiscard]] virtual bool lend(Connection& connection) = 0;
};

struct StartedProcess {
    std::unique_ptr<Process> process;
    /// They belong to the core that started it.
    std::vector<ConnectionPtr> streams;
    std::vector<std::unique_ptr<Lender>> lenders = {};
    /// The process can only read this.
    std::shared_ptr<SharedMemory> memory = {};
    /// The process writes this, so nothing in it can be trusted.
    std::shared_ptr<SharedMemory> notes = {};
};

/// The error is a sentence without a full stop.
using StartResult = std::expected<StartedProcess, std::string>;

}  // namespace dlog::port
