#include "mirror/cli/automatic.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdint>
#include <cstring>
#include <expected>
#include <set>
#include <utility>
#include <vector>

#include "base/result.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "mirror/automatic/arming.h"
#include "mirror/automatic/guard.h"
#include "mirror/cli/cluster_pair.h"
#include "mirror/cli/follow.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "transfer/results.h"

namespace dlog::cli {

namespace {

constexpr Duration kHookTimeout = seconds(60);
constexpr const char* kWitnessMissing =
    "--witness is missing: give HOST:PORT or the profile of a DLog node at a third site";

std::expected<mirror::ArmingConfig, std::string> arming_config_of(const Invocation& invocation) {
    mirror::ArmingConfig config;
    DLOG_TRY_ASSIGN(config.topics, topics_of(invocation));
    DLOG_TRY_ASSIGN(const std::int64_t lease_ms,
                    whole_number("lease-ms", invocation.option("lease-ms"),
                                 mirror::kSiteLeaseMin.ms(), mirror::kSiteLeaseMax.ms()));
    DLOG_TRY_ASSIGN(const std::int64_t max_lag_ms,
                    whole_number("max-lag-ms", invocation.option("max-lag-ms"), 1, 86'400'000));
    config.lease = milliseconds(lease_ms);
    config.max_lag = milliseconds(max_lag_ms);
    return config;
}

port::Task<int> arm_clusters(ClusterPair* both, mirror::ArmingConfig config) {
    const auto armed = co_await mirror::arm_failover(both->sites, *both->witness, config);
    if (!armed) co_return report_mirror_error(armed.error());
    co_return write_out("armed automatic failover\n") ? kOk : kFailed;
}

port::Task<int> disarm_clusters(ClusterPair* both, bool is_forced) {
    const auto disarmed = co_await mirror::disarm_failover(both->sites, is_forced);
    if (!disarmed) co_return report_mirror_error(disarmed.error());
    co_return write_out("disarmed automatic failover\n") ? kOk : kFailed;
}

port::Task<void> report_guard([[maybe_unused]] port::Gate::Hold hold, const mirror::Guard* guard,
                              port::Clock* clock, port::StopSignal* ending) {
    std::set<std::string> reported;
    while (co_await ending->pause_for(*clock, seconds(1))) {
        const std::vector<std::string> problems = guard->problems();
        for (const std::string& problem : problems) {
            if (!reported.contains(problem)) tell(kOk, problem);
        }
        if (problems.empty() && !reported.empty()) tell(kOk, "all problems are resolved");
        reported = {problems.begin(), problems.end()};
    }
}

port::Task<int> run_guard(ClusterPair* both) {
    mirror::Guard guard(both->sites, *both->witness, nullptr);
    port::StopSignal ending;
    port::Gate helpers;
    both->ports.spawn.spawn(report_guard(helpers.enter(), &guard, &both->ports.clock, &ending));
    both->stop = [&guard] { guard.stop(); };
    co_await guard.run();
    both->stop = {};
    ending.raise();
    while (helpers.held() > 0) co_await helpers.left().wait();
    co_return kOk;
}

/// The shell gets its own process group, and does not inherit the signals that the reactor blocks.
int spawn_shell(std::string command, pid_t& pid) {
    sigset_t signals;
    ::sigemptyset(&signals);
    posix_spawnattr_t attributes;
    ::posix_spawnattr_init(&attributes);
    ::posix_spawnattr_setflags(
        &attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    ::posix_spawnattr_setsigmask(&attributes, &signals);
    ::sigaddset(&signals, SIGPIPE);
    ::posix_spawnattr_setsigdefault(&attributes, &signals);
    posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    ::posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    // Standard output may be parsed as JSON.
    ::posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
    char shell[] = "/bin/sh";
    char flag[] = "-c";
    char* const arguments[] = {shell, flag, command.data(), nullptr};
    const int error = ::posix_spawn(&pid, shell, &actions, &attributes, arguments, environ);
    ::posix_spawn_file_actions_destroy(&actions);
    ::posix_spawnattr_destroy(&attributes);
    return error;
}

}  // namespace

port::Task<client::Result<void>> run_failover_hook(const port::Ports* ports, std::string command) {
    pid_t pid = -1;
    if (const int error = spawn_shell(std::move(command), pid); error != 0)
        co_return transfer::refused(std::string("cannot run --on-failover: ") +
                                    std::strerror(error));
    const Instant deadline = ports->clock.now() + kHookTimeout;
    int status = -1;
    while (::waitpid(pid, &status, WNOHANG) == 0) {
        if (ports->clock.now() > deadline) ::kill(-pid, SIGKILL);
        co_await port::sleep_for(ports->clock, milliseconds(20));
    }
    if (status == 0) co_return client::Result<void>();
    co_return transfer::refused("the topics are writable, but the command of --on-failover " +
                                (WIFEXITED(status)
                                     ? "exited with " + std::to_string(WEXITSTATUS(status))
                                     : std::string("was killed, or took more than a minute")));
}

int mirror_arm(const Invocation& invocation) {
    const auto config = arming_config_of(invocation);
    if (!config) return tell(kUsage, config.error());
    if (invocation.all("witness").empty()) return tell(kUsage, kWitnessMissing);
    return run_on_cluster_pair(invocation, Reach::kBoth,
                               [&](ClusterPair& both) { return arm_clusters(&both, *config); });
}

int mirror_disarm(const Invocation& invocation) {
    const bool is_forced = invocation.is_on("force");
    const int exit_code =
        run_on_cluster_pair(invocation, is_forced ? Reach::kSourceOnly : Reach::kBoth,
                            [&](ClusterPair& both) { return disarm_clusters(&both, is_forced); });
    if (exit_code != kUnreachable || is_forced) return exit_code;
    return tell(exit_code, "if the target is lost for good, --force disarms the source without it");
}

int mirror_guard(const Invocation& invocation) {
    if (invocation.all("witness").empty()) return tell(kUsage, kWitnessMissing);
    return run_on_cluster_pair(invocation, Reach::kLater,
                               [](ClusterPair& both) { return run_guard(&both); });
}

}  // namespace dlog::cli
