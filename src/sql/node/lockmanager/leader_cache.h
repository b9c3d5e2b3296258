/// One core's copy of the partitions' leaders, which only the first core tracks.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>

#include "base/ids.h"
#include "lockmanager/items.h"
#include "node/core.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::lockmanager {

struct Leader {
    std::optional<NodeId> node = {};
    LeaderEpoch epoch = kNoEpoch;
    bool is_electing = false;  ///< There is no leader, but there probably will be one soon.

    bool operator==(const Leader&) const = default;
};

/// Belongs to its core.
class LeaderCache final : private port::Notifier::Listener {
  public:
    explicit LeaderCache(node::Core& core) : core_(core) {}

    /// Returns nullopt if the caller must `fetch` the leader.
    [[nodiscard]] std::optional<Leader> find(const GroupId& group);
    [[nodiscard]] port::Task<Leader> fetch(GroupId group);
    void forget(const GroupId& group) { leaders_.erase(group); }
    void close() { stop_listening(); }

  private:
    /// Changes whenever any leader may have changed, from the first `fetch` on.
    [[nodiscard]] std::uint64_t version() const { return first().changes_; }
    [[nodiscard]] LeaderCache& first() const;
    /// These two run on the first core.
    [[nodiscard]] Leader look_up(const GroupId& group);
    void notified() override;

    node::Core& core_;
    std::atomic<std::uint64_t> changes_ = 0;  ///< Only the first core's is used.
    std::uint64_t cached_version_ = 0;
    std::map<GroupId, Leader> leaders_;
};

}  // namespace dlog::lockmanager
