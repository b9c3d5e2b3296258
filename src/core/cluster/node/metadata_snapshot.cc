#include "node/metadata_snapshot.h"

#include <algorithm>
#include <utility>

#include "access/tenant.h"
#include "base/assert.h"
#include "base/lookup.h"
#include "base/system_topics.h"
#include "base/trim.h"
#include "metadata/config_definition.h"
#include "metadata/settings/range_partitioning.h"
#include "metadata/settings/tiering.h"
#include "serde/cdc/table_descriptor.h"

namespace dlog::node {

namespace {

std::vector<NodeId> neighbours_of(const metadata::TopicState& topic, NodeId self) {
    std::set<NodeId> nodes;
    for (const metadata::PartitionState& partition : topic.partitions) {
        if (!partition.is_held_by(self)) continue;
        const std::vector<NodeId> holders = partition.holders();
        nodes.insert(holders.begin(), holders.end());
    }
    return {nodes.begin(), nodes.end()};
}

/// Returns max.decompressed.message.bytes, capped at its default, because the buffers of batch
/// readers are sized for the default.
std::size_t decompressed_bytes_max(const metadata::ConfigMap& topic,
                                   const metadata::ConfigMap& broker) {
    const std::string name = "max.decompressed.message.bytes";
    const std::size_t most = record::ProduceLimits().decompressed_bytes_max;
    const metadata::ConfigMap& settings = topic.contains(name) ? topic : broker;
    const auto found = settings.find(name);
    const auto wanted =
        found == settings.end() ? std::nullopt : metadata::parse_integer(found->second);
    return wanted ? std::min(most, static_cast<std::size_t>(*wanted)) : most;
}

storage::TierConfig tier_config_of(const metadata::TopicTiering& tiering) {
    return {.is_enabled = tiering.is_enabled,
            .is_copy_disabled = tiering.is_copy_disabled,
            .deletes_on_disable = tiering.deletes_on_disable,
            .has_source = !tiering.source.empty(),
            .local_retention_ms = tiering.local_retention_ms,
            .local_retention_bytes = tiering.local_retention_bytes,
            .copy_lag_ms = tiering.copy_lag_ms,
            .copy_lag_bytes = tiering.copy_lag_bytes};
}

TopicViewPtr make_topic_view(const metadata::TopicPtr& topic, const metadata::ConfigMap& settings,
                             const Viewer& viewer, const metadata::State& state) {
    auto view = std::make_shared<TopicView>();
    view->topic = topic;
    view->config = metadata::effective_topic_config(topic->spec(), settings);
    view->log_config = log_config_of(view->config);
    view->log_config.tier = tier_config_of(metadata::tiering_of(topic->configs, settings));
    view->limits.batch_bytes_max = static_cast<std::size_t>(view->config.max_message_bytes);
    view->limits.decompressed_bytes_max = decompressed_bytes_max(topic->configs, settings);
    view->set_rules(topic->spec());
    const std::string_view tenant = access::tenant_of(topic->catalog.current.name);
    if (state.tenants().contains(tenant)) view->tenant = tenant;
    view->cdc = cdc::table_format_of(topic->descriptor()).value_or(nullptr);
    if (!view->config.is_copy) view->undecided_key = cdc::undecided_key_of(topic->descriptor());
    view->is_internal = topic_properties(topic->name).is_internal;

    view->ranges = metadata::hash_ranges_of(topic->configs);
    view->core_count = viewer.core_count;
    view->self = viewer.self;
    if (viewer.self) view->neighbours = neighbours_of(*topic, *viewer.self);
    return view;
}

}  // namespace

void TopicView::set_rules(metadata::TopicSpec spec) {
    using enum schema::ValueRules::Undeclared;
    value_rules = metadata::value_rules_of(spec.descriptor);
    undeclared = value_rules && spec.descriptor.rejects_undeclared_members() ? kReject : kKeep;
    is_validated = spec.descriptor.is_validated();
    rules = metadata::topic_rules_of(spec);
    has_rule = !trim(value_or_empty(spec.configs, metadata::kRuleSetting)).empty();
}

MetadataSnapshot::MetadataSnapshot(metadata::Image image, metadata::BrokerConfigs broker,
                                   Viewer viewer, const MetadataSnapshot* previous)
    : image_(std::move(image)),
      version_(previous == nullptr ? 1 : previous->version_ + 1),
      broker_(std::move(broker)),
      broker_effective_(broker_.effective()) {
    DLOG_ASSERT(viewer.core_count > 0);
    const auto has_same_name = [](const auto& one, const auto& other) {
        return one.first == other.first;
    };
    if (!has_settings_of(previous) ||
        !std::ranges::equal(image_->tenants(), previous->state().tenants(), has_same_name)) {
        for (const auto& [name, topic] : image_->topics()) {
            add(make_topic_view(topic, broker_effective_, viewer, *image_));
        }
        return;
    }
    by_id_ = previous->by_id_;
    by_name_ = previous->by_name_;
    neighbours_ = previous->neighbours_;
    range_topic_count_ = previous->range_topic_count_;
    // A renamed topic appears under both names, in either order, so remove before adding.
    std::vector<metadata::TopicPtr> added;
    metadata::TopicMap::compare(previous->image_->topics(), image_->topics(), true,
                                [&](const auto* before, const auto* after) {
                                    if (before != nullptr) remove(before->second->id);
                                    if (after != nullptr) added.push_back(after->second);
                                });
    for (const auto& topic : added) add(make_topic_view(topic, broker_effective_, viewer, *image_));
    DLOG_ASSERT(by_id_.size() == image_->topics().size(), by_id_.size(), image_->topics().size());
    inherit_tenant_versions(*previous);
}

void MetadataSnapshot::inherit_tenant_versions(const MetadataSnapshot& previous) {
    const metadata::State& before = previous.state();
    if (image_->tenants().empty() || image_->feature_level() != before.feature_level() ||
        image_->client_quotas() != before.client_quotas())
        return;
    for (const auto& [tenant, settings] : image_->tenants()) {
        if (image_->rules().is_unchanged_in(tenant, before.rules()))
            tenant_versions_.emplace(tenant, previous.version_for(tenant));
    }
    visit_changes(&previous, [this](const TopicView* old_topic, const TopicView* new_topic) {
        for (const TopicView* const topic : {old_topic, new_topic}) {
            if (topic == nullptr) continue;
            // It may be an internal topic on which all tenants depend, such as the registry's.
            if (topic->tenant.empty()) tenant_versions_.clear();
            tenant_versions_.erase(topic->tenant);
        }
    });
}

std::uint64_t MetadataSnapshot::version_for(std::string_view tenant) const {
    const auto found = tenant_versions_.find(tenant);
    return found == tenant_versions_.end() ? version_ : found->second;
}

void MetadataSnapshot::add(TopicViewPtr topic) {
    for (const NodeId node : topic->neighbours) ++neighbours_[node];
    if (topic->ranges != nullptr) ++range_topic_count_;
    by_name_.set(topic->topic->name, topic.get());
    const TopicId id = topic->topic->id;
    by_id_.set(id, std::move(topic));
}

void MetadataSnapshot::remove(TopicId id) {
    const auto found = by_id_.find(id);
    DLOG_ASSERT(found != by_id_.end());
    for (const NodeId node : found->second->neighbours) {
        const auto count = neighbours_.find(node);
        if (--count->second == 0) neighbours_.erase(count);
    }
    if (found->second->ranges != nullptr) --range_topic_count_;
    by_name_.erase(std::string_view(found->second->topic->name));
    by_id_.erase(id);
}

std::set<NodeId> MetadataSnapshot::neighbours() const {
    std::set<NodeId> nodes;
    for (const auto& [node, topics] : neighbours_) nodes.insert(node);
    return nodes;
}

const TopicView* MetadataSnapshot::find(std::string_view name) const {
    const auto found = by_name_.find(name);
    return found == by_name_.end() ? nullptr : found->second;
}

const TopicView* MetadataSnapshot::find(TopicId id) const {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? nullptr : found->second.get();
}

storage::LogConfig log_config_of(const metadata::TopicConfig& config) {
    storage::LogConfig log;
    log.segment_bytes = config.segment_bytes;
    log.segment_ms = config.segment_ms;
    log.segment_jitter_ms = config.segment_jitter_ms;
    log.index_interval_bytes = config.index_interval_bytes;
    log.segment_index_bytes = config.segment_index_bytes;
    log.retention_ms = config.retention_ms;
    log.retention_bytes = config.retention_bytes;
    log.deletes_old = config.cleanup_delete;
    log.compacts = config.cleanup_compact || config.compacts_rows;
    log.strategy = config.compaction_strategy;
    log.delete_retention_ms = config.delete_retention_ms;
    log.min_compaction_lag_ms = config.min_compaction_lag_ms;
    log.max_compaction_lag_ms = config.max_compaction_lag_ms;
    log.min_cleanable_dirty_ratio = config.min_cleanable_dirty_ratio;
    log.flush_messages = config.flush_messages;
    log.flush_bytes = config.flush_bytes;
    log.flush_ms = config.flush_ms;
    log.write_caching = config.write_caching;
    log.spreads_records = config.spreads_records;
    log.has_read_quorum = config.read_quorum.has_value();
    log.is_copy = config.is_copy;
    log.max_message_bytes = config.max_message_bytes;
    log.timestamp_type = config.message_timestamp_type == metadata::TimestampType::kLogAppendTime
                             ? storage::TimestampType::kLogAppendTime
                             : storage::TimestampType::kCreateTime;
    if (const std::int64_t age_ms = config.protected_age_ms; age_ms > 0) {
        log.retention_bytes = -1;
        const bool keeps_all = age_ms == INT64_MAX || log.retention_ms < 0;
        log.retention_ms = keeps_all ? -1 : std::max(log.retention_ms, age_ms);
        log.min_compaction_lag_ms = std::max(log.min_compaction_lag_ms, age_ms);
        log.max_compaction_lag_ms = std::max(log.max_compaction_lag_ms, age_ms);
        log.delete_retention_ms =
            std::max(log.delete_retention_ms, std::min(age_ms, INT64_MAX / 2));
    }
    return log;
}

}  // namespace dlog::node
