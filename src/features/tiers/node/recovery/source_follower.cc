#include "tiers/node/recovery/source_follower.h"

#include <utility>

#include "base/log.h"
#include "node/tier_settings.h"
#include "tiers/node/coordinator/segment_lists.h"
#include "tiers/node/manager/tier_manager.h"
#include "tiers/node/recovery/catch_up.h"

namespace dlog::tierrecovery {

using port::Task;

namespace {

constexpr std::size_t kConcurrentRounds = 16;
/// A round costs four requests to the store, so it runs less often than the uploader's checks.
constexpr std::int64_t kIntervalsPerRound = 5;

}  // namespace

Task<std::expected<void, std::string>> SourceFollower::start() {
    view_changed({});
    if (core_.config.tier != nullptr) core_.ports.spawn.spawn(run(work_.enter()));
    co_return {};
}

Task<void> SourceFollower::stop() {
    stopping_.raise();
    queue_.clear();
    if (worker_count_ > 0) core_.part<tiercoordinator::SegmentLists>().interrupt();
    changed_.notify_all();
    while (work_.held() > 0) co_await work_.left().wait();
}

void SourceFollower::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted*/) {
    if (core_.config.tier == nullptr || core_.view == nullptr) return;
    bool has_changes = false;
    core_.view->visit_changes(view_.get(), [&](const auto* before, const auto* after) {
        const TopicId id = (after == nullptr ? before : after)->topic->id;
        if (after != nullptr && after->log_config.tier.has_source) {
            has_changes |= topics_.insert(id).second;
        } else if (topics_.erase(id) > 0) {
            std::erase_if(partitions_, [id](const auto& one) { return one.first.topic == id; });
        }
    });
    view_ = core_.view;
    if (has_changes) changed_.notify_all();
}

void SourceFollower::leadership_changed(TopicId topic) {
    if (topics_.contains(topic)) changed_.notify_all();
}

Task<void> SourceFollower::run(port::Gate::Hold /*hold*/) {
    port::Clock& clock = core_.ports.clock;
    while (true) {
        // A notification comes from the middle of a change of the metadata or the leadership.
        co_await port::yield(core_.ports.spawn);
        if (stopping_.is_raised()) co_return;
        for (const TopicId topic : topics_) enqueue_due(topic);
        while (!queue_.empty() && worker_count_ < kConcurrentRounds) {
            core_.ports.spawn.spawn(run_rounds(work_.enter()));
        }
        const Instant next = topics_.empty() ? kNever : clock.now() + core_.config.tier->interval;
        (void)co_await changed_.wait_until(clock, next);
    }
}

void SourceFollower::enqueue_due(TopicId topic) {
    const node::TopicView* const view = view_->find(topic);
    for (std::int32_t number = 0; number < view->partition_count(); ++number) {
        partition::PartitionPtr log = core_.shard.find(topic, PartitionId(number));
        if (log == nullptr || !log->leadership().accepts_appends) continue;
        Followed& followed = partitions_[{topic, PartitionId(number)}];
        if (followed.is_queued) continue;
        if (followed.epoch == log->leader_epoch() && core_.ports.clock.now() < followed.due)
            continue;
        followed.epoch = log->leader_epoch();
        followed.is_queued = true;
        queue_.push_back(std::move(log));
    }
}

Task<void> SourceFollower::run_rounds(port::Gate::Hold /*hold*/) {
    ++worker_count_;
    while (!queue_.empty()) {
        const partition::PartitionPtr log = std::move(queue_.front());
        queue_.pop_front();
        const auto is_finished = co_await catch_up(&core_, log, &stopping_);
        const auto found = partitions_.find({log->key().topic_id, log->key().partition});
        if (found == partitions_.end() || stopping_.is_raised()) continue;
        Followed& followed = found->second;
        const Duration pause{core_.config.tier->interval.ns *
                             (is_finished ? kIntervalsPerRound : 1)};
        followed.due = is_finished.value_or(false) ? kNever : core_.ports.clock.now() + pause;
        followed.is_queued = false;
        const bool has_failed = !is_finished && log->leadership().is_here;
        const std::string error = has_failed ? is_finished.error() : std::string();
        if (has_failed && error != followed.error) {
            core_.ports.log.warn("cannot follow the source of a recovered topic; will retry",
                                 {{"topic", log->key().topic},
                                  {"partition", log->key().partition.value},
                                  {"error", error}});
        }
        followed.error = error;
        tiermanager::report_source_error(core_, *log, error);
    }
    --worker_count_;
}

}  // namespace dlog::tierrecovery
