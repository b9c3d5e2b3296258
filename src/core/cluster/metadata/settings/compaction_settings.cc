#include "metadata/settings/compaction_settings.h"

#include <string_view>

#include "base/lookup.h"
#include "base/rank.h"
#include "base/trim.h"
#include "cel/rules/rank_rule.h"
#include "metadata/topic_config.h"
#include "schema/live.h"
#include "schema/sequence.h"

namespace dlog::metadata {

namespace {

using Kind = CompactionStrategy::Kind;

constexpr std::size_t kSourceBytesMax = 255;

std::string_view setting_of(const ConfigMap& topic, std::string_view name) {
    return trim(value_or_empty(topic, name));
}

std::string_view strategy_fault(TopicSpec spec, const CompactionStrategy& strategy) {
    const auto& [topic, descriptor] = spec;
    if (setting_of(topic, kStrategyHeaderSetting).empty() == (strategy.kind == Kind::kHeader)) {
        return "compaction.strategy=header and compaction.strategy.header must be set together.";
    }
    if (!setting_of(topic, kStrategyFieldSetting).empty() && strategy.kind != Kind::kValue) {
        return "compaction.strategy.field needs compaction.strategy=value.";
    }
    if (setting_of(topic, kStrategyRuleSetting).empty() == (strategy.kind == Kind::kRule)) {
        return "compaction.strategy=rule and compaction.strategy.rule must be set together.";
    }
    if (!strategy.is_ranked()) return {};
    if (strategy.kind != Kind::kRule && strategy.source.size() > kSourceBytesMax) {
        return "compaction.strategy needs a header or field name of at most 255 bytes.";
    }
    if (strategy.kind == Kind::kHeader && strategy.source.starts_with("dlog-")) {
        return "compaction.strategy.header cannot begin with dlog-: that prefix is reserved.";
    }
    // Ignore the broker-level default, because it can change.
    const TopicConfig config = effective_topic_config(spec, {});
    if (!config.cleanup_compact || config.cleanup_delete) {
        return "compaction.strategy needs cleanup.policy=compact: if retention deleted a key's "
               "winning record, readers would disagree on its value.";
    }
    if (strategy.kind == Kind::kValue && config.encrypts_values) {
        return "compaction.strategy=value needs encryption=none: compaction cannot read encrypted "
               "values. Put the number into a header.";
    }
    if (strategy.rule && strategy.rule->uses_value() && config.encrypts_values) {
        return "compaction.strategy.rule can read only headers with encryption=per-key: compaction "
               "cannot read encrypted values.";
    }
    // Compaction would rank the stored events, and SQL the rows and tombstones that they become.
    if (descriptor.conversion.has_events && descriptor.has_schema())
        return "format=debezium needs compaction.strategy=offset.";
    if (descriptor.model() == schema::Model::kFacts ||
        descriptor.model() == schema::Model::kGraph || descriptor.is_live() ||
        descriptor.sequence) {
        return "compaction.strategy must be offset for RDF topics, graphs, live views and "
               "sequences.";
    }
    return {};
}

CompactionStrategy uncompiled_strategy(const ConfigMap& topic) {
    return parse_strategy(
               setting_of(topic, kStrategySetting), setting_of(topic, kStrategyHeaderSetting),
               setting_of(topic, kStrategyFieldSetting), setting_of(topic, kStrategyRuleSetting))
        .value_or(CompactionStrategy());
}

}  // namespace

CompactionStrategy strategy_of(const ConfigMap& topic) {
    const CompactionStrategy strategy = uncompiled_strategy(topic);
    return rules::compile_strategy(strategy).value_or(strategy);
}

std::expected<void, std::string> check_strategy(TopicSpec topic) {
    const std::string_view fault = strategy_fault(topic, strategy_of(topic.configs));
    if (!fault.empty()) return std::unexpected("Configuration " + std::string(fault));
    const auto compiled = rules::compile_strategy(uncompiled_strategy(topic.configs));
    if (compiled) return {};
    return std::unexpected(
        "Configuration compaction.strategy.rule is invalid: " + compiled.error() + ".");
}

}  // namespace dlog::metadata
