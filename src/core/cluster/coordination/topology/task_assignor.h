/// The sticky task assignor of streams groups (KIP-1071).
#pragma once

#include <compare>
#include <cstdint>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "coordination/topology/topology.h"

namespace dlog::topology {

/// `subtopology` is an index into the topology's subtopologies.
struct Task {
    std::int32_t subtopology = 0;
    std::int32_t partition = 0;
    auto operator<=>(const Task&) const = default;
};

struct TaskAssignment {
    std::set<Task> active = {};
    std::set<Task> standby = {};

    [[nodiscard]] bool empty() const { return active.empty() && standby.empty(); }
    bool operator==(const TaskAssignment&) const = default;
};

struct TaskMember {
    /// The members of one process share a state directory.
    std::string_view process_id;
    /// The previous assignment, which may contain tasks that no longer exist. Never null.
    const TaskAssignment* previous = nullptr;
};

/// Returns one assignment per member, in the order of `members`. Every task is active on one
/// member, and the members' numbers of active tasks differ by at most one. Within that, a task
/// stays with its member, or else moves to a member that had its standby. A stateful task gets
/// `standby_count` standbys in other processes, as far as there are any.
[[nodiscard]] std::vector<TaskAssignment> assign_tasks(std::span<const TaskGroup> tasks,
                                                       std::span<const TaskMember> members,
                                                       std::int32_t standby_count);

}  // namespace dlog::topology
