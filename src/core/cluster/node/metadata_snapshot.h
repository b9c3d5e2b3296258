/// The metadata snapshot: an immutable copy of the controller's state, plus the effective settings
/// and the owning core of each partition. Shared by all cores.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash_ranges.h"
#include "base/ids.h"
#include "base/shared_map.h"
#include "metadata/state.h"
#include "metadata/topic_config.h"
#include "metadata/value_rules.h"
#include "record/validate.h"
#include "replicas/partition_owner.h"
#include "storage/log_config.h"

namespace dlog::cdc {
struct TableFormat;
}

namespace dlog::rules {
class TopicRules;
}

namespace dlog::node {

struct TopicView {
    metadata::TopicPtr topic;
    metadata::TopicConfig config;
    storage::LogConfig log_config;
    record::ProduceLimits limits;

    /// `set_rules` derives the members from `value_rules` to `has_rule` from the settings.
    std::optional<schema::ValueRules> value_rules = {};
    schema::ValueRules::Undeclared undeclared = schema::ValueRules::Undeclared::kKeep;
    /// The setting `schema.validation`, which also applies to the topic's subjects in the registry.
    bool is_validated = false;
    /// Null if the topic has no rules.
    std::shared_ptr<const rules::TopicRules> rules = {};
    /// The setting `rule`. Unlike the constraints in `rules`, it binds SQL's commits too.
    bool has_rule = false;
    /// Null unless the topic has `format=debezium` or a `key.format`.
    std::shared_ptr<const cdc::TableFormat> cdc = {};
    /// The key columns, if the table may still adopt a `key.format`.
    std::vector<schema::Column> undecided_key = {};
    /// Null unless the topic has partitioning=range. In a mirror, it may lack some partitions.
    HashRangesPtr ranges = {};
    std::uint32_t core_count = 1;
    /// True for a topic that only the brokers write.
    bool is_internal = false;

    /// This node's id in a cluster; unset for a standalone node.
    std::optional<NodeId> self;
    /// The nodes that share a partition of this topic with this node, including this node.
    std::vector<NodeId> neighbours = {};
    /// Empty unless the topic is in the namespace of an existing tenant.
    std::string tenant = {};

    void set_rules(metadata::TopicSpec spec);
    [[nodiscard]] const schema::Descriptor& descriptor() const { return topic->descriptor(); }
    /// See `schema::Descriptor::is_keyless_table`.
    [[nodiscard]] bool uses_row_ids() const { return config.compaction_strategy.uses_row_ids; }
    [[nodiscard]] std::int32_t partition_count() const {
        return static_cast<std::int32_t>(topic->partitions.size());
    }
    /// True for a topic that is being created or was dropped. No listing shows it.
    [[nodiscard]] bool is_hidden() const { return topic->catalog.is_hidden(); }
    /// The name of the topic's directory, which a rename does not change.
    [[nodiscard]] const std::string& first_name() const { return topic->catalog.first_name; }
    [[nodiscard]] bool has(std::int32_t partition) const {
        return partition >= 0 && partition < partition_count();
    }
    /// Returns the core that owns the partition, if this node holds it.
    [[nodiscard]] CoreId owner(std::int32_t partition) const {
        return replicas::owner_of(topic->id, PartitionId(partition), core_count);
    }
    [[nodiscard]] const metadata::PartitionState& partition(std::int32_t number) const {
        return topic->partitions[static_cast<std::size_t>(number)];
    }
    /// Returns true if this node has or is assigned a replica of the partition.
    [[nodiscard]] bool is_held(std::int32_t number) const {
        return !self || partition(number).is_held_by(*self);
    }
};
using TopicViewPtr = std::shared_ptr<const TopicView>;

/// The node for which a snapshot is built.
struct Viewer {
    std::uint32_t core_count = 1;
    /// Unset for a standalone node.
    std::optional<NodeId> self;
};

class MetadataSnapshot {
  public:
    /// `broker` holds this node's settings. Unchanged topics are reused from `previous`, which may
    /// be null.
    MetadataSnapshot(metadata::Image image, metadata::BrokerConfigs broker, Viewer viewer,
                     const MetadataSnapshot* previous);

    [[nodiscard]] const metadata::State& state() const { return *image_; }
    [[nodiscard]] const metadata::Image& image() const { return image_; }
    /// The sequence number of this snapshot since the node started.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    /// The latest version that may have changed the topics, privileges or quotas of the tenant.
    /// It equals `version()` if there is no such tenant.
    [[nodiscard]] std::uint64_t version_for(std::string_view tenant) const;
    /// This node's settings, from which topics inherit defaults.
    [[nodiscard]] const metadata::BrokerConfigs& broker() const { return broker_; }
    [[nodiscard]] const metadata::ConfigMap& broker_effective() const { return broker_effective_; }
    [[nodiscard]] const TopicView* find(std::string_view name) const;
    [[nodiscard]] const TopicView* find(TopicId id) const;
    [[nodiscard]] const SharedMap<TopicId, TopicViewPtr>& topics() const { return by_id_; }
    /// True if any topic has partitioning=range.
    [[nodiscard]] bool has_hash_ranges() const { return range_topic_count_ > 0; }
    /// Returns the nodes that share a partition of any topic with this node.
    [[nodiscard]] std::set<NodeId> neighbours() const;
    /// Calls `visit(before, after)` in id order for each topic that differs from `previous`,
    /// which may be null. `before` is null for a new topic, and `after` is null for a deleted one.
    template <class Visit>
    void visit_changes(const MetadataSnapshot* previous, Visit visit) const {
        using ById = SharedMap<TopicId, TopicViewPtr>;
        const ById none;
        ById::compare(previous == nullptr ? none : previous->by_id_, by_id_, true,
                      [&](const auto* before, const auto* after) {
                          visit(before == nullptr ? nullptr : before->second.get(),
                                after == nullptr ? nullptr : after->second.get());
                      });
    }

  private:
    /// Returns true if the broker settings equal those of `previous`, so that only topics that
    /// changed themselves differ.
    [[nodiscard]] bool has_settings_of(const MetadataSnapshot* previous) const {
        return previous != nullptr && previous->broker_effective_ == broker_effective_;
    }
    void inherit_tenant_versions(const MetadataSnapshot& previous);
    void add(TopicViewPtr topic);
    void remove(TopicId id);

    metadata::Image image_;
    std::uint64_t version_;
    /// Only the tenants that this version has not changed. The keys point into `image_`.
    std::map<std::string_view, std::uint64_t> tenant_versions_;
    metadata::BrokerConfigs broker_;
    metadata::ConfigMap broker_effective_;
    SharedMap<TopicId, TopicViewPtr> by_id_;
    /// The keys point into the topics' own name strings.
    SharedMap<std::string_view, const TopicView*> by_name_;
    /// For each node that shares partitions with this one, the number of topics that they share.
    std::map<NodeId, std::size_t> neighbours_;
    std::size_t range_topic_count_ = 0;
};
using MetadataPtr = std::shared_ptr<const MetadataSnapshot>;

/// Returns the subset of a topic's settings that its logs use.
[[nodiscard]] storage::LogConfig log_config_of(const metadata::TopicConfig& config);

}  // namespace dlog::node
