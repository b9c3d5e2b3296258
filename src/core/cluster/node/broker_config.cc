#include "node/broker_config.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "base/assert.h"
#include "base/lookup.h"
#include "metadata/mirror_source.h"
#include "metadata/settings/tiering.h"
#include "metadata/topic_config.h"
#include "node/peer_address.h"

namespace dlog::node {

namespace {

using metadata::ConfigDefinition;
using metadata::ConfigMap;
using metadata::ConfigType;

constexpr ConfigDefinition kNodeSettings[] = {
    {"auto.create.topics.enable", ConfigType::kBoolean, "true",
     "Whether a metadata request for a nonexistent topic creates it."},
    {"auto.leader.rebalance.enable", ConfigType::kBoolean, "true",
     "Whether leadership moves back to the preferred leaders automatically."},
    {"autopilot.balance.min.bytes.per.second", ConfigType::kLong, "1000000",
     "The autopilot leaves a node alone if its traffic exceeds the mean by less than this.", 0},
    {"autopilot.balance.percent", ConfigType::kInt, "10",
     "The autopilot moves load off a node whose traffic is this many percent above the mean.", 5,
     1000},
    {"autopilot.client.limits.enable", ConfigType::kBoolean, "true",
     "Whether the autopilot limits a client that saturates a core which others use."},
    {"autopilot.disk.full.percent", ConfigType::kInt, "85",
     "The autopilot fills no disk beyond this percentage, not even for a repair.", 50, 100},
    {"autopilot.interval.ms", ConfigType::kInt, "10000",
     "The time between the autopilot's rounds. It measures load for 30 rounds, and leaves a "
     "partition that it has moved alone for 180.",
     20, 3'600'000},
    {kAutopilotModeSetting, ConfigType::kString, "propose",
     "Whether the autopilot is off, only records what it would do, or acts.", 0, 0,
     "off|propose|act"},
    {"autopilot.move.bytes.per.second", ConfigType::kLong, "100000000",
     "While the autopilot moves replicas, each node copies at most this much, plus what is "
     "produced to it. leader.replication.throttled.rate takes precedence.",
     1000},
    {"autopilot.moves.max", ConfigType::kInt, "20",
     "The autopilot moves no replica for balance while this many reassignments are in progress. "
     "Repairs may have ten times as many.",
     1, 200},
    {"autopilot.node.lost.ms", ConfigType::kInt, "600000",
     "The autopilot replaces the replicas of a node that has been down for this long.", 1000,
     INT32_MAX},
    {"autopilot.pinned.topics", ConfigType::kList, "",
     "The topics that the autopilot repairs but does not balance. A name that ends with * is a "
     "prefix."},
    {"connections.max.idle.ms", ConfigType::kLong, "600000",
     "Idle connections are closed after this time.", 1},
    {"default.replication.factor", ConfigType::kInt, "1",
     "The default replication factor of new topics. In a cluster it defaults to 3, or to the "
     "number of nodes if that is lower.",
     1, INT16_MAX},
    {"delete.topic.enable", ConfigType::kBoolean, "true", "Whether topics can be deleted."},
    {"fetch.max.bytes", ConfigType::kInt, "57671680", "The maximum size of a fetch response.", 1024,
     INT32_MAX},
    {kFollowerCatchUpSetting, ConfigType::kLong, "9223372036854775807",
     "Accepted because kafka-reassign-partitions sets it, but ignored: only "
     "leader.replication.throttled.rate applies.",
     1},
    {"group.consumer.heartbeat.interval.ms", ConfigType::kInt, "5000",
     "The heartbeat interval given to members of the new consumer protocol.", 1, INT32_MAX},
    {"group.consumer.max.heartbeat.interval.ms", ConfigType::kInt, "15000",
     "The maximum per-group heartbeat interval.", 1, INT32_MAX},
    {"group.consumer.max.session.timeout.ms", ConfigType::kInt, "60000",
     "The maximum per-group session timeout.", 1, INT32_MAX},
    {"group.consumer.max.size", ConfigType::kInt, "2147483647",
     "The maximum number of members in a group of the new consumer protocol.", 1, INT32_MAX},
    {"group.consumer.migration.policy", ConfigType::kString, "bidirectional",
     "Which online protocol migrations are allowed: upgrade, when a member of the new consumer "
     "protocol joins a classic group, and downgrade, when only classic members remain.",
     0, 0, "bidirectional|upgrade|downgrade|disabled"},
    {"group.consumer.min.heartbeat.interval.ms", ConfigType::kInt, "5000",
     "The minimum per-group heartbeat interval.", 1, INT32_MAX},
    {"group.consumer.min.session.timeout.ms", ConfigType::kInt, "45000",
     "The minimum per-group session timeout.", 1, INT32_MAX},
    {"group.consumer.session.timeout.ms", ConfigType::kInt, "45000",
     "A member of the new consumer protocol is removed after this time without a heartbeat.", 1,
     INT32_MAX},
    {"group.initial.rebalance.delay.ms", ConfigType::kInt, "3000",
     "How long a new group waits for more members before its first rebalance.", 0, INT32_MAX},
    {"group.max.session.timeout.ms", ConfigType::kInt, "1800000",
     "The maximum session timeout that a member may request.", 1, INT32_MAX},
    {"group.max.size", ConfigType::kInt, "2147483647", "The maximum number of members in a group.",
     1, INT32_MAX},
    {"group.min.session.timeout.ms", ConfigType::kInt, "6000",
     "The minimum session timeout that a member may request.", 1, INT32_MAX},
    {"group.share.delivery.count.limit", ConfigType::kInt, "5",
     "The maximum number of times that a share group delivers a record.", 1, 1000},
    {"group.share.heartbeat.interval.ms", ConfigType::kInt, "5000",
     "The heartbeat interval given to members of share groups.", 1, INT32_MAX},
    {"group.share.max.delivery.count.limit", ConfigType::kInt, "10",
     "The maximum per-group delivery count limit.", 1, 1000},
    {"group.share.max.heartbeat.interval.ms", ConfigType::kInt, "15000",
     "The maximum per-group heartbeat interval.", 1, INT32_MAX},
    {"group.share.max.partition.max.record.locks", ConfigType::kInt, "4000",
     "The maximum per-group number of record locks.", 1, 10'000},
    {"group.share.max.record.lock.duration.ms", ConfigType::kInt, "60000",
     "The maximum per-group record lock duration.", 1, INT32_MAX},
    {"group.share.max.session.timeout.ms", ConfigType::kInt, "60000",
     "The maximum per-group session timeout.", 1, INT32_MAX},
    {"group.share.max.size", ConfigType::kInt, "200",
     "The maximum number of members in a share group.", 1, 1000},
    {"group.share.min.delivery.count.limit", ConfigType::kInt, "2",
     "The minimum per-group delivery count limit.", 1, 1000},
    {"group.share.min.heartbeat.interval.ms", ConfigType::kInt, "5000",
     "The minimum per-group heartbeat interval.", 1, INT32_MAX},
    {"group.share.min.partition.max.record.locks", ConfigType::kInt, "100",
     "The minimum per-group number of record locks.", 1, 10'000},
    {"group.share.min.record.lock.duration.ms", ConfigType::kInt, "15000",
     "The minimum per-group record lock duration.", 1, INT32_MAX},
    {"group.share.min.session.timeout.ms", ConfigType::kInt, "45000",
     "The minimum per-group session timeout.", 1, INT32_MAX},
    {"group.share.partition.max.record.locks", ConfigType::kInt, "2000",
     "The maximum number of unfinished records of a share group in a partition.", 1, 10'000},
    {"group.share.record.lock.duration.ms", ConfigType::kInt, "30000",
     "A share group delivers a record again if it is not acknowledged within this time.", 1,
     INT32_MAX},
    {"group.share.session.timeout.ms", ConfigType::kInt, "45000",
     "A member of a share group is removed after this time without a heartbeat.", 1, INT32_MAX},
    {"group.streams.heartbeat.interval.ms", ConfigType::kInt, "5000",
     "The heartbeat interval given to members of streams groups.", 1, INT32_MAX},
    {"group.streams.initial.rebalance.delay.ms", ConfigType::kInt, "3000",
     "How long a new streams group waits for more members before it assigns tasks.", 0, INT32_MAX},
    {"group.streams.max.heartbeat.interval.ms", ConfigType::kInt, "15000",
     "The maximum per-group heartbeat interval.", 1, INT32_MAX},
    {"group.streams.max.session.timeout.ms", ConfigType::kInt, "60000",
     "The maximum per-group session timeout.", 1, INT32_MAX},
    {"group.streams.max.size", ConfigType::kInt, "1000",
     "The maximum number of members in a streams group.", 1, INT32_MAX},
    {"group.streams.max.standby.replicas", ConfigType::kInt, "2",
     "The maximum per-group number of standby replicas.", 0, 100},
    {"group.streams.min.heartbeat.interval.ms", ConfigType::kInt, "5000",
     "The minimum per-group heartbeat interval.", 1, INT32_MAX},
    {"group.streams.min.session.timeout.ms", ConfigType::kInt, "45000",
     "The minimum per-group session timeout.", 1, INT32_MAX},
    {"group.streams.num.standby.replicas", ConfigType::kInt, "0",
     "The number of standby replicas of each stateful task of a streams group.", 0, 100},
    {"group.streams.session.timeout.ms", ConfigType::kInt, "45000",
     "A member of a streams group is removed after this time without a heartbeat.", 1, INT32_MAX},
    {"leader.imbalance.check.interval.seconds", ConfigType::kLong, "300",
     "The maximum delay before a node that failed, even repeatedly, leads its preferred partitions "
     "again.",
     1, INT32_MAX},
    {kCatchUpSetting, ConfigType::kLong, "9223372036854775807",
     "The maximum bytes per second that this node's leaders send to replicas that are catching up "
     "after a reassignment, a disk replacement or an outage.",
     1},
    {"log.cleaner.backoff.ms", ConfigType::kLong, "15000",
     "How long compaction sleeps when no partition needs it.", 0},
    {"log.cleaner.dedupe.buffer.size", ConfigType::kLong, "134217728",
     "The total memory of all cores for deduplicating keys during compaction, at 24 bytes per key. "
     "A partition with more keys is compacted in several rounds.",
     1'048'576},
    {"log.cleaner.enable", ConfigType::kBoolean, "true",
     "Whether topics with cleanup.policy=compact are compacted."},
    {"log.cleaner.io.max.bytes.per.second", ConfigType::kDouble, "1.7976931348623157E308",
     "The I/O limit of compaction: reads plus writes of all cores.", 1},
    {"log.flush.offset.checkpoint.interval.ms", ConfigType::kInt, "5000",
     "How often the log recovery point is written to disk.", 1, INT32_MAX},
    {"log.retention.check.interval.ms", ConfigType::kLong, "300000",
     "How often segments are checked against the retention limits.", 1},
    {"log.scrub.interval.ms", ConfigType::kLong, "604800000",
     "All data on disk is read once per interval to detect corruption, which is repaired from "
     "other replicas; 0 disables this.",
     0},
    {"max.connection.creation.rate", ConfigType::kInt, "2147483647",
     "The maximum new connections per second; further ones wait. The largest value means no limit.",
     1, INT32_MAX},
    {"max.connections", ConfigType::kInt, "2147483647",
     "The maximum number of open connections; further ones are closed. If connections plus segment "
     "files would exceed the file descriptor limit, three quarters of that limit applies.",
     1, INT32_MAX},
    {"max.connections.per.ip", ConfigType::kInt, "2147483647",
     "The maximum number of open connections per IP address; further ones are closed. The largest "
     "value means no limit.",
     0, INT32_MAX},
    {"max.connections.per.ip.overrides", ConfigType::kString, "",
     "Per-address connection limits, such as `192.0.2.1:100,2001:db8::1:50`."},
    {"max.incremental.fetch.session.cache.slots", ConfigType::kInt, "1000",
     "The maximum incremental fetch sessions per core.", 0, INT32_MAX},
    {"metadata.log.max.record.bytes.between.snapshots", ConfigType::kLong, "20971520",
     "The bytes of metadata changes after which a new snapshot is taken.", 1},
    {"metadata.log.segment.bytes", ConfigType::kInt, "134217728",
     "The segment size of the metadata log, and the maximum snapshot size.", 1'048'576, INT32_MAX},
    {metadata::kSiteLeaseSetting, ConfigType::kString, "",
     "While it is set for the whole cluster, nodes acknowledge writes only under this site lease. "
     "Set and cleared by dlog mirror arm and dlog mirror disarm."},
    {kDrainingSetting, ConfigType::kBoolean, "false",
     "true: the node accepts no new replicas, and its existing ones move to other nodes."},
    {kFillingSetting, ConfigType::kBoolean, "false",
     "true: replicas move to this node until it has its share; the setting then resets to false."},
    {"num.partitions", ConfigType::kInt, "1", "The default number of partitions of new topics.", 1,
     INT32_MAX},
    {"offset.metadata.max.bytes", ConfigType::kInt, "4096",
     "The maximum size of the metadata of an offset commit.", 0, INT32_MAX},
    {"offsets.retention.check.interval.ms", ConfigType::kLong, "600000",
     "How often committed offsets are checked for expiry.", 1},
    {"offsets.retention.minutes", ConfigType::kInt, "10080",
     "Committed offsets of a group without members expire after this time.", 1, INT32_MAX},
    {"offsets.topic.num.partitions", ConfigType::kInt, "50",
     "The partition count of __consumer_offsets at creation.", 1, 10'000},
    {"offsets.topic.replication.factor", ConfigType::kInt, "1",
     "The replication factor of __consumer_offsets at creation. In a cluster it defaults to 3, or "
     "to the number of nodes if that is lower.",
     1, INT16_MAX},
    {"offsets.topic.segment.bytes", ConfigType::kInt, "104857600",
     "The segment size of __consumer_offsets at creation.", 1'048'576, INT32_MAX},
    {kScatterWidthSetting, ConfigType::kInt, "0",
     "The number of other nodes that a node shares new partitions with; 0 means twice the "
     "replication factor minus 2. Higher values re-replicate a lost node's data faster. Lower "
     "values make it less likely that simultaneous failures lose all replicas of a partition, and "
     "nodes exchange fewer, larger messages.",
     0, 1000},
    {"queued.max.request.bytes", ConfigType::kLong, "536870912",
     "The memory per core for large request frames.", 1},
    {"socket.request.max.bytes", ConfigType::kInt, "104857600",
     "The maximum request size; a larger request closes its connection.", 1, INT32_MAX},
    {"super.users", ConfigType::kString, "",
     "Users who have all privileges regardless of ACLs, such as `User:ann;User:bob`."},
    {"telemetry.max.bytes", ConfigType::kInt, "1048576",
     "The maximum compressed size of the metrics that a client pushes at once.", 1, INT32_MAX},
    {"transaction.abort.timed.out.transaction.cleanup.interval.ms", ConfigType::kInt, "10000",
     "How often open transactions are checked, and aborted if they have timed out.", 1, INT32_MAX},
    {"transaction.max.timeout.ms", ConfigType::kInt, "900000",
     "The maximum transaction.timeout.ms that a producer may request.", 1, INT32_MAX},
    {"transaction.remove.expired.transaction.cleanup.interval.ms", ConfigType::kInt, "3600000",
     "How often transactional ids are checked for expiry.", 1, INT32_MAX},
    {"transaction.state.log.num.partitions", ConfigType::kInt, "50",
     "The partition count of __transaction_state at creation.", 1, 10'000},
    {"transaction.state.log.replication.factor", ConfigType::kInt, "1",
     "The replication factor of __transaction_state at creation. In a cluster it defaults to 3, or "
     "to the number of nodes if that is lower.",
     1, INT16_MAX},
    {"transaction.state.log.segment.bytes", ConfigType::kInt, "8388608",
     "The segment size of __transaction_state at creation. A new coordinator reads the whole "
     "active segment, so a large one delays failover.",
     1'048'576, INT32_MAX},
    {"transactional.id.expiration.ms", ConfigType::kInt, "604800000",
     "A transactional id expires after it has been unused for this time.", 1, INT32_MAX},
};

/// Defines a read-only setting under its Kafka name, for tools. Its value comes from a different
/// configuration key.
constexpr BrokerSetting told(std::string_view name, ConfigType type,
                             std::string_view documentation) {
    return {.definition = {.name = name,
                           .type = type,
                           .default_value = "",
                           .documentation = documentation,
                           .refused = "*=it is set by another configuration key"},
            .has_default = false};
}
constexpr BrokerSetting kToldSettings[] = {
    told("advertised.listeners", ConfigType::kString, "The addresses advertised to clients."),
    told("broker.id", ConfigType::kInt, "The node id."),
    told("broker.rack", ConfigType::kString, "The rack (failure domain) of the node."),
    told("listeners", ConfigType::kString, "The addresses on which the node listens."),
    told("log.dirs", ConfigType::kString, "The data directory."),
    told("node.id", ConfigType::kInt, "The node id."),
    told(metadata::kRemoteSystemSetting, ConfigType::kBoolean,
         "True if the node has an object store for tiered storage (tier.url)."),
};

std::string_view last_synonym(const metadata::TopicConfigDefinition& entry) {
    std::string_view last;
    for (const metadata::BrokerSynonym& synonym : entry.synonyms) {
        if (!synonym.name.empty()) last = synonym.name;
    }
    return last;
}

BrokerSetting synonym_setting(const metadata::TopicConfigDefinition& entry,
                              const metadata::BrokerSynonym& synonym) {
    BrokerSetting setting{.definition = entry.definition};
    setting.definition.name = synonym.name;
    setting.has_default = synonym.name == last_synonym(entry);
    // KIP-226: only the first synonym is dynamic. Others, such as log.retention.hours, are read at
    // startup.
    setting.is_dynamic = synonym.name == entry.synonyms[0].name;
    if (!entry.broker_default.empty()) setting.definition.default_value = entry.broker_default;
    if (synonym.factor != 1 && setting.definition.minimum > 0) setting.definition.minimum = 1;
    return setting;
}

void read(const ConfigMap& settings, std::string_view name, bool& into) {
    const auto found = settings.find(name);
    if (found != settings.end()) into = metadata::parse_boolean(found->second).value_or(into);
}

void read(const ConfigMap& settings, std::string_view name, double& into) {
    const auto found = settings.find(name);
    if (found != settings.end()) into = metadata::parse_number(found->second).value_or(into);
}

template <class Number>
void read(const ConfigMap& settings, std::string_view name, Number& into) {
    const auto found = settings.find(name);
    if (found == settings.end()) return;
    const auto value = metadata::parse_integer(found->second);
    DLOG_ASSERT(value.has_value(), name);
    into = static_cast<Number>(*value);
}

void read(const ConfigMap& settings, std::string_view name, coordination::MigrationPolicy& into) {
    using enum coordination::MigrationPolicy;
    const auto found = settings.find(name);
    if (found == settings.end()) return;
    const std::string_view value = found->second;
    into = value == "upgrade"     ? kUpgrade
           : value == "downgrade" ? kDowngrade
           : value == "disabled"  ? kDisabled
                                  : kBidirectional;
}

void read_ms(const ConfigMap& settings, std::string_view name, Duration& into) {
    std::int64_t ms = into.ms();
    read(settings, name, ms);
    into = milliseconds(std::min(ms, INT64_MAX / 1'000'000));
}

void read_group_settings(const ConfigMap& settings, NodeConfig& config) {
    coordination::GroupSettings& groups = config.groups;
    read_ms(settings, "group.consumer.heartbeat.interval.ms", groups.consumer_heartbeat_interval);
    read(settings, "group.consumer.max.size", groups.consumer_size_max);
    read(settings, "group.consumer.migration.policy", groups.migration_policy);
    read_ms(settings, "group.consumer.session.timeout.ms", groups.consumer_session_timeout);
    read_ms(settings, "group.initial.rebalance.delay.ms", groups.initial_rebalance_delay);
    read_ms(settings, "group.max.session.timeout.ms", groups.session_timeout_max);
    read(settings, "group.max.size", groups.size_max);
    read_ms(settings, "group.min.session.timeout.ms", groups.session_timeout_min);
    read_ms(settings, "group.share.heartbeat.interval.ms", groups.share.heartbeat_interval);
    read(settings, "group.share.max.size", groups.share.size_max);
    read_ms(settings, "group.share.session.timeout.ms", groups.share.session_timeout);
    read_ms(settings, "group.streams.heartbeat.interval.ms", groups.streams.heartbeat_interval);
    read_ms(settings, "group.streams.initial.rebalance.delay.ms",
            groups.streams.initial_rebalance_delay);
    read(settings, "group.streams.max.size", groups.streams.size_max);
    read(settings, "group.streams.num.standby.replicas", groups.streams.standby_count);
    read_ms(settings, "group.streams.session.timeout.ms", groups.streams.session_timeout);
    read(settings, "offset.metadata.max.bytes", groups.metadata_bytes_max);
    read_ms(settings, "offsets.retention.check.interval.ms", groups.offsets_check_interval);
    std::int64_t minutes = groups.offsets_retention.ms() / 60'000;
    read(settings, "offsets.retention.minutes", minutes);
    groups.offsets_retention = seconds(minutes * 60);
    read(settings, "offsets.topic.num.partitions", config.offsets_topic_partitions);
    read(settings, "offsets.topic.replication.factor", config.offsets_topic_replication_factor);
    read(settings, "offsets.topic.segment.bytes", config.offsets_topic_segment_bytes);
}

void read_transaction_settings(const ConfigMap& settings, NodeConfig& config) {
    coordination::transaction::Settings& transactions = config.transactions;
    read_ms(settings, "transaction.abort.timed.out.transaction.cleanup.interval.ms",
            transactions.timeout_check_interval);
    read_ms(settings, "transaction.max.timeout.ms", transactions.timeout_max);
    read_ms(settings, "transaction.remove.expired.transaction.cleanup.interval.ms",
            transactions.expiration_check_interval);
    read_ms(settings, "transactional.id.expiration.ms", transactions.id_expiration);
    read(settings, "transaction.state.log.num.partitions", config.transactions_topic_partitions);
    read(settings, "transaction.state.log.replication.factor",
         config.transactions_topic_replication_factor);
    read(settings, "transaction.state.log.segment.bytes", config.transactions_topic_segment_bytes);
}

/// Parses a list such as "192.0.2.1:100,2001:db8::1:50". In each entry, the limit follows the last
/// colon.
std::expected<void, std::string> read_ip_overrides(NodeConfig& config) {
    constexpr std::string_view kName = "max.connections.per.ip.overrides";
    std::string_view rest = value_or_empty(config.settings, kName);
    while (!rest.empty()) {
        const std::string_view entry = rest.substr(0, rest.find(','));
        rest.remove_prefix(std::min(rest.size(), entry.size() + 1));
        const std::size_t colon = entry.rfind(':');
        const auto address = canonical_address(entry.substr(0, colon));
        const auto count = colon == std::string_view::npos
                               ? std::nullopt
                               : metadata::parse_integer(entry.substr(colon + 1));
        if (!address || !count || *count < 0 || *count > INT32_MAX) {
            return std::unexpected(std::string(kName) + ": '" + std::string(entry) +
                                   "' is not ADDRESS:NUMBER, such as 192.0.2.1:100.");
        }
        config.connections_per_ip_overrides[*address] = static_cast<std::uint32_t>(*count);
    }
    if (config.connections_per_ip_max == 0 && config.connections_per_ip_overrides.empty()) {
        return std::unexpected(
            "max.connections.per.ip is 0 and there are no overrides: no client could connect.");
    }
    return {};
}

/// Parses a list such as "User:ann;User:bob". As in Kafka, the separator is a semicolon because
/// certificate names contain commas.
std::expected<void, std::string> read_super_users(NodeConfig& config) {
    std::string_view rest = value_or_empty(config.settings, "super.users");
    while (!rest.empty()) {
        const std::string_view entry = rest.substr(0, rest.find(';'));
        rest.remove_prefix(std::min(rest.size(), entry.size() + 1));
        auto user = access::parse_principal(entry);
        if (!user || user->type != access::kUserType) {
            return std::unexpected("super.users: '" + std::string(entry) +
                                   "' is not User:NAME. Several are separated by semicolons.");
        }
        config.access.super_users.push_back(*std::move(user));
    }
    return {};
}

std::expected<void, std::string> check_settings(const ConfigMap& settings) {
    const std::span<const BrokerSetting> known = broker_settings();
    for (const auto& [name, value] : settings) {
        const auto found = std::ranges::lower_bound(
            known, std::string_view(name), {},
            [](const BrokerSetting& setting) { return setting.definition.name; });
        if (found == known.end() || found->definition.name != name) {
            return std::unexpected("Unknown broker configuration: " + name + ".");
        }
        if (auto check = metadata::check_config(found->definition, value); !check) return check;
        if (name == metadata::kSiteLeaseSetting && !value.empty())
            return std::unexpected("Only dlog mirror arm can set " + name + ".");
    }
    return metadata::check_topic_configs(metadata::TopicDraft(), settings);
}

constexpr std::string_view kDynamicSettings[] = {
    kDrainingSetting, kFillingSetting,         kScatterWidthSetting,
    kCatchUpSetting,  kFollowerCatchUpSetting, metadata::kSiteLeaseSetting};

std::vector<BrokerSetting> make_settings() {
    std::vector<BrokerSetting> settings;
    std::set<std::string_view> names;
    for (const ConfigDefinition& definition : kNodeSettings) {
        const bool is_dynamic =
            definition.name.starts_with("autopilot.") ||
            std::ranges::find(kDynamicSettings, definition.name) != std::end(kDynamicSettings);
        settings.push_back({.definition = definition, .is_dynamic = is_dynamic});
        names.insert(definition.name);
    }
    settings.insert(settings.end(), std::begin(kToldSettings), std::end(kToldSettings));
    for (const metadata::TopicConfigDefinition& entry : metadata::topic_config_table()) {
        for (const metadata::BrokerSynonym& synonym : entry.synonyms) {
            if (synonym.name.empty() || !names.insert(synonym.name).second) continue;
            settings.push_back(synonym_setting(entry, synonym));
        }
    }
    std::ranges::sort(settings, {},
                      [](const BrokerSetting& setting) { return setting.definition.name; });
    return settings;
}

}  // namespace

std::optional<std::int64_t> integer_setting(const ConfigMap& settings, std::string_view name) {
    const auto found = settings.find(name);
    return found == settings.end() ? std::nullopt : metadata::parse_integer(found->second);
}

std::span<const BrokerSetting> broker_settings() {
    static const std::vector<BrokerSetting> kSettings = make_settings();
    return kSettings;
}

std::expected<void, std::string> apply_settings(NodeConfig& config) {
    const ConfigMap& settings = config.settings;
    if (auto check = check_settings(settings); !check) return check;
    read(settings, "auto.create.topics.enable", config.auto_create_topics);
    read(settings, "auto.leader.rebalance.enable", config.rebalances_leaders);
    std::int64_t wait_seconds = config.leader_check_interval.ms() / 1000;
    read(settings, "leader.imbalance.check.interval.seconds", wait_seconds);
    config.leader_check_interval = seconds(wait_seconds);
    read_ms(settings, "connections.max.idle.ms", config.connection_idle_max);
    read(settings, "default.replication.factor", config.default_replication_factor);
    read(settings, "delete.topic.enable", config.delete_topic_enable);
    read(settings, "fetch.max.bytes", config.fetch_bytes_max);
    read_group_settings(settings, config);
    read_transaction_settings(settings, config);
    read_ms(settings, "log.cleaner.backoff.ms", config.cleaner_backoff);
    read(settings, "log.cleaner.dedupe.buffer.size", config.cleaner_map_bytes);
    read(settings, "log.cleaner.enable", config.cleaner_enable);
    read(settings, "log.cleaner.io.max.bytes.per.second", config.cleaner_bytes_per_second);
    read_ms(settings, "log.flush.offset.checkpoint.interval.ms", config.checkpoint_interval);
    read_ms(settings, "log.retention.check.interval.ms", config.retention_interval);
    read_ms(settings, "log.scrub.interval.ms", config.scrub_interval);
    read(settings, "metadata.log.max.record.bytes.between.snapshots",
         config.metadata_snapshot_bytes);
    read(settings, "metadata.log.segment.bytes", config.metadata_segment_bytes);
    read(settings, "max.connection.creation.rate", config.connection_creation_rate_max);
    read(settings, "max.connections", config.connections_max);
    read(settings, "max.connections.per.ip", config.connections_per_ip_max);
    read(settings, "max.incremental.fetch.session.cache.slots", config.fetch_session_slots_max);
    read(settings, "num.partitions", config.num_partitions);
    read(settings, "queued.max.request.bytes", config.request_memory_bytes_max);
    read(settings, "socket.request.max.bytes", config.request_bytes_max);
    if (auto read = read_super_users(config); !read) return read;
    return read_ip_overrides(config);
}

}  // namespace dlog::node
