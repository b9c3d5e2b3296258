/// The topics as every core knows them: the controller's image with the settings worked out and the
/// owner of each partition. Immutable and shared by all cores.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/shared_map.h"
#include "metadata/state.h"
#include "metadata/topic_config.h"
#include "metadata/value_rules.h"
#include "record/validate.h"
#include "replicas/owner.h"
#include "storage/log_config.h"

namespace dlog::node {

struct TopicView {
    metadata::TopicPtr topic;
    metadata::TopicConfig config;
    storage::LogConfig log_config;
    record::ProduceLimits limits;
    std::optional<schema::ValueRules> value_rules = {};
    std::uint32_t core_count = 1;
    /// The brokers write it for themselves.
    bool is_internal = false;
    /// This node, where others may hold partitions.
    std::optional<NodeId> self;
    /// The nodes that hold partitions of this node too, itself included.
    std::vector<NodeId> neighbours = {};

    [[nodiscard]] std::int32_t partition_count() const {
        return static_cast<std::int32_t>(topic->partitions.size());
    }
    [[nodiscard]] bool has(std::int32_t partition) const {
        return partition >= 0 && partition < partition_count();
    }
    /// On this node, if it holds the partition.
    [[nodiscard]] CoreId owner(std::int32_t partition) const {
        return replicas::owner_of(topic->id, PartitionId(partition), core_count);
    }
    [[nodiscard]] const metadata::PartitionState& partition(std::int32_t number) const {
        return topic->partitions[static_cast<std::size_t>(number)];
    }
    /// A replica of the partition is here, or is to be.
    [[nodiscard]] bool is_held(std::int32_t number) const {
        return !self || partition(number).is_held_by(*self);
    }
};
using TopicViewPtr = std::shared_ptr<const TopicView>;

/// The node that looks.
struct Viewer {
    std::uint32_t core_count = 1;
    /// Empty for a node that is alone.
    std::optional<NodeId> self;
};

class View {
  public:
    /// `broker` are this node's settings, `previous` a view whose unchanged topics are taken over;
    /// it may be null.
    View(metadata::Image image, metadata::BrokerConfigs broker, Viewer viewer,
         const View* previous);

    [[nodiscard]] const metadata::State& state() const { return *image_; }
    /// Counts the views of this start.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    /// This node's settings, which the topics fall back on.
    [[nodiscard]] const metadata::BrokerConfigs& broker() const { return broker_; }
    [[nodiscard]] const metadata::ConfigMap& broker_effective() const { return broker_effective_; }
    [[nodiscard]] const TopicView* find(std::string_view name) const;
    [[nodiscard]] const TopicView* find(TopicId id) const;
    [[nodiscard]] const SharedMap<TopicId, TopicViewPtr>& topics() const { return by_id_; }
    /// The neighbours of all topics together.
    [[nodiscard]] std::set<NodeId> neighbours() const;
    /// Calls `visit(before, after)` for each topic that looks otherwise than in `previous`, in
    /// order of name: null for one that was not there, or is not any more. `previous` may be null.
    template <class Visit>
    void visit_changes(const View* previous, Visit visit) const {
        const metadata::TopicMap none;
        const bool only_changes = has_settings_of(previous);
        metadata::TopicMap::compare(
            previous == nullptr ? none : previous->state().topics(), state().topics(), only_changes,
            [&](const auto* before, const auto* after) {
                const TopicView* const old =
                    before == nullptr ? nullptr : previous->find(before->second->id);
                const TopicView* const now = after == nullptr ? nullptr : find(after->second->id);
                if (old == nullptr || now == nullptr || old->topic->id == now->topic->id) {
                    return visit(old, now);
                }
                // Another topic of the same name.
                visit(old, nullptr);
                visit(nullptr, now);
            });
    }

  private:
    /// Topics look as they did there, unless they have changed themselves.
    [[nodiscard]] bool has_settings_of(const View* previous) const {
        return previous != nullptr && previous->broker_effective_ == broker_effective_;
    }
    void add(TopicViewPtr topic);
    void remove(TopicId id);

    metadata::Image image_;
    std::uint64_t version_;
    metadata::BrokerConfigs broker_;
    metadata::ConfigMap broker_effective_;
    SharedMap<TopicId, TopicViewPtr> by_id_;
    /// The names live in the topics.
    SharedMap<std::string_view, const TopicView*> by_name_;
    /// With how many topics each is one.
    std::map<NodeId, std::size_t> neighbours_;
};
using ViewPtr = std::shared_ptr<const View>;

/// The part of a topic's settings that its logs work with.
[[nodiscard]] storage::LogConfig log_config_of(const metadata::TopicConfig& config);

}  // namespace dlog::node
