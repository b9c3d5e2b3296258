/// Operators, who go about their work while everything else goes on: partitions move to other
/// nodes, and the cluster is upgraded.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "clients.h"
#include "metadata/features.h"
#include "port/task.h"

namespace dlog::simtest {

/// Goes on until the clients stop producing and every move has come to its end. Partitions of the
/// topics in `on_all_nodes` only change the order of their replicas.
port::Task<void> move_partitions(Clients& clients, std::vector<Target>& targets,
                                 std::set<std::string> on_all_nodes, std::uint64_t seed);

/// Retries until the reassignment is accepted.
port::Task<void> reassign(Clients& clients, Target target, std::vector<std::int32_t> replicas);

/// The level of a simulated next release.
inline constexpr std::int16_t kNextFeatureLevel = metadata::kLatestFeatureLevel + 1;

/// Upgrades the cluster to `kNextFeatureLevel`, once all nodes run a program that has it.
port::Task<void> upgrade(Clients& clients);

}  // namespace dlog::simtest
