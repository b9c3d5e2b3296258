// The commands `lease` and `lock`.
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/administration/coordination/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "client/coordination/requests.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "port/sync.h"

namespace dlog::cli {

namespace {

using primitives::LeaseRequest;
using DecidedLease = client::Decided<client::GrantedLease>;

/// `dlog lock` notices an exit, a signal or a lost lock after this long.
constexpr Duration kLockCheckInterval = milliseconds(5);

struct LeasePlan {
    std::string table;
    LeaseRequest request;
    /// Unlimited if unset.
    std::optional<Duration> wait = {};
};

std::expected<LeasePlan, std::string> plan_lease(const Invocation& invocation,
                                                 primitives::Operation operation) {
    LeasePlan plan{invocation.option("table"), {operation, invocation.arguments.at(0)}};
    if (operation == primitives::Operation::kAcquire) {
        plan.request.holder = invocation.option("holder");
        plan.request.value = invocation.option("value");
        DLOG_TRY_ASSIGN(const std::int64_t ttl_ms,
                        whole_number("ttl-ms", invocation.option("ttl-ms"),
                                     primitives::kTtlMin.ms(), primitives::kTtlMax.ms()));
        plan.request.ttl = milliseconds(ttl_ms);
        if (const std::string text = invocation.option("wait-ms"); !text.empty()) {
            DLOG_TRY_ASSIGN(const auto wait_ms, whole_number("wait-ms", text, 0, INT32_MAX));
            plan.wait = milliseconds(wait_ms);
        }
    } else if (operation != primitives::Operation::kDescribe) {
        if (!parse_into(invocation.arguments.at(1), plan.request.token))
            return unexpected<std::string>("TOKEN is the number that `dlog lease acquire` printed");
    }
    return plan;
}

port::Task<DecidedLease> send_lease_plan(Session& session, LeasePlan plan) {
    if (plan.request.operation != primitives::Operation::kAcquire)
        return client::update_lease(session.cluster, plan.table, plan.request, session.deadline());
    if (plan.request.holder.empty())
        plan.request.holder = client::unique_holder(session.cluster, "dlog");
    return client::await_lease(session.cluster, plan.table, plan.request,
                               plan.wait ? session.ports.clock.now() + *plan.wait : kNever);
}

int report_lease_error(const DecidedLease& lease) {
    return lease ? tell(kFailed, lease->error().message) : tell(lease.error());
}

port::Task<int> print_lease(Session& session, LeasePlan plan) {
    using enum primitives::Operation;
    const DecidedLease decided = co_await send_lease_plan(session, plan);
    if (!decided || !*decided) co_return report_lease_error(decided);
    const client::GrantedLease& lease = **decided;
    std::string text = std::to_string(lease.token);
    if (plan.request.operation == kRelease) text = "released";
    if (plan.request.operation == kRenew)
        text = "renewed for " + std::to_string(lease.ttl.ms()) + " ms";
    if (plan.request.operation == kDescribe) {
        if (lease.token == 0)
            co_return tell(kFailed, "nobody holds lease " + json_string(plan.request.name));
        text = json_object({{"holder", json_string(lease.holder)},
                            {"value", json_string(lease.value)},
                            {"token", text},
                            {"ttl_ms", std::to_string(lease.ttl.ms())},
                            {"remaining_ms", std::to_string(lease.remaining.ms())}});
    }
    co_return write_out(text + '\n') ? kOk : kFailed;
}

int run_lease(const Invocation& invocation, primitives::Operation operation) {
    const auto plan = plan_lease(invocation, operation);
    if (!plan) return tell(kUsage, plan.error());
    return run_session(invocation, [&](Session& session) { return print_lease(session, *plan); });
}

port::Task<int> create_table_of_leases(Session& session, std::string table,
                                       std::int32_t partitions) {
    const auto is_new =
        co_await client::create_lease_table(session.cluster, table, partitions, session.deadline());
    if (!is_new) co_return tell(is_new.error());
    if (!*is_new) co_return tell(kFailed, "topic " + printable(table) + " already exists");
    co_return write_out("created " + table + '\n') ? kOk : kFailed;
}

/// Hands the terminal from one process group to another, if the first has it.
void pass_terminal(pid_t from, pid_t to) {
    if (::tcgetpgrp(STDIN_FILENO) != from) return;
    const auto handler = ::signal(SIGTTOU, SIG_IGN);
    ::tcsetpgrp(STDIN_FILENO, to);
    ::signal(SIGTTOU, handler);
}

/// Returns the child's process id, or -1. The child dies with this process, which holds its lock.
/// It leads a process group, so that its own children can be stopped too.
pid_t start_locked_command(std::vector<std::string> words, std::int64_t token) {
    std::string variable = "DLOG_FENCING_TOKEN=" + std::to_string(token);
    std::vector<char*> environment{variable.data()};
    for (char** entry = environ; *entry != nullptr; ++entry) {
        if (!std::string_view(*entry).starts_with("DLOG_FENCING_TOKEN="))
            environment.push_back(*entry);
    }
    environment.push_back(nullptr);
    std::vector<char*> arguments;
    for (std::string& word : words) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    const std::string failure = "dlog: cannot run " + printable(words[0]) + '\n';
    const pid_t group = ::getpgrp();
    const pid_t child = ::fork();
    // Both processes set the group, because either may run first.
    if (child >= 0) ::setpgid(child, child);
    if (child != 0) return child;
    pass_terminal(group, ::getpid());
    sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    ::signal(SIGPIPE, SIG_DFL);
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::execvpe(arguments[0], arguments.data(), environment.data());
    (void)!::write(STDERR_FILENO, failure.data(), failure.size());
    ::_exit(127);
}

struct HeldLock {
    LeasePlan plan;
    client::GrantedLease lease;
    bool is_ending = false;
    bool is_renewing = true;
    port::Notifier changed = {};
};

port::Task<void> renew_held_lock(Session* session, HeldLock* lock) {
    port::Clock& clock = session->ports.clock;
    while (!lock->is_ending && clock.now() < lock->lease.valid_until) {
        co_await lock->changed.wait_until(clock, clock.now() + Duration{lock->lease.ttl.ns / 4});
        if (lock->is_ending) break;
        const DecidedLease renewed = co_await client::update_lease(
            session->cluster, lock->plan.table, lock->plan.request, lock->lease.valid_until);
        if (renewed) lock->lease.valid_until = *renewed ? (*renewed)->valid_until : Instant{};
    }
    lock->is_renewing = false;
    lock->changed.notify_all();
}

/// Returns the exit code, or nothing if the lock was lost. `child` is 0 without a command.
port::Task<std::optional<int>> watch_held_lock(Session& session, const HeldLock* lock,
                                               pid_t child) {
    port::Clock& clock = session.ports.clock;
    bool is_stopped = false;
    session.stop = [&] { is_stopped = child == 0 || ::kill(-child, SIGTERM) != 0; };
    std::optional<int> code;
    while (!code && clock.now() + kLockCheckInterval < lock->lease.valid_until) {
        co_await port::sleep_for(clock, kLockCheckInterval);
        if (is_stopped) code = kOk;
        if (int status = 0; child != 0 && ::waitpid(child, &status, WNOHANG) == child)
            code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    }
    session.stop = nullptr;
    if (child == 0) co_return code;
    ::kill(-child, SIGKILL);
    pass_terminal(child, ::getpgrp());
    co_return code;
}

port::Task<int> run_with_lock(Session& session, LeasePlan plan, std::vector<std::string> command) {
    std::string& holder = plan.request.holder;
    if (!holder.empty()) holder = client::unique_holder(session.cluster, holder);
    const DecidedLease granted = co_await send_lease_plan(session, plan);
    if (!granted || !*granted) co_return report_lease_error(granted);
    HeldLock lock{std::move(plan), **granted};
    lock.plan.request.operation = primitives::Operation::kRenew;
    lock.plan.request.token = lock.lease.token;
    if (command.empty()) static_cast<void>(write_out(std::to_string(lock.lease.token) + '\n'));
    const pid_t child = command.empty() ? 0 : start_locked_command(command, lock.lease.token);
    session.ports.spawn.spawn(renew_held_lock(&session, &lock));
    std::optional<int> code;
    if (child < 0) {
        code = tell(kFailed, "cannot start a process for the command");
    } else {
        code = co_await watch_held_lock(session, &lock, child);
    }
    lock.is_ending = true;
    lock.changed.notify_all();
    while (lock.is_renewing) co_await lock.changed.wait();
    if (!code) {
        co_return tell(kFailed, "lost the lock " + json_string(lock.plan.request.name) +
                                    ", which could not be renewed" +
                                    (child == 0 ? "" : "; the command was killed"));
    }
    lock.plan.request.operation = primitives::Operation::kRelease;
    const DecidedLease released = co_await send_lease_plan(session, lock.plan);
    if (!released || !*released) static_cast<void>(report_lease_error(released));
    co_return *code;
}

}  // namespace

int lease_acquire(const Invocation& invocation) {
    return run_lease(invocation, primitives::Operation::kAcquire);
}

int lease_renew(const Invocation& invocation) {
    return run_lease(invocation, primitives::Operation::kRenew);
}

int lease_release(const Invocation& invocation) {
    return run_lease(invocation, primitives::Operation::kRelease);
}

int lease_describe(const Invocation& invocation) {
    return run_lease(invocation, primitives::Operation::kDescribe);
}

int lease_create_table(const Invocation& invocation) {
    const auto count = whole_number("partitions", invocation.option("partitions"), 1, INT32_MAX);
    if (!count) return tell(kUsage, count.error());
    return run_session(invocation, [&](Session& session) {
        return create_table_of_leases(session, invocation.arguments.at(0),
                                      static_cast<std::int32_t>(*count));
    });
}

int hold_lock(const Invocation& invocation) {
    const auto plan = plan_lease(invocation, primitives::Operation::kAcquire);
    if (!plan) return tell(kUsage, plan.error());
    const std::vector command(invocation.arguments.begin() + 1, invocation.arguments.end());
    return run_session(
        invocation, [&](Session& session) { return run_with_lock(session, *plan, command); }, true);
}

}  // namespace dlog::cli
