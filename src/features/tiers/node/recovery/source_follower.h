/// Keeps the topics with `remote.source` up to date with their sources.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <set>
#include <string>

#include "node/core.h"
#include "node/part.h"
#include "partition/partition.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "tiers/segment_list.h"

namespace dlog::tierrecovery {

/// One per core. It runs `catch_up` periodically for the partitions that the core leads, until they
/// are promoted. Without a recovered topic its task is idle, and it has no timer.
class SourceFollower final : public node::Part {
  public:
    explicit SourceFollower(node::Core& core) : core_(core) {}

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    [[nodiscard]] port::Task<void> stop() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void leadership_changed(TopicId topic) override;

  private:
    struct Followed {
        LeaderEpoch epoch = kNoEpoch;
        Instant due = {};        ///< kNever after the last round.
        bool is_queued = false;  ///< Also true while its round runs.
        std::string error = {};
    };

    [[nodiscard]] port::Task<void> run(port::Gate::Hold hold);
    void enqueue_due(TopicId topic);
    [[nodiscard]] port::Task<void> run_rounds(port::Gate::Hold hold);

    node::Core& core_;
    node::MetadataPtr view_;
    std::set<TopicId> topics_;
    std::map<tiers::PartitionKey, Followed> partitions_;
    /// The partitions that are due, in order, so that none starves while others are busy.
    std::deque<partition::PartitionPtr> queue_;
    std::size_t worker_count_ = 0;
    port::Notifier changed_;
    port::StopSignal stopping_;
    port::Gate work_;
};

}  // namespace dlog::tierrecovery
