#include "kafka/share/share_service.h"

#include "coordination/runtime/partition_of.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/metric_sums.h"

namespace dlog::kafka {

using delivery::TopicPartition;
using port::Task;
using protocol::ErrorCode;

std::vector<std::shared_ptr<ShareLeader>> ShareService::leaders_of(
    std::optional<TopicId> topic) const {
    std::vector<std::shared_ptr<ShareLeader>> found;
    for (auto at = leaders_.lower_bound({{topic.value_or(TopicId{}), 0}, ""});
         at != leaders_.end() && (!topic || at->first.first.topic == topic); ++at) {
        found.push_back(at->second);
    }
    return found;
}

Task<void> ShareService::stop() {
    is_stopping_ = true;
    for (const auto& leader : leaders_of(std::nullopt)) leader->stop();
    while (work_.held() > 0) co_await work_.left().wait();
}

void ShareService::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted*/) {
    for (const auto& leader : leaders_of(std::nullopt)) leader->refresh();
}

void ShareService::leadership_changed(TopicId topic) {
    for (const auto& leader : leaders_of(topic)) leader->refresh();
}

void ShareService::measure(node::MetricSums& sums) const {
    std::int64_t unfinished = 0;
    for (const auto& [key, leader] : leaders_) unfinished += leader->unfinished_count();
    sums.gauge("dlog_share_sessions", "Open sessions of share consumers.", sessions_.size());
    sums.gauge(
        "dlog_share_unfinished_records",
        "Records that share groups have delivered, but neither acknowledged nor dead-lettered.",
        static_cast<std::uint64_t>(unfinished));
    sums.counter("dlog_share_deliveries_total", "Records delivered to share consumers.",
                 counters_.delivered);
    sums.counter("dlog_share_redeliveries_total", "Deliveries after the first of a record.",
                 counters_.redelivered);
    sums.counter("dlog_share_dead_letters_total", "Records written to dead-letter topics.",
                 counters_.dead_lettered);
    sums.counter("dlog_share_dead_letter_errors_total", "Failed writes to dead-letter topics.",
                 counters_.dead_letter_errors);
    sums.counter("dlog_share_discarded_records_total",
                 "Undeliverable records of share groups that got no dead letter.",
                 counters_.discarded);
}

std::expected<ShareSessionPlan, ErrorCode> ShareService::use_session(
    const ShareSessionRequest& request) {
    const std::pair name(request.key.group_id, request.key.member_id);
    if (request.epoch == delivery::kOpeningEpoch) sessions_[name] = {.serial = request.key.serial};
    const auto found = sessions_.find(name);
    if (found == sessions_.end()) return std::unexpected(ErrorCode::kShareSessionNotFound);
    delivery::ShareSession& session = found->second.state;
    if (const ErrorCode error = session.advance(request.epoch); error != ErrorCode::kNone) {
        return std::unexpected(error);
    }
    ShareSessionPlan plan{.serial = found->second.serial};
    if (request.epoch == delivery::kClosingEpoch) {
        sessions_.erase(found);
        return plan;
    }
    for (const TopicPartition& one : request.added) {
        if (!session.is_fetched(one)) plan.new_partitions.insert(one);
    }
    if (!session.update(request.added, request.forgotten, request.size_max)) {
        sessions_.erase(found);
        return std::unexpected(ErrorCode::kShareSessionLimitReached);
    }
    plan.partitions = session.fetch_order();
    return plan;
}

bool ShareService::is_open(const ShareSessionKey& key) const {
    const auto found = sessions_.find({key.group_id, key.member_id});
    return found != sessions_.end() && found->second.serial == key.serial;
}

bool ShareService::close_session(const ShareSessionKey& key) {
    return is_open(key) && sessions_.erase({key.group_id, key.member_id}) > 0;
}

void ShareService::release_locks(const ShareSessionKey& key) {
    std::vector<std::shared_ptr<ShareLeader>> found;
    for (const auto& [place, leader] : leaders_) {
        if (place.second == key.group_id) found.push_back(leader);
    }
    for (const auto& leader : found) leader->release_locks_of(key.member_id);
}

std::shared_ptr<ShareLeader> ShareService::find_leader(std::string_view group_id,
                                                       TopicPartition place) const {
    const auto found = leaders_.find({place, std::string(group_id)});
    return found == leaders_.end() || found->second->is_stopped() ? nullptr : found->second;
}

std::shared_ptr<ShareLeader> ShareService::start_leader(const std::string& group_id,
                                                        partition::PartitionPtr log,
                                                        const access::Caller& opener) {
    if (is_stopping_) return nullptr;
    const LeaderKey key({log->key().topic_id, log->key().partition.value}, group_id);
    auto leader = std::make_shared<ShareLeader>(core_, counters_, work_, group_id, std::move(log));
    leaders_[key] = leader;
    core_.ports.spawn.spawn(run_leader(this, key, leader, opener));
    return leader;
}

Task<void> ShareService::run_leader(ShareService* self, LeaderKey key,
                                    std::shared_ptr<ShareLeader> leader, access::Caller opener) {
    const port::Gate::Hold hold = self->work_.enter();
    co_await leader->run(std::move(opener));
    const auto found = self->leaders_.find(key);
    if (found != self->leaders_.end() && found->second == leader) self->leaders_.erase(found);
}

node::Core& core_of_session(const node::Core& home, const ShareSessionKey& key) {
    const auto cores = static_cast<std::int32_t>(home.ports.spawn.core_count());
    return *home.shared
                .cores[static_cast<std::size_t>(coordinators::partition_of(key.member_id, cores))];
}

Task<void> release_share_locks(node::Core* home, ShareSessionKey key) {
    for (node::Core* const owner : home->shared.cores) {
        co_await node::on(
            home, owner, [&](node::Core& there) { there.part<ShareService>().release_locks(key); });
    }
}

Task<void> close_share_sessions(node::Core* home, std::vector<ShareSessionKey> keys) {
    for (const ShareSessionKey& key : keys) {
        const auto close = [&](node::Core& there) {
            return there.part<ShareService>().close_session(key);
        };
        if (co_await node::on(home, &core_of_session(*home, key), close))
            co_await release_share_locks(home, key);
    }
}

}  // namespace dlog::kafka
