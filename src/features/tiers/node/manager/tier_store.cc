#include "tiers/node/manager/tier_store.h"

#include "node/core.h"
#include "node/tier_settings.h"

namespace dlog::tiermanager {

TierStore::TierStore(node::Core& core) {
    if (core.config.tier != nullptr) store_ = core.config.tier->make_store(core.ports);
}

void TierStore::cancel() {
    if (store_ != nullptr) store_->cancel();
}

objects::Store* store_of(const node::Core& core) {
    return core.part<TierStore>().get();
}

tiers::LeaderTerm leader_term(const node::Core& core, const partition::Partition& log) {
    const node::TopicView* const topic = core.view->find(log.key().topic_id);
    if (topic == nullptr) return {.epoch = log.leader_epoch()};
    return {topic->partition(log.key().partition.value).rescue.term, log.leader_epoch()};
}

}  // namespace dlog::tiermanager
