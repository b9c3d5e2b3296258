#include "metadata/catalog/history.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "metadata/topic_config.h"

namespace dlog::metadata {

namespace {

constexpr std::int64_t kLogHistoryMsMax = 604'800'000;

/// Returns null if the current definition was in effect at `time`. The time must not precede the
/// oldest definition.
const TopicVersion* earlier_version_at(const CatalogEntry& entry, HybridTime time) {
    if (time >= entry.current.time) return nullptr;
    const auto after = std::ranges::upper_bound(
        entry.history, time, {}, [](const TopicVersion& one) { return one.definition.time; });
    DLOG_ASSERT(after != entry.history.begin(), time);
    return &*std::prev(after);
}

/// Null if the topic was not visible at `time`.
std::expected<const Definition*, HistoryExpired> visible_definition_at(const CatalogEntry& entry,
                                                                       HybridTime time) {
    if (entry.current.visibility == Visibility::kNew || time < entry.created_at) return nullptr;
    if (time < entry.oldest().time) return std::unexpected(HistoryExpired{entry.oldest().time});
    const TopicVersion* const earlier = earlier_version_at(entry, time);
    const Definition& definition = earlier == nullptr ? entry.current : earlier->definition;
    return definition.visibility == Visibility::kVisible ? &definition : nullptr;
}

}  // namespace

bool has_had_name(const CatalogEntry& entry, std::string_view name) {
    return entry.current.name == name || entry.first_name == name ||
           std::ranges::any_of(
               entry.history, [&](const TopicVersion& one) { return one.definition.name == name; });
}

std::int64_t history_period_ms(TopicSpec topic, const ConfigMap& broker) {
    const TopicConfig config = effective_topic_config(topic, broker);
    if (topic.configs.contains("min.compaction.lag.ms") || topic.descriptor.is_keyed()) {
        return config.min_compaction_lag_ms;
    }
    return config.retention_ms < 0 ? kLogHistoryMsMax
                                   : std::min(config.retention_ms, kLogHistoryMsMax);
}

TopicAtTime topic_at(const State& state, TopicId id, HybridTime time) {
    const TopicPtr topic = state.topic(id);
    if (topic == nullptr) return nullptr;
    const auto definition = visible_definition_at(topic->catalog, time);
    if (!definition) return std::unexpected(definition.error());
    if (*definition == nullptr) return nullptr;
    const TopicVersion* const earlier = earlier_version_at(topic->catalog, time);
    if (earlier == nullptr) return topic;
    return std::make_shared<const TopicState>(
        TopicState{.name = earlier->definition.name,
                   .id = id,
                   .partitions = topic->partitions,
                   .configs = earlier->configs,
                   .cleanup_generation = topic->cleanup_generation,
                   .catalog = {.first_name = topic->catalog.first_name,
                               .created_at = topic->catalog.created_at,
                               .current = earlier->definition}});
}

TopicAtTime topic_at(const State& state, std::string_view name, HybridTime time) {
    if (const TopicPtr holder = state.topic(name); holder != nullptr) {
        const Definition& current = holder->catalog.current;
        const bool is_current = current.time > HybridTime{} && current.time <= time;
        if (is_current && !holder->catalog.is_hidden()) return holder;
    }
    // A copy's first definition has the time 0, so it may overlap that of an earlier topic with its
    // name. The later definition wins, and then a dropped topic, which had the name first.
    std::optional<std::pair<HybridTime, bool>> best_rank;
    TopicId best;
    std::optional<HistoryExpired> expired;
    for (const auto& [unused, topic] : state.topics()) {
        if (!has_had_name(topic->catalog, name)) continue;
        const auto definition = visible_definition_at(topic->catalog, time);
        if (!definition) expired = definition.error();
        if (!definition || *definition == nullptr || (*definition)->name != name) continue;
        const std::pair rank((*definition)->time, topic->name != name);
        if (best_rank && rank < *best_rank) continue;
        best_rank = rank;
        best = topic->id;
    }
    if (!best_rank && expired) return std::unexpected(*expired);
    return topic_at(state, best, time);
}

std::int64_t stored_size(const Definition& definition, const ConfigMap& configs) {
    // The version, the time, the visibility, and the lengths of the fields.
    constexpr std::int64_t kFixedBytes = 24;
    constexpr std::int64_t kSettingLengthsBytes = 4;
    std::int64_t bytes = kFixedBytes + std::ssize(definition.name) + std::ssize(definition.owner) +
                         8 * std::ssize(definition.start_offsets) +
                         std::ssize(definition.descriptor.stored());
    for (const auto& [name, value] : configs) {
        bytes += kSettingLengthsBytes + std::ssize(name) + std::ssize(value);
    }
    return bytes;
}

}  // namespace dlog::metadata
