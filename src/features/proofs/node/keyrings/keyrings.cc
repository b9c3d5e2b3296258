#include "proofs/node/keyrings/keyrings.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"

namespace dlog::keyrings {

namespace {

constexpr Duration kRenewTrustBefore{kKeyLease.ns / 2};

}  // namespace

port::Task<std::expected<void, std::string>> Keyrings::start() {
    if (core_.id() != node::kControllerCore) co_return {};
    co_return co_await store_.open();
}

std::vector<node::Call> Keyrings::calls() {
    return {{replicas::kKeyringCall, answer_keyring_call}};
}

void Keyrings::view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) {
    for (const coordination::DeletedTopic& topic : deleted_topics) {
        if (topic.is_renamed) continue;
        topics_.erase(topic.id);
        if (core_.id() == node::kControllerCore) store_.drop(topic.id);
    }
}

sealing::Sealer* Keyrings::find(const partition::Partition& partition) {
    const auto topic = topics_.find(partition.key().topic_id);
    if (topic == topics_.end() || !has_agreed(topic->second, partition)) return nullptr;
    const Instant now = core_.ports.clock.now();
    // Renew early, so that no request has to wait while the topic is in use.
    if (now + kRenewTrustBefore >= topic->second.trusted_until) {
        renew_trust(topic->first, topic->second);
    }
    return now < topic->second.trusted_until ? &*topic->second.sealer : nullptr;
}

bool Keyrings::has_agreed(const Topic& topic, const partition::Partition& partition) {
    const auto agreed = topic.agreed.find(partition.key().partition);
    return topic.sealer && agreed != topic.agreed.end() &&
           agreed->second == partition.leader_epoch();
}

port::Task<bool> Keyrings::agree(TopicId topic, Instant deadline) {
    const Instant asked_at = core_.ports.clock.now();
    const bool is_agreed = co_await node::on(
        &core_, &core_.other(node::kControllerCore),
        [=](node::Core& home) { return home.part<Keyrings>().store().agree(topic, deadline); });
    const auto known = topics_.find(topic);
    if (!is_agreed || known == topics_.end() || !known->second.sealer) co_return false;
    known->second.trusted_until = std::max(known->second.trusted_until, asked_at + kKeyLease);
    co_return true;
}

port::Task<bool> Keyrings::prepare(partition::PartitionPtr partition, Instant deadline) {
    const TopicId id = partition->key().topic_id;
    const auto known = topics_.find(id);
    if (known != topics_.end() && has_agreed(known->second, *partition)) {
        // Callers that wait for the same renewal resume in arrival order.
        const std::shared_ptr<Renewal> renewal = renew_trust(id, known->second);
        while (!renewal->is_over) {
            const bool is_in_time = co_await renewal->over.wait_until(core_.ports.clock, deadline);
            if (!is_in_time) co_return false;
        }
        co_return find(*partition) != nullptr;
    }
    const LeaderEpoch epoch = partition->leader_epoch();
    if (!co_await agree(id, deadline)) co_return false;
    topics_.at(id).agreed[partition->key().partition] = epoch;
    co_return find(*partition) != nullptr;
}

std::shared_ptr<Keyrings::Renewal> Keyrings::renew_trust(TopicId id, Topic& topic) {
    if (topic.renewal == nullptr || topic.renewal->is_over) {
        topic.renewal = std::make_shared<Renewal>();
        core_.ports.spawn.spawn(run(this, id, topic.renewal));
    }
    return topic.renewal;
}

port::Task<void> Keyrings::run(Keyrings* self, TopicId topic, std::shared_ptr<Renewal> renewal) {
    const port::Gate::Hold hold = self->core_.work.enter();
    (void)co_await self->agree(topic, self->core_.ports.clock.now() + kKeyLease);
    renewal->is_over = true;
    renewal->over.notify_all();
}

void Keyrings::distrust(const partition::Partition& partition) {
    const auto topic = topics_.find(partition.key().topic_id);
    if (topic != topics_.end()) topic->second.agreed.erase(partition.key().partition);
}

std::optional<std::uint64_t> Keyrings::erasure_count(TopicId topic) const {
    const auto known = topics_.find(topic);
    return known == topics_.end() ? std::nullopt : known->second.erasure_count;
}

void Keyrings::install(TopicId topic, SharedKeyring keyring) {
    DLOG_ASSERT(keyring.keyring != nullptr);
    // This core may not know the topic yet.
    Topic& known = topics_[topic];
    known.erasure_count = keyring.erasure_count;
    known.sealer.emplace(std::move(keyring.keyring));
}

}  // namespace dlog::keyrings
