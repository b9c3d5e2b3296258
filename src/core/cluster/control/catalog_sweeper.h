/// Serves the catalog's RPC, and removes expired history and hidden topics in the background.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/part.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::control {

/// Runs on the controller core. The controller's node sweeps (metadata/catalog/sweep.h) shortly
/// after a change of the metadata, and when something expires. A node whose disk is nearly full
/// purges the dropped topics and truncated records that it holds, oldest first. With nothing to
/// remove or to watch, it sets no timer.
class CatalogSweeper final : public node::Part {
  public:
    explicit CatalogSweeper(node::Core& core) : core_(core) {}

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    void close() override { woken_.notify_all(); }
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void leadership_changed(TopicId topic) override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

  private:
    static port::Task<void> run(CatalogSweeper* self);
    void wake();
    /// Each of these returns the time at which it must run again, unless the metadata changes.
    [[nodiscard]] port::Task<Instant> sweep();
    [[nodiscard]] port::Task<Instant> free_space();
    /// Returns this node, and the others that report a full disk.
    [[nodiscard]] port::Task<std::set<NodeId>> find_full_nodes();
    /// Updates `down_since_`, and returns the nodes that have been down for long.
    [[nodiscard]] std::set<NodeId> find_lost_nodes();

    node::Core& core_;
    port::Notifier woken_;
    bool has_changes_ = true;
    /// False if this node is known to hold nothing that `free_space` could purge.
    bool may_free_space_ = true;
    std::map<NodeId, Instant> down_since_;
    std::uint64_t deleted_topics_ = 0;
    std::uint64_t expired_versions_ = 0;
};

}  // namespace dlog::control
