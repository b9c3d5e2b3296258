#include "metadata/topic_config.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/lookup.h"
#include "base/nearest.h"
#include "base/system_topics.h"
#include "base/trim.h"
#include "cel/rules/record_rule.h"
#include "metadata/column_settings.h"
#include "metadata/copy_origin.h"
#include "metadata/mirror_source.h"
#include "metadata/pipeline_settings.h"
#include "metadata/settings/compaction_settings.h"
#include "metadata/settings/external_settings.h"
#include "metadata/settings/lease_table.h"
#include "metadata/settings/range_partitioning.h"
#include "metadata/settings/range_thresholds.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/settings/tiering.h"
#include "metadata/value_rules.h"
#include "schema/descriptor_settings.h"
#include "schema/kind.h"
#include "schema/live.h"
#include "schema/object.h"
#include "serde/cdc/table_descriptor.h"

namespace dlog::metadata {

namespace {

std::string scaled(std::string_view value, std::int64_t factor) {
    if (factor == 1) return std::string(value);
    const std::int64_t number = parse_integer(value).value_or(0);
    // A negative number of hours or minutes means "no limit", as in Kafka.
    if (number < 0) return "-1";
    if (number > INT64_MAX / factor) return std::to_string(INT64_MAX);
    return std::to_string(number * factor);
}

std::optional<std::string_view> implied_value(const schema::Descriptor& topic,
                                              std::string_view name);

/// Returns a setting's value as a string: the topic's, else the one that its definition implies,
/// else the broker's, else the default.
std::string value_of(const TopicConfigDefinition& entry, TopicSpec topic, const ConfigMap& broker) {
    if (auto own = topic.find(entry.definition.name)) return *std::move(own);
    if (const auto implied = implied_value(topic.descriptor, entry.definition.name))
        return std::string(*implied);
    for (const BrokerSynonym& synonym : entry.synonyms) {
        if (synonym.name.empty()) break;
        const auto found = broker.find(synonym.name);
        if (found != broker.end()) return scaled(found->second, synonym.factor);
    }
    return std::string(entry.definition.default_value);
}

/// Reads typed values from the topic and broker settings.
class Values {
  public:
    Values(TopicSpec topic, const ConfigMap& broker) : topic_(topic), broker_(broker) {}

    [[nodiscard]] std::string text(std::string_view name) const {
        const TopicConfigDefinition* entry = find_topic_config(name);
        DLOG_ASSERT(entry != nullptr, name);
        return value_of(*entry, topic_, broker_);
    }
    template <class Number>
    void read(std::string_view name, Number& into) const {
        const auto value = parse_integer(text(name));
        DLOG_ASSERT(value.has_value(), name);
        into = static_cast<Number>(*value);
    }
    void read(std::string_view name, double& into) const {
        into = parse_number(text(name)).value_or(into);
    }
    void read(std::string_view name, bool& into) const {
        into = parse_boolean(text(name)).value_or(false);
    }

  private:
    TopicSpec topic_;
    const ConfigMap& broker_;
};

bool list_has(std::string_view list, std::string_view word) {
    while (!list.empty()) {
        const std::size_t comma = list.find(',');
        if (trim(list.substr(0, comma)) == word) return true;
        list = comma == std::string_view::npos ? std::string_view{} : list.substr(comma + 1);
    }
    return false;
}

CompressionType compression_type_of(std::string_view text) {
    if (text == "uncompressed") return CompressionType::kUncompressed;
    if (text == "gzip") return CompressionType::kGzip;
    if (text == "snappy") return CompressionType::kSnappy;
    if (text == "lz4") return CompressionType::kLz4;
    if (text == "zstd") return CompressionType::kZstd;
    DLOG_ASSERT(text == "producer", text);
    return CompressionType::kProducer;
}

constexpr std::string_view kReadQuorum = "read.quorum";
constexpr std::string_view kWriteQuorum = "write.quorum";
constexpr std::string_view kReplicationMode = "replication.mode";
constexpr std::string_view kUncleanElection = "unclean.leader.election.enable";

bool spreads_records(const ConfigMap& topic) {
    const auto found = topic.find(kReplicationMode);
    return found != topic.end() && trim(found->second) == "record";
}

bool is_verified(const ConfigMap& topic) {
    const auto found = topic.find("verification");
    return found != topic.end() && parse_boolean(found->second).value_or(false);
}

bool encrypts_values(const ConfigMap& topic) {
    const auto found = topic.find("encryption");
    return found != topic.end() && trim(found->second) == "per-key";
}

/// Returns the setting that keeps a table without a key append-only, or an empty string.
/// Compaction would end its promise without an error.
std::string_view find_append_only_setting(TopicSpec topic, const ConfigMap& broker) {
    const TopicConfig config = effective_topic_config(topic, broker);
    if (config.retention_ms >= 0) return "a retention.ms other than -1";
    if (config.retention_bytes >= 0) return "a retention.bytes other than -1";
    if (config.verification) return "verification=true";
    if (config.encrypts_values) return "encryption=per-key";
    if (config.spreads_records) return "replication.mode=record";
    if (tiering_of(topic.configs, broker).is_enabled) return "remote.storage.enable=true";
    if (trim(value_or_empty(topic.configs, "partitioning")) == "range") return "partitioning=range";
    return {};
}

std::expected<void, std::string> check_kind(TopicSpec topic, const ConfigMap& broker) {
    const schema::Descriptor& table = topic.descriptor;
    if (table.declared_kind == schema::Kind::kStream && table.is_keyed()) {
        return std::unexpected(
            "Configuration kind=stream allows no PRIMARY KEY and no model other than log, which "
            "would make records replace each other. Set kind=table.");
    }
    if (!table.is_keyless_table()) return {};
    if (!table.has_schema())
        return std::unexpected("Configuration kind=table needs a schema that declares columns.");
    if (effective_topic_config(topic, broker).cleanup_compact) {
        return std::unexpected(
            "A table without a PRIMARY KEY needs cleanup.policy=delete: each record is a row, "
            "whatever its key. Declare a PRIMARY KEY, or set kind=stream.");
    }
    const std::string_view obstacle =
        table.has_row_ids() ? find_append_only_setting(topic, broker) : "";
    if (obstacle.empty()) return {};
    return std::unexpected("A table without a PRIMARY KEY cannot have both changed rows and " +
                           std::string(obstacle) + '.');
}

std::expected<void, std::string> check_column_files(TopicSpec topic, const TopicConfig& config) {
    if (trim(value_or_empty(topic.configs, kColumnsSetting)) != "always") return {};
    const char* const obstacle =
        config.encrypts_values ? "encryption=per-key, because the files could not be erased"
        : config.cleanup_compact && !topic.descriptor.is_keyed()
            ? "cleanup.policy=compact, unless the schema declares a PRIMARY KEY"
            : nullptr;
    if (obstacle == nullptr) return {};
    return std::unexpected(std::string("Configuration columns=always is not possible with ") +
                           obstacle + '.');
}

/// Returns the default of a setting that depends on the topic's definition, or else nothing. A
/// table does not inherit these from the node, which can restart with other defaults under which
/// its rows would be deleted.
std::optional<std::string_view> implied_value(const schema::Descriptor& topic,
                                              std::string_view name) {
    if (name == "cleanup.policy") {
        if (topic.is_live() || topic.has_primary_key()) return "compact";
        if (topic.is_keyless_table()) return "delete";
    }
    if ((name == "retention.ms" || name == "retention.bytes") && topic.is_keyless_table())
        return "-1";
    if (name == "min.compaction.lag.ms" && topic.is_keyless_table()) return "604800000";
    if (name == schema::kModelSetting)
        return schema::kModelNames[std::to_underlying(topic.model())];
    if (name == schema::kKindSetting && topic.is_table()) return schema::kTableKind;
    if (name == schema::kValidationSetting && topic.is_validated()) return "true";
    if (name == schema::kUndeclaredMembersSetting && topic.rejects_undeclared_members())
        return "reject";
    return std::nullopt;
}

/// Returns an error message if the settings conflict with the topic's SQL data model.
std::expected<void, std::string> check_model(TopicSpec topic, const ConfigMap& broker) {
    // Retention must not end unnoticed, so the policy that a new PRIMARY KEY implies does not
    // count.
    const schema::Descriptor none;
    const std::string policy = Values({topic.configs, none}, broker).text("cleanup.policy");
    const bool only_compacts = list_has(policy, "compact") && !list_has(policy, "delete");
    const schema::Descriptor& table = topic.descriptor;
    const std::vector<schema::Column>& columns = table.schema.columns;
    const bool has_key = table.has_primary_key();
    const schema::Model model = table.model();
    if (model == schema::Model::kDocument &&
        std::ranges::count(columns, false, &schema::Column::is_key) != 1) {
        return std::unexpected(
            "Configuration model=document needs a schema with exactly one column besides the "
            "PRIMARY KEY.");
    }
    for (const schema::Column& column : columns)
        if (column.is_generated() &&
            (column.is_key || !column.default_value.empty() || model > schema::Model::kTable))
            return std::unexpected("The generated column " + column.name +
                                   " needs model=log or model=table, and can have neither a "
                                   "DEFAULT nor a PRIMARY KEY.");
    // The rows of a materialized view are identified by their record keys alone.
    const bool is_materialized = model == schema::Model::kTable && table.is_live();
    if (table.is_keyed() != has_key && !is_materialized && !table.has_row_ids()) {
        return std::unexpected(
            "Configuration model=" + std::string(schema::kModelNames[std::to_underlying(model)]) +
            (has_key ? " allows no PRIMARY KEY in schema." : " needs a PRIMARY KEY in schema."));
    }
    if (columns.empty() && !table.indexes.empty()) {
        return std::unexpected("Configuration indexes needs a schema that declares columns.");
    }
    if (table.is_live() && !only_compacts) {
        return std::unexpected("Configuration live.query needs cleanup.policy=compact.");
    }
    if (has_key && !only_compacts) {
        return std::unexpected(
            "Configuration schema has a PRIMARY KEY: it needs cleanup.policy=compact.");
    }
    return {};
}

std::expected<void, std::string> check_unclean_election(const ConfigMap& topic) {
    if (!sets_unclean_election(topic)) return {};
    if (is_verified(topic)) {
        return std::unexpected(
            "Configuration verification=true needs unclean.leader.election.enable=false: only an "
            "operator may discard records that have proofs, with dlog cluster recover.");
    }
    if (spreads_records(topic)) {
        return std::unexpected(
            "Configuration replication.mode=record needs unclean.leader.election.enable=false: no "
            "single replica has all records.");
    }
    return {};
}

/// Returns 0 for the majority.
std::int32_t quorum_of(std::string_view text) {
    return static_cast<std::int32_t>(parse_integer(text).value_or(0));
}

}  // namespace

std::string unknown_config_text(std::string_view kind, std::string_view name,
                                std::span<const std::string> known) {
    constexpr std::size_t kShownMax = 128;
    name = name.substr(0, kShownMax);
    std::string text =
        "Unknown " + std::string(kind) + " configuration: " + std::string(name) + ".";
    const std::string_view nearest = nearest_name(name, known);
    if (!nearest.empty()) text += " Did you mean " + std::string(nearest) + "?";
    return text;
}

std::string unknown_topic_config_text(std::string_view name) {
    if (name == "partitions") {
        return "The partition count is not a setting. `dlog topic alter --partitions` raises it, "
               "and `dlog topic repartition` copies a table with a PRIMARY KEY to a different "
               "count.";
    }
    std::vector<std::string> known;
    for (const TopicConfigDefinition& entry : topic_config_table()) {
        if (!entry.is_hidden) known.emplace_back(entry.definition.name);
    }
    return unknown_config_text("topic", name, known);
}

std::expected<void, std::string> check_topic_config(std::string_view name, std::string_view value) {
    const TopicConfigDefinition* entry = find_topic_config(name);
    if (entry == nullptr) return std::unexpected(unknown_topic_config_text(name));
    if (name == kRuleSetting && !trim(value).empty()) {
        if (const auto rule = rules::RecordRule::compile_condition(value); !rule)
            return std::unexpected("Invalid value for configuration rule: " + rule.error() + ".");
    }
    return check_config(entry->definition, value);
}

std::expected<void, std::string> check_topic_configs(TopicSpec topic, const ConfigMap& broker) {
    const TopicConfig config = effective_topic_config(topic, broker);
    if (config.segment_jitter_ms > config.segment_ms) {
        return std::unexpected("Invalid value " + std::to_string(config.segment_jitter_ms) +
                               " for configuration segment.jitter.ms: it must not exceed "
                               "segment.ms, which is " +
                               std::to_string(config.segment_ms));
    }
    // Kafka's LogConfig.validateValues.
    if (config.min_compaction_lag_ms > config.max_compaction_lag_ms) {
        return std::unexpected("conflict topic config setting min.compaction.lag.ms (" +
                               std::to_string(config.min_compaction_lag_ms) +
                               ") > max.compaction.lag.ms (" +
                               std::to_string(config.max_compaction_lag_ms) + ")");
    }
    if (auto check = check_kind(topic, broker); !check) return check;
    if (auto check = check_model(topic, broker); !check) return check;
    if (auto check = check_column_files(topic, config); !check) return check;
    if (auto check = check_strategy(topic); !check) return check;
    if (const auto format = cdc::table_format_of(topic.descriptor); !format)
        return std::unexpected("Configuration " + format.error() + '.');
    if (auto check = check_unclean_election(topic.configs); !check) return check;
    if (auto check = check_pipeline_settings(topic); !check) return check;
    if (auto check = check_external_settings(topic); !check) return check;
    if (auto check = check_lease_table(topic, config); !check) return check;
    if (auto check = check_range_partitioning(topic, config.cleanup_compact); !check) return check;
    if (auto check = check_range_thresholds(topic.configs); !check) return check;
    if (auto check = check_tiering(topic, broker); !check) return check;
    if (config.spreads_records && config.cleanup_compact) {
        return std::unexpected(
            "Configuration replication.mode=record needs cleanup.policy=delete: "
            "no node has all records to compact them.");
    }
    if (config.verification && config.spreads_records) {
        return std::unexpected(
            "Configuration verification=true needs replication.mode=partition: proofs need a "
            "replica that has all records.");
    }
    if (config.verification && config.write_caching) {
        return std::unexpected(
            "Configuration verification=true needs write.caching=false: records that have proofs "
            "must survive a power failure.");
    }
    if (config.encrypts_values && config.spreads_records) {
        return std::unexpected(
            "Configuration encryption=per-key needs replication.mode=partition: "
            "a replica decrypts the values of its own records.");
    }
    if (config.encrypts_values && topic.descriptor.model() == schema::Model::kFacts) {
        return std::unexpected(
            "Configuration encryption=per-key cannot protect RDF triples: they are stored in "
            "record keys, and only values are encrypted.");
    }
    if (config.spreads_records && config.write_caching) {
        return std::unexpected(
            "Configuration replication.mode=record needs write.caching=false: a record has too few "
            "copies to lose one in a power failure.");
    }
    return {};
}

std::expected<void, std::string> check_internal_topic(std::string_view name, TopicSpec topic,
                                                      const ConfigMap& broker) {
    const SystemTopic::Cleanup cleanup = topic_properties(name).cleanup;
    const bool must_be_compacted = cleanup != SystemTopic::kAnyPolicy;
    if (has_system_prefix(name) && strategy_of(topic.configs).is_ranked()) {
        return std::unexpected(
            "The topic " + std::string(name) +
            " needs compaction.strategy=offset: names that begin with __ are for internal topics.");
    }
    if ((is_written_by_nodes(name) || must_be_compacted) &&
        tiering_of(topic.configs, broker).is_enabled) {
        return std::unexpected("The internal topic " + std::string(name) +
                               " cannot have remote.storage.enable=true.");
    }
    if (name.starts_with(kMirrorJournalPrefix) &&
        !mirror_source_of(topic.configs).starts_with("journal:")) {
        return std::unexpected("The name " + std::string(name) + " is reserved for mirrors.");
    }
    if (name == kAuditTopicName && !mirror_source_of(topic.configs).empty())
        return std::unexpected("The audit log cannot be a mirror, which would reject its events.");
    if (!must_be_compacted) return {};
    const TopicConfig config = effective_topic_config(topic, broker);
    if (config.protected_age_ms > 0 && name != kSchemasTopicName) {
        return std::unexpected("The topic " + std::string(name) +
                               " must be compacted, so it cannot have a lock or a hold.");
    }
    if (name == kTiersTopicName && config.write_caching) {
        return std::unexpected(
            "The topic __tiers needs write.caching=false: replicas delete their own records once "
            "it lists them.");
    }
    const bool may_expire = cleanup == SystemTopic::kCompact;
    if (config.cleanup_compact && (may_expire || !config.cleanup_delete)) return {};
    return std::unexpected(
        "The topic " + std::string(name) +
        " needs cleanup.policy=compact: the latest record of each key must never expire.");
}

std::expected<void, std::string> check_immutable(TopicSpec present, TopicSpec next) {
    if (strategy_of(present.configs) != strategy_of(next.configs)) {
        return std::unexpected(
            "Configuration compaction.strategy can only be set at topic creation. Create a new "
            "topic, and copy the records into it.");
    }
    // A mirror may return to an earlier definition of its source.
    const bool is_copy = !mirror_source_of(next.configs).empty();
    const schema::Descriptor& was = present.descriptor;
    const schema::Descriptor& now = next.descriptor;
    if (was.has_row_ids() && !now.is_keyed() && !is_copy) {
        return std::unexpected(
            "A table whose rows have changed cannot become a stream, which would show its deleted "
            "and replaced rows again. Copy it with CREATE TABLE ... WITH (kind = 'stream') AS.");
    }
    if (now.has_row_ids() && !was.has_row_ids() && !is_copy) {
        if (was.is_keyed())
            return std::unexpected("A table cannot lose its PRIMARY KEY and keep its records.");
        if (protected_age_ms(present.configs) > 0)
            return std::unexpected(
                "A table without a PRIMARY KEY cannot have both changed rows "
                "and a retention lock or a legal hold.");
    }
    std::string_view changed;
    if (spreads_records(present.configs) != spreads_records(next.configs))
        changed = kReplicationMode;
    if (is_verified(present.configs) != is_verified(next.configs)) changed = "verification";
    if (encrypts_values(present.configs) != encrypts_values(next.configs)) changed = "encryption";
    if (was.holds_leases != now.holds_leases) changed = "lease.table";
    if (was.live.owner != now.live.owner) changed = schema::kLiveOwnerSetting;
    if (present.find(kMirrorOriginSetting) != next.find(kMirrorOriginSetting))
        changed = kMirrorOriginSetting;
    if (was.is_live() != now.is_live()) changed = schema::kLiveQuerySetting;
    if (was.external.has_value() != now.external.has_value()) changed = schema::kExternalSetting;
    if (schema::object_kind(was.object) != schema::object_kind(now.object))
        changed = schema::kObjectSetting;
    if (changed.empty()) return {};
    return std::unexpected("Configuration " + std::string(changed) +
                           " can only be set at topic creation.");
}

std::expected<void, std::string> check_replication(const ConfigMap& topic, std::size_t replicas,
                                                   bool is_clustered) {
    if (spreads_records(topic) && !is_clustered) {
        return std::unexpected("Configuration replication.mode=record needs a cluster.");
    }
    for (const std::string_view name : {kWriteQuorum, kReadQuorum}) {
        const auto found = topic.find(name);
        if (found == topic.end() || std::cmp_less_equal(quorum_of(found->second), replicas))
            continue;
        return std::unexpected("Invalid value " + found->second + " for configuration " +
                               std::string(name) +
                               ": it must be at most the topic's number of replicas, which is " +
                               std::to_string(replicas));
    }
    return {};
}

std::expected<void, std::string> check_new_quorum(const ConfigMap& present, const ConfigMap& next,
                                                  std::size_t replicas) {
    const auto quorum_in = [](const ConfigMap& topic) {
        const auto found = topic.find(kWriteQuorum);
        return found == topic.end() ? 0 : quorum_of(found->second);
    };
    const auto quorum = static_cast<std::size_t>(quorum_in(next));
    const bool is_minority = quorum > 0 && quorum <= replicas / 2;
    const bool is_kept = quorum_in(present) == quorum_in(next) && !sets_unclean_election(present);
    if (!is_minority || spreads_records(next) || sets_unclean_election(next) || is_kept) return {};
    return std::unexpected(
        "Invalid value " + std::to_string(quorum) +
        " for configuration write.quorum: a new leader would need the votes of " +
        std::to_string(replicas - quorum + 1) + " of the " + std::to_string(replicas) +
        " replicas, so the topic would be less available. For the lowest latency, produce with "
        "acks=1. To accept writes on both sides of a network partition, and lose those of one "
        "side, also set unclean.leader.election.enable=true.");
}

bool sets_unclean_election(const ConfigMap& topic) {
    const auto found = topic.find(kUncleanElection);
    return found != topic.end() && parse_boolean(found->second).value_or(false);
}

std::size_t group_quorum_of(const TopicConfig& config, std::size_t replicas) {
    const std::size_t majority = replicas / 2 + 1;
    const auto wanted = static_cast<std::size_t>(config.write_quorum);
    const auto least = static_cast<std::size_t>(config.min_insync_replicas);
    const std::size_t quorum = std::min(std::max(wanted == 0 ? majority : wanted, least), replicas);
    return quorum == majority ? 0 : quorum;
}

TopicConfig effective_topic_config(TopicSpec topic, const ConfigMap& broker) {
    const Values values(topic, broker);
    TopicConfig config;
    const std::string policy = values.text("cleanup.policy");
    config.compacts_rows = topic.descriptor.has_row_ids();
    config.cleanup_compact = list_has(policy, "compact");
    config.cleanup_delete = list_has(policy, "delete") && !config.compacts_rows;
    config.compression_type = compression_type_of(trim(values.text("compression.type")));
    values.read("compression.gzip.level", config.compression_gzip_level);
    values.read("compression.lz4.level", config.compression_lz4_level);
    values.read("compression.zstd.level", config.compression_zstd_level);
    values.read("delete.retention.ms", config.delete_retention_ms);
    values.read("file.delete.delay.ms", config.file_delete_delay_ms);
    values.read("flush.bytes", config.flush_bytes);
    values.read("flush.messages", config.flush_messages);
    values.read("flush.ms", config.flush_ms);
    values.read("index.interval.bytes", config.index_interval_bytes);
    values.read("max.compaction.lag.ms", config.max_compaction_lag_ms);
    values.read("max.message.bytes", config.max_message_bytes);
    values.read("message.timestamp.after.max.ms", config.message_timestamp_after_max_ms);
    values.read("message.timestamp.before.max.ms", config.message_timestamp_before_max_ms);
    config.message_timestamp_type = trim(values.text("message.timestamp.type")) == "LogAppendTime"
                                        ? TimestampType::kLogAppendTime
                                        : TimestampType::kCreateTime;
    values.read("min.cleanable.dirty.ratio", config.min_cleanable_dirty_ratio);
    values.read("min.compaction.lag.ms", config.min_compaction_lag_ms);
    values.read("min.insync.replicas", config.min_insync_replicas);
    values.read("retention.bytes", config.retention_bytes);
    values.read("retention.ms", config.retention_ms);
    config.protected_age_ms = protected_age_ms(topic.configs);
    values.read("segment.bytes", config.segment_bytes);
    if (topic.configs.contains("internal.segment.bytes")) {
        values.read("internal.segment.bytes", config.segment_bytes);
    }
    values.read("segment.index.bytes", config.segment_index_bytes);
    values.read("segment.jitter.ms", config.segment_jitter_ms);
    values.read("segment.ms", config.segment_ms);
    config.verification = is_verified(topic.configs);
    config.encrypts_values = encrypts_values(topic.configs);
    values.read("write.caching", config.write_caching);
    config.is_copy = !mirror_source_of(topic.configs).empty();
    config.spreads_records = spreads_records(topic.configs);
    if (!config.verification && !config.spreads_records && config.protected_age_ms == 0) {
        values.read(kUncleanElection, config.unclean_leader_election);
    }
    config.write_quorum = quorum_of(values.text(kWriteQuorum));
    if (const std::string reads = values.text(kReadQuorum); trim(reads) != "none") {
        config.read_quorum = quorum_of(reads);
    }
    config.compaction_strategy = strategy_of(topic.configs);
    config.compaction_strategy.uses_row_ids = topic.descriptor.is_keyless_table();
    config.compaction_strategy.key_prefixes =
        cdc::KeyFormat::prefixes_of(topic.descriptor.conversion.key_format);
    return config;
}

DescribedConfig describe_topic_config(const TopicConfigDefinition& definition, TopicSpec topic,
                                      const BrokerConfigs& broker) {
    DescribedConfig described;
    described.definition = &definition;
    described.value = value_of(definition, topic, broker.effective());
    if (auto own = topic.find(definition.definition.name)) {
        described.synonyms.push_back(
            {std::string(definition.definition.name), *std::move(own), ConfigSource::kTopic});
    }
    std::size_t names = 0;
    for (const BrokerSynonym& synonym : definition.synonyms) {
        if (synonym.name.empty()) break;
        ++names;
        std::ranges::move(broker.places_of(synonym.name), std::back_inserter(described.synonyms));
    }
    // Kafka lists the default only if the topic setting has a single broker synonym. The default of
    // retention.ms, for example, belongs to log.retention.hours (see Kafka's
    // ConfigHelper.configSynonyms).
    if (names == 1) {
        described.synonyms.push_back({std::string(definition.synonyms[0].name),
                                      std::string(definition.definition.default_value),
                                      ConfigSource::kDefault});
    }
    if (!described.synonyms.empty()) described.source = described.synonyms.front().source;
    return described;
}

}  // namespace dlog::metadata
