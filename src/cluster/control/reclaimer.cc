#include "control/reclaimer.h"

#include <utility>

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
    seen_->visit_changes(previous.get(),
                         [&](const node::TopicView* /*before*/, const node::TopicView* after) {
                             if (after == nullptr) return;
                             const metadata::TopicState& topic = *after->topic;
                             if (!topic.catalog.oldest().start_offsets.empty())
                                 expired_.insert(topic.id);
                         });
}

port::Task<void> Reclaimer::run(Reclaimer* self) {
    node::Core& core = self->core_;
    const port::Gate::Hold hold = core.work.enter();
    while (co_await core.stopping.pause_for(core.ports.clock, kReclaimInterval)) {
        const node::MetadataPtr view = core.view;
        for (const TopicId id : std::exchange(self->expired_, {})) {
            const node::TopicView* const topic = view->find(id);
            if (topic != nullptr && !co_await self->delete_expired(topic))
                self->expired_.insert(id);
        }
    }
}

port::Task<bool> Reclaimer::delete_expired(const node::TopicView* topic) {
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
