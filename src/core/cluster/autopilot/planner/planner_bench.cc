// Prints the CPU time of the planner's slowest round, for 100,000 partitions.
#include <algorithm>
#include <cstdio>
#include <ctime>

#include "autopilot/planner/testing_cluster.h"

namespace {

using namespace dlog::planner;

void measure(const char* name, std::int32_t nodes, std::int32_t lost) {
    ModelCluster cluster(nodes, 3, 1);
    cluster.settings.lost_after = dlog::seconds(100);
    cluster.settings.tolerance = 0.01;
    for (int i = 0; i < 100; ++i)
        cluster.skew(cluster.add_topic("t" + std::to_string(i), 1000, 3), 50e6 / (i + 1), 1);
    for (std::int32_t node = 0; node < lost; ++node) cluster.set_up(3 * node, false);
    double slowest = 0;
    std::size_t decisions = 0;
    for (Round round = 0; round < 2 * kWindowRounds; ++round) {
        const Observation seen = cluster.observe();
        const std::clock_t start = std::clock();
        decisions += cluster.planner.plan(seen, cluster.settings).decisions.size();
        slowest = std::max(slowest, static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC);
    }
    std::printf("%-24s %6zu decisions, slowest round %.3f CPU-seconds\n", name, decisions, slowest);
}

}  // namespace

int main() {
    measure("3 nodes", 3, 0);
    measure("50 nodes", 50, 0);
    measure("50 nodes, 5 lost", 50, 5);
    measure("500 nodes, 50 lost", 500, 50);
}
