/// Topic settings: Kafka's names, types and defaults, the broker settings that provide their
/// defaults, and the typed values that partitions use.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/compaction_strategy.h"
#include "metadata/config_definition.h"
#include "metadata/topic_spec.h"

namespace dlog::metadata {

/// A broker setting that provides the default of a topic setting. The topic's value is the broker's
/// value times `factor`.
struct BrokerSynonym {
    std::string_view name;
    std::int64_t factor = 1;
};

inline constexpr std::size_t kSynonymsMax = 3;

struct TopicConfigDefinition {
    ConfigDefinition definition;
    /// In order of precedence; the last name gives the default if none of them is set.
    BrokerSynonym synonyms[kSynonymsMax] = {};
    /// The default in the unit of the last synonym, if that unit differs. If empty, the
    /// definition's default applies.
    std::string_view broker_default = {};
    /// True for Kafka's internal test settings, which can be set but are not described.
    bool is_hidden = false;
};

[[nodiscard]] std::span<const TopicConfigDefinition> topic_config_table();

/// Null when no topic setting has this name.
[[nodiscard]] const TopicConfigDefinition* find_topic_config(std::string_view name);

/// Returns "Unknown <kind> configuration: <name>.", with a suggestion if a known name is similar.
[[nodiscard]] std::string unknown_config_text(std::string_view kind, std::string_view name,
                                              std::span<const std::string> known);
[[nodiscard]] std::string unknown_topic_config_text(std::string_view name);

/// Returns an error message if the name or the value is invalid for a topic. It does not parse the
/// settings of a descriptor: see `TopicDraft::set`.
[[nodiscard]] std::expected<void, std::string> check_topic_config(std::string_view name,
                                                                  std::string_view value);

/// Validates the constraints between a topic's settings, each of which must be valid. `broker`
/// provides the values that `topic` does not set.
[[nodiscard]] std::expected<void, std::string> check_topic_configs(TopicSpec topic,
                                                                   const ConfigMap& broker);

/// Returns an error message if the settings are invalid for an internal topic. For example, without
/// compaction, retention would delete committed group offsets.
[[nodiscard]] std::expected<void, std::string> check_internal_topic(std::string_view name,
                                                                    TopicSpec topic,
                                                                    const ConfigMap& broker);

/// Returns an error message if the topic's write quorum or replication mode is invalid for this
/// number of replicas.
[[nodiscard]] std::expected<void, std::string> check_replication(const ConfigMap& topic,
                                                                 std::size_t replicas,
                                                                 bool is_clustered);
/// Returns an error message if `next` introduces a write quorum below the majority of `replicas`.
/// Topics that already have such a quorum in `present` keep it.
[[nodiscard]] std::expected<void, std::string> check_new_quorum(const ConfigMap& present,
                                                                const ConfigMap& next,
                                                                std::size_t replicas);
/// Whether the topic itself has unclean.leader.election.enable=true.
[[nodiscard]] bool sets_unclean_election(const ConfigMap& topic);
/// Returns an error message if `next` would change how the topic's existing records are stored.
[[nodiscard]] std::expected<void, std::string> check_immutable(TopicSpec present, TopicSpec next);

struct TopicConfig;
/// The number of `replicas` that must hold a record before it is committed: write.quorum, but at
/// least min.insync.replicas; 0 for the majority.
[[nodiscard]] std::size_t group_quorum_of(const TopicConfig& config, std::size_t replicas);

enum class CompressionType : std::uint8_t { kProducer, kUncompressed, kGzip, kSnappy, kLz4, kZstd };
enum class TimestampType : std::uint8_t { kCreateTime, kLogAppendTime };

/// The effective settings of a topic. Members use Kafka's names; -1 or INT64_MAX means "no limit",
/// as in Kafka.
struct TopicConfig {
    bool cleanup_compact = false;  ///< cleanup.policy contains "compact"
    bool cleanup_delete = true;    ///< cleanup.policy contains "delete"
    /// Compaction removes the rows that SQL has replaced in a table without a PRIMARY KEY.
    bool compacts_rows = false;
    CompressionType compression_type = CompressionType::kProducer;
    std::int32_t compression_gzip_level = -1;
    std::int32_t compression_lz4_level = 9;
    std::int32_t compression_zstd_level = 3;
    std::int64_t delete_retention_ms = 86'400'000;
    bool encrypts_values = false;  ///< encryption=per-key
    std::int64_t file_delete_delay_ms = 60'000;
    std::int64_t flush_bytes = INT64_MAX;
    std::int64_t flush_messages = INT64_MAX;
    std::int64_t flush_ms = INT64_MAX;
    std::int32_t index_interval_bytes = 4096;
    std::int64_t max_compaction_lag_ms = INT64_MAX;
    std::int32_t max_message_bytes = 1'048'588;
    std::int64_t message_timestamp_after_max_ms = 3'600'000;
    std::int64_t message_timestamp_before_max_ms = INT64_MAX;
    TimestampType message_timestamp_type = TimestampType::kCreateTime;
    double min_cleanable_dirty_ratio = 0.5;
    std::int64_t min_compaction_lag_ms = 0;
    std::int32_t min_insync_replicas = 1;
    std::int64_t retention_bytes = -1;
    std::int64_t retention_ms = 604'800'000;
    std::int32_t segment_bytes = 1'073'741'824;
    std::int32_t segment_index_bytes = 10'485'760;
    std::int64_t segment_jitter_ms = 0;
    std::int64_t segment_ms = 604'800'000;
    /// Never true for a topic that is verified or uses record-level replication.
    bool unclean_leader_election = false;
    bool verification = false;
    bool write_caching = false;
    bool is_copy = false;           ///< mirror.source is set
    bool spreads_records = false;   ///< replication.mode=record
    std::int32_t write_quorum = 0;  ///< Replicas that must hold a record; 0: the majority.
    /// Replicas that must confirm a read; 0: the majority. Empty for read.quorum=none.
    std::optional<std::int32_t> read_quorum = {};
    CompactionStrategy compaction_strategy = {};
    std::int64_t protected_age_ms = 0;  ///< See settings/retention_lock.h.

    [[nodiscard]] bool needs_proofs() const { return verification || encrypts_values; }
    bool operator==(const TopicConfig&) const = default;
};

inline constexpr const char* kLacksProofs =
    "verification and encryption need the feature proofs, which this build lacks.";

/// Returns the effective settings, given the topic's own settings and the broker's. Both must have
/// been validated.
[[nodiscard]] TopicConfig effective_topic_config(TopicSpec topic, const ConfigMap& broker);

struct DescribedConfig {
    const TopicConfigDefinition* definition = nullptr;
    std::string value;
    ConfigSource source = ConfigSource::kDefault;
    /// Every source that could provide the value, in order of precedence.
    std::vector<DescribedSynonym> synonyms;
};

/// The description of one topic setting, as DescribeConfigs returns it.
[[nodiscard]] DescribedConfig describe_topic_config(const TopicConfigDefinition& definition,
                                                    TopicSpec topic, const BrokerConfigs& broker);

}  // namespace dlog::metadata
