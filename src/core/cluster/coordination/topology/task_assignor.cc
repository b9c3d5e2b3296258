#include "coordination/topology/task_assignor.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/assert.h"

namespace dlog::topology {

namespace {

/// Members, as indexes, by task.
using Holders = std::map<Task, std::vector<std::size_t>>;

class StickyAssignor {
  public:
    StickyAssignor(std::span<const TaskGroup> groups, std::span<const TaskMember> members)
        : groups_(groups), members_(members), result_(members.size()) {
        for (std::int32_t i = 0; i < std::ssize(groups); ++i) {
            const std::int32_t count = groups[static_cast<std::size_t>(i)].count;
            for (std::int32_t partition = 0; partition < count; ++partition) {
                tasks_.push_back({.subtopology = i, .partition = partition});
            }
        }
        // In this order, a member that gives up its last tasks gives up some of each subtopology.
        std::ranges::sort(tasks_, {}, [](const Task& task) {
            return std::pair(task.partition, task.subtopology);
        });
        for (std::size_t i = 0; i < members.size(); ++i) {
            for (const Task& task : members[i].previous->active) had_active_[task].push_back(i);
            for (const Task& task : members[i].previous->standby) had_standby_[task].push_back(i);
            by_load_.emplace(0, i);
        }
    }

    void assign_active() {
        larger_quotas_ = tasks_.size() % members_.size();
        std::vector<Task> rest = tasks_;
        for (Holders* const holders : {&had_active_, &had_standby_}) {
            std::erase_if(rest, [&](const Task& task) {
                return std::ranges::any_of(
                    (*holders)[task], [&](std::size_t member) { return try_active(task, member); });
            });
        }
        for (const Task& task : rest) {
            const bool is_placed = try_active(task, by_load_.begin()->second);
            DLOG_ASSERT(is_placed, task.subtopology, task.partition);
        }
    }

    void assign_standbys(std::size_t wanted) {
        std::set<std::string_view> processes;
        for (const TaskMember& member : members_) processes.insert(member.process_id);
        wanted = std::min(wanted, processes.size() - 1);
        std::vector<Task> stateful = tasks_;
        std::erase_if(stateful, [&](const Task& task) {
            return !groups_[static_cast<std::size_t>(task.subtopology)].is_stateful;
        });
        const std::size_t total = tasks_.size() + (stateful.size() * wanted);
        const std::size_t quota = (total + members_.size() - 1) / members_.size();
        const auto is_short = [&](const Task& task) { return hosts_[task].size() <= wanted; };
        for (const Task& task : stateful) {
            for (Holders* const holders : {&had_standby_, &had_active_}) {
                for (const std::size_t member : (*holders)[task]) {
                    if (is_short(task) && load_of(member) < quota && !is_hosted(task, member))
                        give(task, member, &TaskAssignment::standby);
                }
            }
        }
        for (const Task& task : stateful) {
            while (is_short(task)) {
                const auto lightest = std::ranges::find_if(
                    by_load_, [&](const auto& entry) { return !is_hosted(task, entry.second); });
                DLOG_ASSERT(lightest != by_load_.end(), task.subtopology, task.partition);
                give(task, lightest->second, &TaskAssignment::standby);
            }
        }
    }

    std::vector<TaskAssignment> take() { return std::move(result_); }

  private:
    [[nodiscard]] std::size_t load_of(std::size_t member) const {
        return result_[member].active.size() + result_[member].standby.size();
    }
    [[nodiscard]] bool is_hosted(const Task& task, std::size_t member) {
        return std::ranges::count(hosts_[task], members_[member].process_id) > 0;
    }
    void give(const Task& task, std::size_t member, std::set<Task> TaskAssignment::* role) {
        by_load_.erase({load_of(member), member});
        (result_[member].*role).insert(task);
        by_load_.emplace(load_of(member), member);
        hosts_[task].push_back(members_[member].process_id);
    }
    bool try_active(const Task& task, std::size_t member) {
        const std::size_t quota = tasks_.size() / members_.size();
        const std::size_t load = load_of(member);
        if (load > quota || (load == quota && larger_quotas_ == 0)) return false;
        if (load == quota) --larger_quotas_;
        give(task, member, &TaskAssignment::active);
        return true;
    }

    std::span<const TaskGroup> groups_;
    std::span<const TaskMember> members_;
    std::vector<Task> tasks_;
    Holders had_active_;
    Holders had_standby_;
    /// The processes that have each task, in any role.
    std::map<Task, std::vector<std::string_view>> hosts_;
    std::set<std::pair<std::size_t, std::size_t>> by_load_;
    /// The number of members that may still get one active task more than the others.
    std::size_t larger_quotas_ = 0;
    std::vector<TaskAssignment> result_;
};

}  // namespace

std::vector<TaskAssignment> assign_tasks(std::span<const TaskGroup> tasks,
                                         std::span<const TaskMember> members,
                                         std::int32_t standby_count) {
    if (members.empty()) return {};
    StickyAssignor assignor(tasks, members);
    assignor.assign_active();
    if (standby_count > 0) assignor.assign_standbys(static_cast<std::size_t>(standby_count));
    return assignor.take();
}

}  // namespace dlog::topology
