#include "control/reclaimer.h"

#include <utility>

#include "control/catalog_calls.h"
#include "node/core.h"
#include "partition/partition.h"

namespace dlog::control {

namespace {

constexpr Duration kReclaimInterval = seconds(1);

}  // namespace

port::Task<std::expected<void, std::string>> Reclaimer::start() {
    view_changed({});
    core_.ports.spawn.spawn(run(this));
    co_return {};
}

void Reclaimer::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    const node::MetadataPtr previous = std::exchange(seen_, core_.view);
    seen_->visit_changes(previous.get(), [this](const auto* /*before*/, const auto* after) {
        if (after != nullptr) leadership_changed(after->topic->id);
    });
}

void Reclaimer::leadership_changed(TopicId topic) {
    const node::TopicView* const found = seen_ == nullptr ? nullptr : seen_->find(topic);
    if (found != nullptr && !found->topic->catalog.current.start_offsets.empty()) {
        watched_.insert(topic);
    }
}

port::Task<void> Reclaimer::run(Reclaimer* self) {
    node::Core& core = self->core_;
    const port::Gate::Hold hold = core.work.enter();
    while (co_await core.stopping.pause_for(core.ports.clock, kReclaimInterval)) {
        for (const TopicId id : std::exchange(self->watched_, {})) {
            const node::MetadataPtr view = core.view;
            const node::TopicView* const topic = view->find(id);
            if (topic == nullptr) continue;
            if (!co_await self->delete_expired(topic)) self->watched_.insert(id);
            if (!co_await self->follow_lost_records(topic)) self->watched_.insert(id);
        }
    }
}

port::Task<bool> Reclaimer::follow_lost_records(const node::TopicView* topic) {
    const metadata::Definition& definition = topic->topic->catalog.current;
    metadata::LowerStarts request{topic->topic->id, definition.version};
    bool is_done = true;
    for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
        if (topic->owner(i) != core_.id() || !topic->is_held(i)) continue;
        const auto log = core_.shard.find(request.topic, PartitionId(i));
        if (log != nullptr && log->log_end_offset() >= definition.start_offset(i)) continue;
        is_done = false;
        // Only a leader with a lease is sure to have every committed record that still exists.
        if (log != nullptr && log->leadership().is_here && log->leadership().knows_committed &&
            log->may_serve_reads()) {
            request.log_ends.emplace_back(PartitionId(i), log->log_end_offset());
        }
    }
    if (!request.log_ends.empty() && !core_.stopping.is_raised()) {
        const Instant deadline = core_.ports.clock.now() + kReclaimInterval;
        (void)co_await lower_starts(&core_, std::move(request), deadline);
    }
    co_return is_done;
}

port::Task<bool> Reclaimer::delete_expired(const node::TopicView* topic) {
    // A hold also preserves the records of an earlier TRUNCATE.
    if (topic->config.protected_age_ms > 0) co_return false;
    bool is_done = true;
    for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
        if (topic->owner(i) != core_.id() || !topic->is_held(i)) continue;
        const Offset start = topic->topic->catalog.oldest().start_offset(i);
        const auto log = core_.shard.find(topic->topic->id, PartitionId(i));
        if (log != nullptr && log->log_start_offset() >= start) continue;
        // A follower keeps checking, because it may become the leader first.
        const bool may_delete =
            log != nullptr && log->leadership().is_here && log->high_watermark() >= start;
        if (!may_delete || !co_await log->delete_records(start)) is_done = false;
    }
    co_return is_done;
}

}  // namespace dlog::control
