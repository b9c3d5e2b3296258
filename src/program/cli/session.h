/// Helpers for commands that connect to a broker: the event loop, the cluster, the deadline, and
/// messages about failures.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::cli {

struct Invocation;

struct Session {
    const port::Ports& ports;
    client::Cluster& cluster;
    /// Limits one request with its retries: --timeout-ms.
    Duration timeout;
    /// --timeout-ms for statements of SQL, which have no limit unless the option is given: zero.
    Duration statement_timeout;
    /// If the session stops in order, the first signal to stop calls this. Before it is set, and
    /// from the second signal on, a signal ends the process.
    std::function<void()>& stop;
    /// If this is set and the session stops in order, Ctrl-C only calls this.
    std::function<void()>& interrupt;

    [[nodiscard]] Instant deadline() const;
};

/// The body of a command; its result is the exit code.
using SessionBody = std::move_only_function<port::Task<int>(Session&)>;

/// Runs `body` on a loop of its own with the cluster that the command's options name
/// (target.h).
/// `stops_in_order` is for a body that sets `Session::stop`.
[[nodiscard]] int run_session(const Invocation& invocation, SessionBody body,
                              bool stops_in_order = false);

/// Prints what went wrong and what to do next, and returns the exit code for it.
int tell(const client::Error& error);
/// Also names the object that failed, for commands that handle several.
int tell(std::string_view name, const client::Error& error);
/// Prints `text` as the failure. Keeps line ends; the rest is made `printable`.
int tell(int exit_code, std::string_view text);

/// Commands flush their buffered output when it reaches this size.
inline constexpr std::size_t kOutputBytes = 64 << 10;

/// Writes all of `text` to standard output. False if standard output is closed.
[[nodiscard]] bool write_out(std::string_view text);

}  // namespace dlog::cli
