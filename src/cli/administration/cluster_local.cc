/// `dlog cluster local`: runs a test cluster on one machine, with the nodes as child processes.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <expected>
#include <filesystem>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/local_processes.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "daemon/executable.h"
#include "daemon/serve.h"
#include "tls/cluster_secret.h"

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

std::string secret_file(const LocalClusterPlan& plan) {
    return plan.dir + "/secret";
}

/// Creates the cluster secret file, unless an earlier run created it.
std::expected<void, std::string> make_secret(const LocalClusterPlan& plan) {
    std::error_code error;
    std::filesystem::create_directories(plan.dir, error);
    return create_secret_file(secret_file(plan), tls::make_cluster_secret() + "\n");
}

std::vector<std::string> command_of(const LocalClusterPlan& plan, int node) {
    std::string members;
    for (int other = 1; other <= plan.nodes; ++other) {
        members += (members.empty() ? "" : ",") + std::to_string(other) + "=" +
                   loopback(plan.port + kClusterPorts + other - 1);
    }
    const std::string number = std::to_string(node);
    return {"serve",
            "--node-id",
            number,
            "--data-dir",
            plan.dir + "/" + number,
            "--listen",
            loopback(plan.port + node - 1),
            "--http",
            loopback(plan.port + kHttpPorts + node - 1),
            "--postgres",
            loopback(plan.port + kPostgresPorts + node - 1),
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

/// Returns why the nodes cannot start, with a hint, or an empty string if they can. This is checked
/// first because a cluster with a missing node waits forever to form.
std::string fault_of(const LocalClusterPlan& plan) {
    for (int node = 1; node <= plan.nodes; ++node) {
        const std::string dir = plan.dir + "/" + std::to_string(node);
        const std::string owner = daemon::pid_of_running_node(dir);
        if (owner.empty()) continue;
        return "a node (process " + owner + ") is using " + dir +
               " already\n  stop it first, or choose another directory with --data-dir";
    }
    const std::vector<int> ports = ports_of(plan);
    const auto taken = std::ranges::find_if_not(ports, is_free_port);
    if (taken == ports.end()) return {};
    std::string fault = "port " + std::to_string(*taken) + " is in use, perhaps by another node";
    for (LocalClusterPlan other = plan; other.port + kPortStep <= kPortMax;) {
        other.port += kPortStep;
        if (!std::ranges::all_of(ports_of(other), is_free_port)) continue;
        return fault + "\n  use a free port range: --port " + std::to_string(other.port);
    }
    return fault + "\n  choose another port with --port";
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
    LocalProcesses nodes(daemon::own_program());
    std::string bootstrap;
    for (int node = 1; node <= plan->nodes; ++node) {
        const auto started = nodes.start("node " + std::to_string(node), command_of(*plan, node));
        if (!started) {
            nodes.stop();
            return tell(kFailed, started.error());
        }
        bootstrap += (bootstrap.empty() ? "" : ",") + loopback(plan->port + node - 1);
    }
    std::fprintf(stderr, "dlog: %d nodes listening on %s; Ctrl-C stops them\n", plan->nodes,
                 bootstrap.c_str());
    nodes.await_end();
    return kOk;
}

}  // namespace dlog::cli
