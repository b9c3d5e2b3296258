/// Checks SQL appends and cuts against the definitions of their topics, at the partitions' leaders.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "node/metadata_snapshot.h"
#include "node/part.h"
#include "port/sync.h"
#include "snapshots/definitions/verdict.h"

namespace dlog::partition {
class Partition;
}

namespace dlog::definitions {

/// Owned by one core. A barrier reaches only the leader of its time, so a new leader first catches
/// up with the controller. It does so right after its election: from then on, a check needs only
/// the core's metadata, even while there is no controller.
class LeaderChecks final : public node::Part {
  public:
    explicit LeaderChecks(node::Core& core) : core_(core) {}

    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void leadership_changed(TopicId topic) override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

    /// Call it in the event loop turn of the append. With kServe, the append is stamped above the
    /// definition.
    [[nodiscard]] Verdict check_append(const partition::Partition& log,
                                       const node::ExpectedDefinition& expected);
    /// Call it after the core's clock has reached `snapshot`.
    [[nodiscard]] Verdict check_cut(const partition::Partition& log, std::int64_t version,
                                    HybridTime snapshot);
    /// True if the core's metadata has every change whose barrier an earlier leader has passed.
    [[nodiscard]] bool is_caught_up(const partition::Partition& log) const;

    /// Notified when the core has new metadata.
    [[nodiscard]] port::Notifier& metadata_changed() { return metadata_changed_; }

  private:
    using Epochs = std::map<std::pair<TopicId, PartitionId>, LeaderEpoch>;

    /// Returns nullopt if the core does not know the topic.
    [[nodiscard]] std::optional<KnownDefinition> known(const partition::Partition& log);
    /// False in a standalone node, which is its own controller.
    [[nodiscard]] bool can_miss_changes() const;
    [[nodiscard]] Verdict count(Verdict verdict);
    [[nodiscard]] Epochs find_new_leaders(const std::set<TopicId>& topics);
    [[nodiscard]] port::Task<void> catch_up();

    node::Core& core_;
    node::MetadataPtr seen_;
    /// The leader epoch in which each partition of this core has last caught up.
    Epochs caught_up_;
    /// The topics that may have a new leader on this core.
    std::set<TopicId> elected_;
    bool is_catching_up_ = false;
    port::Notifier metadata_changed_;
    std::uint64_t outdated_ = 0;
    std::uint64_t delayed_ = 0;
};

/// Returns the topic with the value rules that `change` will give it, for the rows of that change.
/// Returns null if the change is not pending on the topic.
[[nodiscard]] node::TopicViewPtr with_pending_rules(const node::MetadataSnapshot& view,
                                                    TopicId topic, metadata::ChangeId change);

}  // namespace dlog::definitions
