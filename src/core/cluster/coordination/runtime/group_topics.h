/// Exposes a core's metadata snapshot to group coordinators.
#pragma once

#include <optional>
#include <ranges>
#include <string_view>
#include <vector>

#include "coordination/group/input.h"
#include "metadata/group_config.h"
#include "node/metadata_snapshot.h"

namespace dlog::coordinators {

class SnapshotTopics final : public coordination::Topics {
  public:
    /// `view` must outlive this object.
    explicit SnapshotTopics(const node::MetadataSnapshot& view) : view_(view) {}

    [[nodiscard]] bool find(std::string_view name, Topic& found) const override {
        return describe(view_.find(name), found);
    }
    [[nodiscard]] bool find(TopicId id, Topic& found) const override {
        return describe(view_.find(id), found);
    }
    [[nodiscard]] std::vector<Topic> all() const override {
        std::vector<Topic> topics;
        for (const auto& [name, state] : view_.state().topics()) {
            Topic topic;
            if (describe(view_.find(state->id), topic)) topics.push_back(topic);
        }
        return topics;
    }
    [[nodiscard]] bool has_hash_ranges() const override { return view_.has_hash_ranges(); }
    [[nodiscard]] std::uint64_t version() const override { return view_.version(); }
    [[nodiscard]] coordination::OwnSettings own_settings(std::string_view group_id) const override {
        const metadata::ConfigMap& configs = view_.state().group_configs(group_id);
        return {.consumer_session_timeout = ms_of(configs, metadata::kGroupSessionTimeout),
                .consumer_heartbeat_interval = ms_of(configs, metadata::kGroupHeartbeatInterval),
                .share_session_timeout = ms_of(configs, metadata::kShareSessionTimeout),
                .share_heartbeat_interval = ms_of(configs, metadata::kShareHeartbeatInterval),
                .streams_session_timeout = ms_of(configs, metadata::kStreamsSessionTimeout),
                .streams_heartbeat_interval = ms_of(configs, metadata::kStreamsHeartbeatInterval),
                .streams_initial_rebalance_delay = ms_of(configs, metadata::kStreamsInitialDelay),
                .streams_standby_count = number_of(configs, metadata::kStreamsStandbys)};
    }

  private:
    static std::optional<std::int32_t> number_of(const metadata::ConfigMap& configs,
                                                 std::string_view name) {
        const auto found = configs.find(name);
        if (found == configs.end()) return std::nullopt;
        return metadata::parse_integer(found->second);
    }
    static std::optional<Duration> ms_of(const metadata::ConfigMap& configs,
                                         std::string_view name) {
        return number_of(configs, name).transform(milliseconds);
    }
    static std::int64_t named_version(const metadata::CatalogEntry& entry) {
        for (const auto& [earlier, configs] : std::views::reverse(entry.history)) {
            const bool is_visible = earlier.visibility == metadata::Visibility::kVisible;
            if (!is_visible || earlier.name != entry.current.name) return earlier.version + 1;
        }
        return entry.created_at == HybridTime{} ? -1 : 0;
    }
    bool describe(const node::TopicView* topic, Topic& found) const {
        if (topic == nullptr || topic->is_hidden()) return false;
        found = {.id = topic->topic->id,
                 .name = topic->topic->name,
                 .partition_count = topic->partition_count(),
                 .ranges = topic->ranges.get()};
        found.version = topic->topic->catalog.current.version;
        found.named_version = named_version(topic->topic->catalog);
        return true;
    }

    const node::MetadataSnapshot& view_;
};

}  // namespace dlog::coordinators
