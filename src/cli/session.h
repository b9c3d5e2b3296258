/// Shared support for commands that connect to a broker: event loop, cluster client, deadlines and
/// error reporting.
#pragma once

#include <functional>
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
    /// The timeout for one request including its retries (--timeout-ms).
    Duration timeout;
    /// The timeout for SQL statements: --timeout-ms if given, otherwise zero, which means no limit.
    Duration statement_timeout;
    /// With graceful shutdown, the first termination signal calls this. If it is not set, or on a
    /// second signal, the process exits immediately.
    std::function<void()>& stop;
    /// With graceful shutdown, Ctrl-C calls this instead of `stop` if it is set.
    std::function<void()>& interrupt;

    [[nodiscard]] Instant deadline() const;
};

/// The body of a command; its result is the exit code.
using SessionBody = std::move_only_function<port::Task<int>(Session&)>;

/// Runs `body` on its own event loop, connected to the cluster that the options specify (target.h).
/// `stops_gracefully` enables graceful shutdown through `Session::stop`.
[[nodiscard]] int run_session(const Invocation& invocation, SessionBody body,
                              bool stops_gracefully = false);

/// Like `run_session` with graceful shutdown, but also runs `body` if no broker is reachable yet.
[[nodiscard]] int run_service(const Invocation& invocation, SessionBody body);

/// Prints the error and a hint to standard error, and returns the matching exit code.
int tell(const client::Error& error);
/// Prints the error prefixed with the object's name, for commands that handle several objects.
int tell(std::string_view name, const client::Error& error);
/// Prints `text` to standard error and returns `exit_code`. Each line is sanitized with
/// `printable`.
int tell(int exit_code, std::string_view text);

/// Commands flush their buffered output when it reaches this size.
inline constexpr std::size_t kOutputBytes = 64 << 10;

/// Writes all of `text` to standard output. False if standard output is closed.
[[nodiscard]] bool write_out(std::string_view text);

}  // namespace dlog::cli
