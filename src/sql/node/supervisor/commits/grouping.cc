#include "supervisor/commits/grouping.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "base/assert.h"

namespace dlog::supervisor {

namespace {

/// The combined footprint of the commits in a group.
class GroupFootprint {
  public:
    [[nodiscard]] bool admits(const Footprint& commit) const {
        std::size_t total = total_bytes_;
        for (const auto& [destination, load] : commit.partitions) {
            const auto found = bytes_.find(destination);
            const std::size_t before = found == bytes_.end() ? 0 : found->second;
            if (before + load.bytes > load.bytes_max) return false;
            total += load.bytes;
        }
        const auto is_taken = [this](std::uint64_t key) { return keys_.contains(key); };
        return total <= kGroupBytesMax && std::ranges::none_of(commit.keys, is_taken);
    }

    void add(const Footprint& commit) {
        for (const auto& [destination, load] : commit.partitions) {
            bytes_[destination] += load.bytes;
            total_bytes_ += load.bytes;
        }
        keys_.insert(commit.keys.begin(), commit.keys.end());
    }

  private:
    std::map<Destination, std::size_t> bytes_;
    std::size_t total_bytes_ = 0;
    std::unordered_set<std::uint64_t> keys_;
};

}  // namespace

std::vector<std::size_t> next_group(std::span<const Footprint* const> waiting,
                                    std::span<const Footprint* const> running, Instant now) {
    const auto is_overdue = [now](const Footprint& one) {
        return now >= one.since + kGroupWaitMax;
    };
    std::set<std::pair<Destination, std::string_view>> busy;
    for (const Footprint* const commit : running) {
        if (is_overdue(*commit)) continue;
        for (const auto& [destination, load] : commit->partitions)
            busy.emplace(destination, commit->user);
    }
    std::vector<std::size_t> members;
    GroupFootprint group;
    for (std::size_t i = 0; i < waiting.size(); ++i) {
        const Footprint& commit = *waiting[i];
        DLOG_ASSERT(!commit.partitions.empty(), i);
        if (!members.empty() && commit.user != waiting[members.front()]->user) continue;
        const auto is_busy = [&](const auto& one) {
            return busy.contains({one.first, commit.user});
        };
        if (!is_overdue(commit) && std::ranges::any_of(commit.partitions, is_busy)) continue;
        if (group.admits(commit)) {
            group.add(commit);
            members.push_back(i);
        } else if (members.empty()) {
            // The commit exceeds a limit by itself.
            return {i};
        }
    }
    return members;
}

}  // namespace dlog::supervisor
