#include "cli/session.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "base/log.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/target.h"
#include "cli/terminal.h"
#include "files/write_all.h"
#include "port/clock.h"
#include "reactor/reactor.h"

namespace dlog::cli {

namespace {

using protocol::ErrorCode;

std::string_view advice(const client::Error& error) {
    switch (error.kind) {
        case client::ErrorKind::kUnreachable:
            return "is a node running there? start one with `dlog serve`, or set --bootstrap";
        case client::ErrorKind::kTimedOut:
            return "is the node overloaded or stopped? raise --timeout-ms to wait longer";
        case client::ErrorKind::kDisconnected:
            if (error.detail.contains("speaks TLS"))
                return "enable TLS with -X security.protocol=ssl";
            return error.detail.contains("requires authentication")
                       ? "authenticate with --profile NAME or -X sasl.username=NAME"
                       : "";
        case client::ErrorKind::kBroker:
            break;
        default:
            return {};
    }
    switch (error.code) {
        case ErrorCode::kUnknownTopicOrPartition:
            return "`dlog topic list` shows the topics, `dlog topic create` creates one";
        case ErrorCode::kTopicAlreadyExists:
            return "use --if-not-exists to ignore this error";
        case ErrorCode::kMessageTooLarge:
        case ErrorCode::kRecordListTooLarge:
            return "raise the topic's max.message.bytes, or send smaller records";
        case ErrorCode::kKafkaStorageError:
            return "the node's disk is full or failing, or files are missing; see its log";
        default:
            return {};
    }
}

/// One run of a command.
struct SessionRun {
    client::ClusterConfig config;
    client::Security security;
    Duration timeout;
    Duration statement_timeout;
    SessionBody body;
    bool needs_broker = true;
    /// Must outlive the body, because closing connections still use these ports.
    std::unique_ptr<client::SecurePorts> secured = nullptr;
    std::function<void()> stop = {};
    std::function<void()> interrupt = {};
    int exit_code = kFailed;
};

port::Task<void> run_session_body(const port::Ports* ports, SessionRun* run) {
    auto secured = client::SecurePorts::open(*ports, run->security);
    if (!secured) {
        run->exit_code = tell(kUsage, secured.error());
        co_return;
    }
    run->secured = *std::move(secured);
    run->secured->prepare(run->config.connection);
    client::Cluster cluster(run->secured->ports(), run->config);
    Session session{*ports,    cluster,       run->timeout, run->statement_timeout,
                    run->stop, run->interrupt};
    // Fail fast if no broker is reachable at the start. Later disconnects are retried, since the
    // broker may return.
    client::Result<client::ConnectionPtr> first;
    if (run->needs_broker) first = co_await cluster.any_connection();
    run->exit_code = first ? co_await run->body(session) : tell(first.error());
    cluster.close();
}

void handle_signals(reactor::Reactor& reactor, SessionRun& run) {
    reactor.on_signal([&run, count = 0](int signal) mutable {
        if (signal == SIGINT && run.interrupt) return run.interrupt();
        // When a terminal closes, both the shell and the kernel may send SIGHUP, so do not count
        // it.
        if (signal != SIGHUP) ++count;
        if (!run.stop || count > 1) end_by(signal);
        run.stop();
    });
}

int run_on_loop(const Invocation& invocation, SessionBody body, bool stops_gracefully,
                bool needs_broker) {
    auto target = find_target(invocation);
    if (!target) return tell(kUsage, target.error());
    const auto timeout_ms =
        whole_number("timeout-ms", invocation.option("timeout-ms"), 1, 86'400'000);
    if (!timeout_ms) return tell(kUsage, timeout_ms.error());
    client::ClusterConfig config{.bootstrap = std::move(target->bootstrap)};
    // Nodes accept writes to internal topics only from the client id "__admin_client".
    config.connection.client_id = invocation.is_given("internal") ? "__admin_client" : "dlog-cli";
    // Split the timeout, so that every address is tried even if none responds.
    const auto addresses = static_cast<std::int64_t>(config.bootstrap.size());
    config.connection.connect_timeout =
        milliseconds(std::clamp<std::int64_t>(*timeout_ms / addresses, 1, 10'000));
    config.request_timeout = milliseconds(*timeout_ms);
    SessionRun run{
        .config = std::move(config),
        .security = std::move(target->security),
        .timeout = milliseconds(*timeout_ms),
        .statement_timeout = milliseconds(invocation.is_given("timeout-ms") ? *timeout_ms : 0),
        .body = std::move(body),
        .needs_broker = needs_broker};
    reactor::Reactor reactor({.core_count = 1,
                              .io_threads = 4,
                              .compute_threads = 2,
                              .handles_signals = stops_gracefully});
    if (stops_gracefully) handle_signals(reactor, run);
    reactor.run_and_wait(CoreId(0),
                         [&](port::Ports& ports) { return run_session_body(&ports, &run); });
    reactor.stop();
    return run.exit_code;
}

}  // namespace

Instant Session::deadline() const {
    return ports.clock.now() + timeout;
}

int run_session(const Invocation& invocation, SessionBody body, bool stops_gracefully) {
    return run_on_loop(invocation, std::move(body), stops_gracefully, true);
}

int run_service(const Invocation& invocation, SessionBody body) {
    return run_on_loop(invocation, std::move(body), true, false);
}

int tell(const client::Error& error) {
    return tell({}, error);
}

int tell(std::string_view name, const client::Error& error) {
    std::string text = printable(name) + (name.empty() ? "" : ": ") + printable(error.text());
    const std::string_view next = advice(error);
    if (!next.empty()) text += "\n  " + std::string(next);
    const bool is_unreachable =
        error.kind == client::ErrorKind::kUnreachable || error.kind == client::ErrorKind::kTimedOut;
    return tell(is_unreachable ? kUnreachable : kFailed, text);
}

int tell(int exit_code, std::string_view text) {
    std::string shown = "dlog: ";
    for (bool has_more = true; has_more;) {
        const std::size_t end = text.find('\n');
        shown += printable(text.substr(0, end)) + '\n';
        has_more = end != std::string_view::npos;
        if (has_more) text.remove_prefix(end + 1);
    }
    std::fputs(shown.c_str(), stderr);
    return exit_code;
}

bool write_out(std::string_view text) {
    return files::write_all(STDOUT_FILENO, as_bytes(text));
}

}  // namespace dlog::cli
