/// The configuration of one node: a plain struct that the program fills from flags, environment and
/// file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "access/rules.h"
#include "base/ids.h"
#include "base/time.h"
#include "coordination/group/settings.h"
#include "coordination/transaction/settings.h"
#include "metadata/config_definition.h"
#include "node/auth_config.h"
#include "node/listener.h"
#include "node/proof_config.h"
#include "port/net.h"

namespace dlog::backupplan {
struct Settings;
}

namespace dlog::node {

struct TierSettings;

inline constexpr std::uint32_t kNoConnectionLimit = INT32_MAX;

/// Returns `metadata::kLatestFeatureLevel`. It is not inline, so that a new level does not rebuild
/// every module that includes this header.
[[nodiscard]] std::int16_t latest_feature_level();

/// Comments give Kafka's name of each setting where it has one.
struct NodeConfig {
    NodeId node_id{1};                    ///< node.id
    std::string data_dir = "./data";      ///< log.dirs; holds the lock, meta and topic files
    std::int64_t process_id = 0;          ///< Shown if a second node is started on data_dir.
    std::vector<Listener> listeners{{}};  ///< listeners, advertised.listeners
    std::string certificate_name_rules = "DEFAULT";  ///< ssl.principal.mapping.rules

    /// All Kafka broker settings that were configured, by Kafka name ("log.retention.hours"). They
    /// provide the defaults of topic settings, and DescribeConfigs shows them as static broker
    /// settings. `check_node_config` rejects unknown names.
    metadata::ConfigMap settings;
    /// super.users, and whether a cluster without ACLs allows all access.
    access::Policy access = {.is_open_without_rules = true};

    AuthConfig sign_in;

    /// The peer addresses of the cluster's nodes, including this one; empty for a standalone node.
    std::map<NodeId, port::Endpoint> cluster_nodes;
    /// This node's peer listen address; port 0 means the one in `cluster_nodes`.
    port::Endpoint cluster_listen;
    std::string rack;  ///< broker.rack
    /// Called on core 0 if the node must restart: the cluster had an unclean recovery without it,
    /// or its metadata log was modified.
    std::function<void()> restart;
    /// The highest supported feature level. Tests raise it to simulate the next release.
    std::int16_t feature_level = latest_feature_level();
    /// How long a node must be unresponsive before its partitions elect new leaders.
    Duration failure_detection = milliseconds(300);
    /// The time within which most elections should complete.
    Duration election = milliseconds(200);
    /// The time within which a new leader should usually start serving.
    Duration activation = milliseconds(150);

    bool rebalances_leaders = true;                 ///< auto.leader.rebalance.enable
    Duration leader_check_interval = seconds(300);  ///< leader.imbalance.check.interval.seconds

    bool auto_create_topics = true;               ///< auto.create.topics.enable
    std::int32_t num_partitions = 1;              ///< num.partitions
    std::int32_t default_replication_factor = 1;  ///< default.replication.factor
    bool delete_topic_enable = true;              ///< delete.topic.enable

    std::size_t request_bytes_max = 104'857'600;         ///< socket.request.max.bytes
    std::uint32_t connections_max = kNoConnectionLimit;  ///< max.connections, all cores together
    std::uint32_t connections_per_ip_max = kNoConnectionLimit;  ///< max.connections.per.ip
    /// By address: max.connections.per.ip.overrides.
    std::map<std::string, std::uint32_t, std::less<>> connections_per_ip_overrides;
    /// max.connection.creation.rate, per second
    std::uint32_t connection_creation_rate_max = kNoConnectionLimit;
    Duration connection_idle_max = seconds(600);  ///< connections.max.idle.ms
    /// The connection is closed if the client does not read a response within this time.
    Duration write_stall_max = seconds(60);
    /// The limits on produce requests per connection that await a response.
    std::uint32_t produce_in_flight_max = 64;
    std::size_t produce_in_flight_bytes_max = 32 << 20;
    /// The memory limit per core for buffered request frames: queued.max.request.bytes.
    std::size_t request_memory_bytes_max = 512 << 20;

    std::int32_t fetch_bytes_max = 57'671'680;     ///< fetch.max.bytes
    std::uint32_t fetch_session_slots_max = 1000;  ///< max.incremental.fetch.session.cache.slots
    std::int32_t producer_id_block_size = 1000;

    coordination::GroupSettings groups;
    std::int32_t offsets_topic_partitions = 50;              ///< offsets.topic.num.partitions
    std::int16_t offsets_topic_replication_factor = 1;       ///< offsets.topic.replication.factor
    std::int32_t offsets_topic_segment_bytes = 104'857'600;  ///< offsets.topic.segment.bytes

    coordination::transaction::Settings transactions;
    std::int32_t transactions_topic_partitions = 50;  ///< transaction.state.log.num.partitions
    /// transaction.state.log.replication.factor
    std::int16_t transactions_topic_replication_factor = 1;
    /// transaction.state.log.segment.bytes
    std::int32_t transactions_topic_segment_bytes = 8'388'608;

    /// metadata.log.segment.bytes
    std::int64_t metadata_segment_bytes = 134'217'728;
    /// metadata.log.max.record.bytes.between.snapshots
    std::uint64_t metadata_snapshot_bytes = 20'971'520;

    bool is_encrypted = false;      ///< encryption.key is set.
    bool publishes_iceberg = true;  ///< In the object store; see encryption.exclude.
    /// The result of the compliance checks of the startup settings
    /// (metadata/compliance/controls.h).
    metadata::ConfigMap findings;

    ProofConfig proofs;
    /// Null if the node has no `tier.url` (tier_settings.h).
    std::shared_ptr<const TierSettings> tier;
    /// Null if the node has no `backup.url`.
    std::shared_ptr<const backupplan::Settings> backups;

    std::size_t tail_bytes = 64 << 20;           ///< Newest batches in memory, per core.
    std::size_t open_files_max = 4096;           ///< Segment files kept open, per core.
    Duration retention_interval = seconds(300);  ///< log.retention.check.interval.ms
    Duration scrub_interval = seconds(604'800);  ///< log.scrub.interval.ms
    Duration checkpoint_interval = seconds(5);   ///< log.flush.offset.checkpoint.interval.ms
    bool cleaner_enable = true;                  ///< log.cleaner.enable
    std::size_t cleaner_map_bytes = 128 << 20;   ///< log.cleaner.dedupe.buffer.size, all cores
    double cleaner_bytes_per_second = 1e300;     ///< log.cleaner.io.max.bytes.per.second, all cores
    Duration cleaner_backoff = seconds(15);      ///< log.cleaner.backoff.ms
};

}  // namespace dlog::node
