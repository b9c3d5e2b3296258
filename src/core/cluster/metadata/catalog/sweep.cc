#include "metadata/catalog/sweep.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "access/tenant.h"
#include "base/assert.h"
#include "base/time.h"
#include "metadata/catalog/history.h"
#include "metadata/catalog/stored_form.h"
#include "metadata/mirror_source.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/state.h"
#include "schema/dropped_limits.h"

namespace dlog::metadata {

namespace {

/// A new mirror topic does not depend on the node that created it: a committed round may need it
/// until the next mirror or a failover completes that round.
constexpr std::int64_t kNewMirrorTopicAgeMsMax = 30 * kNewTopicAgeMsMax;

/// A dropped topic, or an earlier definition.
struct Retained {
    HybridTime since;  ///< The time at which it was dropped or replaced.
    const TopicState* topic = nullptr;
    std::int64_t version = 0;
    /// The fraction of the budget that it takes.
    double share = 0;
};

/// Returns the items to remove so that the others fit the budget. The owner with the largest share
/// loses the oldest, together with all others of the same time.
std::vector<Retained> evict_over_budget(std::vector<Retained> items) {
    struct Account {
        double share = 0;
        std::deque<Retained> items;
    };
    // The margin absorbs rounding, so that exactly kDroppedTopicsMax topics fit.
    constexpr double kBudget = 1.000'001;
    std::ranges::sort(items, {}, &Retained::since);
    std::map<std::string_view, Account> accounts;
    double total = 0;
    for (const Retained& item : items) {
        const std::string_view owner = item.topic->catalog.current.owner;
        const std::string_view tenant = access::tenant_of_principal(owner);
        Account& account = accounts[tenant.empty() ? owner : tenant];
        account.share += item.share;
        account.items.push_back(item);
        total += item.share;
    }
    std::vector<Retained> evicted;
    while (total > kBudget) {
        Account& largest = std::ranges::max_element(accounts, {}, [](const auto& entry) {
                               return entry.second.share;
                           })->second;
        DLOG_ASSERT(!largest.items.empty());
        const HybridTime oldest = largest.items.front().since;
        while (!largest.items.empty() && largest.items.front().since == oldest) {
            evicted.push_back(largest.items.front());
            largest.items.pop_front();
            largest.share -= evicted.back().share;
            total -= evicted.back().share;
        }
    }
    return evicted;
}

template <class Number>
double share_of(Number amount, Number limit) {
    return static_cast<double>(amount) / static_cast<double>(std::max<Number>(limit, 1));
}

/// Decides one sweep, in the steps of the header.
class CatalogSweep {
  public:
    CatalogSweep(const State& state, const Sweep& request, const ConfigMap& broker)
        : state_(state), request_(request), broker_(broker) {}

    Decision<SweepReply> run() {
        for (const auto& [name, topic] : state_.topics()) {
            if (topic->catalog.is_hidden() && !topic->catalog.is_pending()) visit_hidden(*topic);
        }
        HybridTime latest_drop;
        for (const Retained& item : dropped_) latest_drop = std::max(latest_drop, item.since);
        for (const Retained& item : evict_over_budget(dropped_)) {
            if (item.since < latest_drop) deleted_.insert(item.topic->id);
        }
        for (const auto& [name, topic] : state_.topics()) {
            if (!topic->catalog.history.empty() && !deleted_.contains(topic->id)) {
                visit_history(*topic);
            }
        }
        for (const Retained& item : evict_over_budget(versions_)) expire(item);

        std::vector<Record> records;
        for (const TopicId id : deleted_) records.emplace_back(removal_record(id));
        for (const auto& [id, first] : first_versions_) {
            records.emplace_back(expiry_record(id, first));
        }
        swept_.deleted_topics = deleted_.size();
        return {std::move(records), std::move(swept_)};
    }

  private:
    /// If the period has not ended, schedules a sweep for its end.
    bool has_elapsed(HybridTime start, std::int64_t period_ms) {
        constexpr std::int64_t kNsPerMs = milliseconds(1).ns;
        if (period_ms >= (kHybridTimeMax.value - start.value) / kNsPerMs) return false;
        const HybridTime end = start + period_ms * kNsPerMs;
        if (end <= request_.now) return true;
        swept_.next = std::min(swept_.next, end);
        return false;
    }

    void visit_hidden(const TopicState& topic) {
        const Definition& current = topic.catalog.current;
        if (current.visibility == Visibility::kNew &&
            mirror_source_of(topic.configs).starts_with("mirror:")) {
            if (has_elapsed(current.time, kNewMirrorTopicAgeMsMax)) deleted_.insert(topic.id);
        } else if (current.visibility == Visibility::kNew) {
            const NodeProcess& creator = topic.catalog.creator;
            if (has_ended(state_, creator) || request_.lost_nodes.contains(creator.node) ||
                has_elapsed(current.time, kNewTopicAgeMsMax)) {
                deleted_.insert(topic.id);
            } else {
                swept_.creators.insert(creator.node);
            }
        } else if (has_elapsed(current.time, history_period_ms(topic.spec(), broker_))) {
            deleted_.insert(topic.id);
        } else {
            const double share =
                std::max({share_of<std::size_t>(1, schema::kDroppedTopicsMax),
                          share_of(topic.partitions.size(), schema::kDroppedPartitionsMax),
                          share_of(stored_size(current, topic.configs), request_.bytes_max)});
            dropped_.push_back({current.time, &topic, current.version, share});
        }
    }

    void visit_history(const TopicState& topic) {
        const std::vector<TopicVersion>& history = topic.catalog.history;
        constexpr std::int64_t kCenturyMs = std::int64_t{36'525} * 86'400'000;
        const std::int64_t period_ms =
            std::max({history_period_ms(topic.spec(), broker_), kHistoryPeriodMsMin,
                      std::min(protected_age_ms(topic.configs), kCenturyMs)});
        for (std::size_t i = 0; i < history.size(); ++i) {
            const auto& [definition, configs] = history[i];
            const Definition& next =
                i + 1 < history.size() ? history[i + 1].definition : topic.catalog.current;
            const Retained item{next.time, &topic, definition.version,
                                share_of(stored_size(definition, configs), request_.bytes_max)};
            if (has_elapsed(item.since, period_ms)) {
                expire(item);
            } else {
                versions_.push_back(item);
            }
        }
    }

    void expire(const Retained& item) {
        std::int64_t& first = first_versions_[item.topic->id];
        DLOG_ASSERT(item.version >= first, item.topic->name, item.version, first);
        first = item.version + 1;
        ++swept_.expired_versions;
    }

    const State& state_;
    const Sweep& request_;
    const ConfigMap& broker_;
    std::vector<Retained> dropped_;
    std::vector<Retained> versions_;
    std::set<TopicId> deleted_;
    std::map<TopicId, std::int64_t> first_versions_;
    Swept swept_;
};

/// Returns the oldest definition that truncates records which an earlier one still shows, or null.
const Definition* oldest_truncation(const CatalogEntry& entry) {
    for (const TopicVersion& earlier : entry.history) {
        if (earlier.definition.start_offsets != entry.oldest().start_offsets) {
            return &earlier.definition;
        }
    }
    return entry.current.start_offsets != entry.oldest().start_offsets ? &entry.current : nullptr;
}

}  // namespace

Decision<SweepReply> decide(const State& state, const Sweep& request, const Defaults& defaults) {
    return CatalogSweep(state, request, defaults.broker).run();
}

std::optional<Purge> purge_for_space(const State& state, NodeId node,
                                     const std::set<NodeId>& full) {
    std::optional<Purge> purge;
    HybridTime oldest = kHybridTimeMax;
    const auto lacks_space = [&](const PartitionState& one) {
        const auto count = std::ranges::count_if(
            one.replicas, [&](NodeId holder) { return full.contains(holder); });
        return one.is_held_by(node) && 2 * count > std::ssize(one.replicas);
    };
    for (const auto& [name, topic] : state.topics()) {
        const CatalogEntry& entry = topic->catalog;
        const bool is_dropped = entry.current.visibility == Visibility::kDropped;
        const Definition* const cause = is_dropped ? &entry.current : oldest_truncation(entry);
        if (cause == nullptr || cause->time > oldest || entry.is_pending()) continue;
        if (std::ranges::none_of(topic->partitions, lacks_space)) continue;
        if (cause->time < oldest) purge.emplace();
        oldest = cause->time;
        if (is_dropped) {
            purge->topics.push_back(topic->id);
        } else {
            purge->histories.emplace_back(topic->id, cause->version);
        }
    }
    return purge;
}

}  // namespace dlog::metadata
