/// Schedules the uploads, retention and deletion of a core's tiered partitions.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "node/tier_status.h"
#include "tiers/node/manager/context.h"
#include "tiers/node/manager/tiered_partition.h"

namespace dlog::tiermanager {

/// One per core. Add it after TierStore and `tiercoordinator::SegmentLists`. It does nothing on a
/// node without an object store.
///
/// Every `tier.interval.ms`, it queues the partitions that have work. A few workers serve each
/// queue in FIFO order, one remote segment per turn, which bounds memory and is fair.
class TierManager final : public node::Tiering {
  public:
    explicit TierManager(node::Core& core);

    /// Returns null until the first check after the partition has opened or changed its leader.
    [[nodiscard]] TieredPartition* find(const partition::Partition& log) const;
    [[nodiscard]] std::optional<node::TierStatus> status_of(
        const partition::Partition& log) const override;
    [[nodiscard]] bool awaits_list(const partition::Partition& log) const override;

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    [[nodiscard]] port::Task<void> stop() override;
    void release() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void leadership_changed(TopicId topic) override;
    void measure(node::MetricSums& sums) const override;

  private:
    using PartitionPtr = std::shared_ptr<TieredPartition>;

    struct Queue {
        bool (TieredPartition::*has_work)() const;
        port::Task<bool> (TieredPartition::*run)();
        std::size_t workers_max;
        std::size_t workers = 0;
        std::deque<std::pair<tiers::PartitionKey, PartitionPtr>> waiting = {};
        /// The partitions that wait or run. A new role waits for the job of the previous one.
        std::set<tiers::PartitionKey> busy = {};
    };

    static port::Task<void> run_checks(TierManager* self);
    static port::Task<void> run_collector(TierManager* self);
    static port::Task<void> run_registration(TierManager* self);
    static port::Task<void> run_worker(TierManager* self, Queue* queue);
    void track(const node::TopicView& topic);
    void offer(Queue& queue, tiers::PartitionKey key, const PartitionPtr& partition);

    node::Core& core_;
    partition::ByteRate upload_rate_;  ///< That of core 0 serves the whole node.
    std::optional<Context> context_;
    node::MetadataPtr seen_;
    /// The topics that are tiered, or may have objects left from when they were.
    std::set<TopicId> topics_;
    std::map<tiers::PartitionKey, PartitionPtr> partitions_;
    Queue retention_queue_;
    Queue store_queue_;
};

/// Shows why a topic with remote.source cannot follow its source. An empty `text` clears it.
void report_source_error(const node::Core& core, const partition::Partition& partition,
                         std::string text);
/// Shows why the topic's Iceberg table cannot be published. An empty `text` clears it.
void report_table_error(const node::Core& core, const partition::Partition& partition,
                        std::string text);
/// Shows the remote segment list of a read-only topic, which the manager does not read itself.
void report_source_list(const node::Core& core, const partition::Partition& partition,
                        std::shared_ptr<const tiers::SegmentList> list);

}  // namespace dlog::tiermanager
