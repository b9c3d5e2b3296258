/// The cost of steps in a group of 1,000 members that share 10,000 partitions, in CPU microseconds.
#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <string>
#include <vector>

#include "base/testing_cpu_time.h"
#include "coordination/group/consumer_harness.h"

namespace {

using namespace dlog;
using namespace dlog::coordination;

constexpr std::size_t kMembers = 1'000;
constexpr std::int32_t kPartitions = 10'000;

/// Measures the median and maximum time of one heartbeat per member.
void measure(const char* name, test::World& world, std::vector<test::Consumer>& members) {
    std::vector<double> times;
    for (test::Consumer& member : members) {
        const auto request = member.full();
        const double begin = cpu_ns();
        const auto response = test::send(world, request);
        times.push_back((cpu_ns() - begin) * 1e-3);
        if (response.error_code != test::ErrorCode::kNone) std::puts("refused");
        member.take(response);
        world.log.clear();
    }
    std::ranges::sort(times);
    std::printf("%-10s %8.0f us, at most %8.0f us\n", name, times[times.size() / 2], times.back());
}

}  // namespace

int main() {
    for (const char* const assignor : {"uniform", "range"}) {
        test::World world;
        world.topics.topics[0].partition_count = kPartitions;
        std::vector<test::Consumer> members;
        for (std::size_t i = 0; i < kMembers; ++i) {
            members.push_back({.id = "member-" + std::to_string(i), .assignor = assignor});
        }
        std::puts(assignor);
        measure("join", world, members);
        for (int round = 0; round < 4; ++round) measure("rebalance", world, members);
        measure("heartbeat", world, members);
        const auto described = test::describe_consumers(world);
        std::printf("%s\n", described.group_state.c_str());
    }
    return 0;
}
