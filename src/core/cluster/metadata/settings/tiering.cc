#include "metadata/settings/tiering.h"

#include "base/assert.h"
#include "base/result.h"
#include "base/trim.h"
#include "metadata/state.h"
#include "metadata/topic_config.h"

namespace dlog::metadata {

namespace {

/// The tiering settings have at most one broker synonym, in the same unit.
std::string_view tiering_value(std::string_view name, const ConfigMap& topic,
                               const ConfigMap& broker) {
    if (const auto own = topic.find(name); own != topic.end()) return own->second;
    const TopicConfigDefinition* const entry = find_topic_config(name);
    DLOG_ASSERT(entry != nullptr, name);
    const auto inherited = broker.find(entry->synonyms[0].name);
    return inherited == broker.end() ? entry->definition.default_value : inherited->second;
}

/// Checks that a local limit is within the total one, as Kafka's LogConfig does. `unit` is "ms" or
/// "bytes".
std::expected<void, std::string> check_tier_limits(const std::string& unit, std::int64_t total,
                                                   std::int64_t local, std::int64_t lag) {
    const auto too_large = [&](const std::string& name, std::int64_t value,
                               const std::string& limit_name, std::int64_t limit) {
        return std::unexpected("Invalid value " + std::to_string(value) + " for configuration " +
                               name + unit + ": it must not exceed " + limit_name + unit +
                               ", which is " + std::to_string(limit) + ".");
    };
    if (total >= 0 && (local == -1 || local > total))
        return too_large("local.retention.", local, "retention.", total);
    if (local == -2) local = total;
    if (local >= 0 && lag > local)
        return too_large("remote.copy.lag.", lag, "local.retention.", local);
    return {};
}

std::expected<void, std::string> check_enabling(const ConfigMap& broker) {
    if (broker.contains(kRemoteSystemSetting)) return {};
    return std::unexpected(
        "Configuration remote.storage.enable=true needs an object store. Start every node with "
        "--tier URL.");
}

}  // namespace

TopicTiering tiering_of(const ConfigMap& topic, const ConfigMap& broker) {
    const auto flag = [&](std::string_view name) {
        return parse_boolean(tiering_value(name, topic, broker)).value_or(false);
    };
    const auto number = [&](std::string_view name) {
        return parse_integer(tiering_value(name, topic, broker)).value_or(-1);
    };
    return {.is_enabled = flag(kRemoteStorageSetting),
            .is_copy_disabled = flag("remote.log.copy.disable"),
            .deletes_on_disable = flag("remote.log.delete.on.disable"),
            .source = std::string(trim(tiering_value(kRemoteSourceSetting, topic, broker))),
            .local_retention_ms = number("local.retention.ms"),
            .local_retention_bytes = number("local.retention.bytes"),
            .copy_lag_ms = number("remote.copy.lag.ms"),
            .copy_lag_bytes = number("remote.copy.lag.bytes")};
}

std::expected<void, std::string> check_tiering(TopicSpec topic, const ConfigMap& broker) {
    const TopicTiering tiering = tiering_of(topic.configs, broker);
    if (!tiering.is_enabled) {
        if (tiering.source.empty()) return {};
        return std::unexpected("Configuration remote.source needs remote.storage.enable=true.");
    }
    const TopicConfig config = effective_topic_config(topic, broker);
    DLOG_TRY(check_tier_limits("ms", config.retention_ms, tiering.local_retention_ms,
                               tiering.copy_lag_ms));
    DLOG_TRY(check_tier_limits("bytes", config.retention_bytes, tiering.local_retention_bytes,
                               tiering.copy_lag_bytes));
    const auto differs = [](std::int64_t local, std::int64_t total) {
        return local != -2 && local != total;
    };
    if (tiering.is_copy_disabled &&
        (differs(tiering.local_retention_ms, config.retention_ms) ||
         differs(tiering.local_retention_bytes, config.retention_bytes))) {
        return std::unexpected(
            "With remote.log.copy.disable=true, records stay on the nodes until they expire. Set "
            "local.retention.ms and local.retention.bytes to -2.");
    }
    return {};
}

std::expected<void, std::string> change_tiering(const Author& author, const TopicState* present,
                                                TopicDraft& next, const ConfigMap& broker) {
    const TopicTiering before =
        present == nullptr ? TopicTiering() : tiering_of(present->configs, broker);
    const TopicTiering after = tiering_of(next.configs, broker);
    if (!after.is_enabled) {
        if (!before.is_enabled || after.deletes_on_disable) return {};
        return std::unexpected(
            "Disabling remote.storage.enable deletes the records that are only in the object "
            "store. To delete them, also set remote.log.delete.on.disable=true. To keep them and "
            "stop uploading, set remote.log.copy.disable=true instead.");
    }
    if (!before.is_enabled) DLOG_TRY(check_enabling(broker));
    if (after.source != before.source) {
        if (present != nullptr)
            return std::unexpected(
                "Configuration remote.source can only be set at topic creation.");
        if (!author.is_super) {
            return std::unexpected(
                "Only a super user can set remote.source, because it gives access to any topic in "
                "the object store.");
        }
    }
    const TopicConfig config = effective_topic_config(next, broker);
    if (before.is_enabled && config.cleanup_compact &&
        !effective_topic_config(present->spec(), broker).cleanup_compact) {
        return std::unexpected(
            "A tiered topic cannot become compacted or get a PRIMARY KEY: some records may be only "
            "in the object store. Copy the records into a new topic.");
    }
    const auto policy = describe_topic_config(*find_topic_config("cleanup.policy"), next,
                                              {.own = {}, .every_node = {}, .at_start = broker});
    next.configs.try_emplace("cleanup.policy", policy.value);
    return {};
}

}  // namespace dlog::metadata
