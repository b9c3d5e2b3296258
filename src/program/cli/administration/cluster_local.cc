/// `dlog cluster local`: runs a test cluster on one machine, with the nodes as child processes.
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <expected>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/administration/cluster.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "server/executable.h"
#include "server/serve.h"
#include "tls/cluster_secret.h"

extern char** environ;

namespace dlog::cli {

namespace {

/// Offsets of the inter-node, PostgreSQL and HTTP ports from a node's Kafka port.
constexpr int kClusterPorts = 100;
constexpr int kPostgresPorts = 300;
constexpr int kHttpPorts = 552;
constexpr int kNodesMax = 50;
constexpr int kPortMax = 65'535 - kHttpPorts - kNodesMax;
/// The step between base ports when searching for a free range.
constexpr int kPortStep = 1000;

struct LocalClusterPlan {
    int nodes = 3;
    int port = 9092;
    std::string dir;
};

std::expected<LocalClusterPlan, std::string> local_cluster_plan(const Invocation& invocation) {
    LocalClusterPlan plan{.dir = invocation.option("data-dir")};
    DLOG_TRY_ASSIGN(const std::int64_t nodes,
                    whole_number("nodes", invocation.option("nodes"), 1, kNodesMax));
    DLOG_TRY_ASSIGN(const std::int64_t port,
                    whole_number("port", invocation.option("port"), 1, kPortMax));
    plan.nodes = static_cast<int>(nodes);
    plan.port = static_cast<int>(port);
    return plan;
}

std::string local(int port) {
    return "127.0.0.1:" + std::to_string(port);
}

std::string secret_file(const LocalClusterPlan& plan) {
    return plan.dir + "/secret";
}

/// Creates the cluster secret file, unless an earlier run created it.
std::expected<void, std::string> make_secret(const LocalClusterPlan& plan) {
    const std::string path = secret_file(plan);
    std::error_code error;
    std::filesystem::create_directories(plan.dir, error);
    const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0 && errno == EEXIST) return {};
    const std::string line = tls::make_cluster_secret() + "\n";
    const bool is_written =
        file >= 0 && ::write(file, line.data(), line.size()) == static_cast<ssize_t>(line.size());
    const int reason = errno;
    if (file >= 0) ::close(file);
    if (is_written) return {};
    ::unlink(path.c_str());
    return std::unexpected("cannot write " + path + ": " + std::strerror(reason));
}

std::vector<std::string> command_of(const LocalClusterPlan& plan, int node) {
    std::string members;
    for (int other = 1; other <= plan.nodes; ++other) {
        members += (members.empty() ? "" : ",") + std::to_string(other) + "=" +
                   local(plan.port + kClusterPorts + other - 1);
    }
    const std::string number = std::to_string(node);
    return {"dlog",
            "serve",
            "--node-id",
            number,
            "--data-dir",
            plan.dir + "/" + number,
            "--listen",
            local(plan.port + node - 1),
            "--http",
            local(plan.port + kHttpPorts + node - 1),
            "--postgres",
            local(plan.port + kPostgresPorts + node - 1),
            "--cluster-nodes",
            members,
            "--cluster-secret-file",
            secret_file(plan),
            "--cores",
            "1"};
}

std::vector<int> ports_of(const LocalClusterPlan& plan) {
    std::vector<int> ports;
    for (const int kind : {0, kClusterPorts, kPostgresPorts, kHttpPorts}) {
        for (int node = 0; node < plan.nodes; ++node) ports.push_back(plan.port + kind + node);
    }
    return ports;
}

bool is_free(int port) {
    const int probe = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0) return false;
    // Ignore connections in TIME_WAIT.
    const int yes = 1;
    ::setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const int bound = ::bind(probe, reinterpret_cast<const sockaddr*>(&address), sizeof(address));
    ::close(probe);
    return bound == 0;
}

/// Returns why the nodes cannot start, with a hint, or an empty string if they can. This is checked
/// first because a cluster with a missing node waits forever to form.
std::string fault_of(const LocalClusterPlan& plan) {
    for (int node = 1; node <= plan.nodes; ++node) {
        const std::string dir = plan.dir + "/" + std::to_string(node);
        const std::string owner = server::pid_of_running_node(dir);
        if (owner.empty()) continue;
        return "a node (process " + owner + ") is using " + dir +
               " already\n  stop it first, or choose another directory with --data-dir";
    }
    const std::vector<int> ports = ports_of(plan);
    const auto taken = std::ranges::find_if_not(ports, is_free);
    if (taken == ports.end()) return {};
    std::string fault = "port " + std::to_string(*taken) + " is in use, perhaps by another node";
    for (LocalClusterPlan other = plan; other.port + kPortStep <= kPortMax;) {
        other.port += kPortStep;
        if (!std::ranges::all_of(ports_of(other), is_free)) continue;
        return fault + "\n  use a free port range: --port " + std::to_string(other.port);
    }
    return fault + "\n  choose another port with --port";
}

/// The signals that this command waits for. They stay blocked, so that none is missed.
sigset_t awaited_signals() {
    sigset_t signals;
    ::sigemptyset(&signals);
    for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGCHLD}) ::sigaddset(&signals, signal);
    return signals;
}

/// Starts each node in its own process group, so that Ctrl-C reaches only this command, which then
/// stops the nodes.
class Starter {
  public:
    Starter() {
        sigset_t none;
        ::sigemptyset(&none);
        ::posix_spawnattr_init(&attributes_);
        ::posix_spawnattr_setflags(&attributes_, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK);
        ::posix_spawnattr_setpgroup(&attributes_, 0);
        ::posix_spawnattr_setsigmask(&attributes_, &none);
        // This command prints one summary for all nodes. Their logs go to standard error.
        ::posix_spawn_file_actions_init(&actions_);
        ::posix_spawn_file_actions_addopen(&actions_, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    }
    Starter(const Starter&) = delete;
    Starter& operator=(const Starter&) = delete;
    ~Starter() {
        ::posix_spawn_file_actions_destroy(&actions_);
        ::posix_spawnattr_destroy(&attributes_);
    }

    /// Returns the process id, or errno if the node cannot be started.
    std::expected<pid_t, int> start(std::vector<std::string> words) const {
        std::vector<char*> arguments;
        for (std::string& word : words) arguments.push_back(word.data());
        arguments.push_back(nullptr);
        pid_t pid = -1;
        const int error = ::posix_spawn(&pid, server::own_program().c_str(), &actions_,
                                        &attributes_, arguments.data(), environ);
        if (error != 0) return std::unexpected(error);
        return pid;
    }

  private:
    posix_spawnattr_t attributes_;
    posix_spawn_file_actions_t actions_;
};

/// Maps process ids to node ids.
using NodeProcesses = std::map<pid_t, int>;

void stop(const NodeProcesses& nodes) {
    for (const auto& [pid, node] : nodes) ::kill(pid, SIGTERM);
}

/// Waits for all nodes to exit. The first signal stops them gracefully, the second immediately.
void await_end(NodeProcesses& nodes, bool is_stopping) {
    const sigset_t signals = awaited_signals();
    while (!nodes.empty()) {
        const int signal = ::sigwaitinfo(&signals, nullptr);
        if (signal > 0 && signal != SIGCHLD) {
            is_stopping = true;
            stop(nodes);
        }
        for (pid_t pid = 0; (pid = ::waitpid(-1, nullptr, WNOHANG)) > 0;) {
            const auto ended = nodes.extract(pid);
            if (!ended || is_stopping) continue;
            std::fprintf(stderr, "dlog: node %d exited\n", ended.mapped());
        }
    }
}

}  // namespace

int cluster_secret(const Invocation&) {
    std::printf("%s\n", tls::make_cluster_secret().c_str());
    return kOk;
}

int cluster_local(const Invocation& invocation) {
    const auto plan = local_cluster_plan(invocation);
    if (!plan) return tell(kUsage, plan.error());
    if (const std::string fault = fault_of(*plan); !fault.empty()) return tell(kFailed, fault);
    if (const auto made = make_secret(*plan); !made) return tell(kFailed, made.error());
    const sigset_t signals = awaited_signals();
    ::sigprocmask(SIG_BLOCK, &signals, nullptr);
    const Starter starter;
    NodeProcesses nodes;
    std::string bootstrap;
    for (int node = 1; node <= plan->nodes; ++node) {
        const auto pid = starter.start(command_of(*plan, node));
        if (!pid) {
            stop(nodes);
            await_end(nodes, true);
            return tell(kFailed, "node " + std::to_string(node) +
                                     " cannot be started: " + std::strerror(pid.error()));
        }
        nodes.emplace(*pid, node);
        bootstrap += (bootstrap.empty() ? "" : ",") + local(plan->port + node - 1);
    }
    std::fprintf(stderr, "dlog: %zu nodes listening on %s; Ctrl-C stops them\n", nodes.size(),
                 bootstrap.c_str());
    await_end(nodes, false);
    return kOk;
}

}  // namespace dlog::cli
