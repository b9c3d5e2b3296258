/// Feature levels: every node must support a feature before any node uses it. An upgraded node
/// joins at the cluster's current level; UpgradeFeature raises the level once all nodes are
/// upgraded.
#pragma once

#include <cstdint>
#include <string_view>

namespace dlog::metadata {

/// The name that clients see for the cluster's feature level (KIP-584).
inline constexpr std::string_view kFeatureName = "dlog.version";

inline constexpr std::int16_t kFirstFeatureLevel = 1;
/// Adds replication.mode=record.
inline constexpr std::int16_t kSpreadRecordsLevel = 2;
/// Adds snapshots to the metadata log.
inline constexpr std::int16_t kSnapshotsLevel = 3;
/// Adds ACLs, users and roles to the metadata log.
inline constexpr std::int16_t kAccessLevel = 4;
/// Adds transactions to partition logs.
inline constexpr std::int16_t kTransactionsLevel = 5;
/// Adds the cluster's secret, and delegation tokens in the metadata log.
inline constexpr std::int16_t kTokensLevel = 5;
/// Adds encryption=per-key.
inline constexpr std::int16_t kEncryptionLevel = 6;

/// Adds rotation of the log signing key.
inline constexpr std::int16_t kLogKeysLevel = 6;
/// Adds the topic `__checkpoints`, whose Merkle tree uses a different hash function.
inline constexpr std::int16_t kCheckpointLogLevel = 6;

/// Adds retirement of value encryption keys before they are destroyed.
inline constexpr std::int16_t kRetiredKeysLevel = 7;

/// Adds mirror.source (mirror and restored topics), and unclean recovery of partitions and
/// clusters.
inline constexpr std::int16_t kCopiesLevel = 8;

/// Adds compaction.strategy, and multiple partitions for a topic with a PRIMARY KEY.
inline constexpr std::int16_t kStrategiesLevel = 9;

/// Adds SCRAM credentials that also accept the SASLprep form of their password.
inline constexpr std::int16_t kSaslprepLevel = 10;

/// Adds mirror.writer.
inline constexpr std::int16_t kMirrorWriterLevel = 11;

/// Adds a format of constraint topics (which back table constraints) that contains no hashes of
/// encrypted values.
inline constexpr std::int16_t kOpaqueConstraintsLevel = 10;
/// Adds the topic setting sql.authors.
inline constexpr std::int16_t kAuthorsLevel = 11;

/// From this level on, SQL stored in a topic's settings runs without privileges unless its author
/// is recorded.
inline constexpr std::int16_t kRequiredAuthorsLevel = 12;

/// A node that supports this level names its process in the transactional ids that it uses for SQL.
inline constexpr std::int16_t kSqlOwnersLevel = 13;

/// Adds timestamps: commit indexes, clock files, and commit timestamps in transaction markers.
inline constexpr std::int16_t kCommitTimesLevel = 14;

/// Adds the versioned catalog: definition versions, atomic DDL, and renamed and hidden topics.
inline constexpr std::int16_t kCatalogLevel = 15;

/// Adds the options of live queries, their error topics, and the state of their windows.
inline constexpr std::int16_t kLiveOptionsLevel = 16;

/// Adds the schema registry, change data capture, rules, ACL conditions, functions and triggers.
inline constexpr std::int16_t kRulesLevel = 17;

/// Adds tiered storage: remote.storage.enable, the topic `__tiers`, and log state in Install.
inline constexpr std::int16_t kTiersLevel = 18;

/// Adds external tables and locations, and Iceberg tables in the object store.
inline constexpr std::int16_t kLakehouseLevel = 19;

/// Adds fulltext and hnsw indexes, the type `vector`, and generated columns.
inline constexpr std::int16_t kSearchLevel = 20;

/// Adds schemas, databases, types and functions in SQL, hidden row ids, and native histograms.
inline constexpr std::int16_t kNamespacesLevel = 21;

/// Adds packed samples of metrics.
inline constexpr std::int16_t kPackedSamplesLevel = 22;

/// Adds the setting tunnel.peers, and restricts the topic of WireGuard peers to administrators.
inline constexpr std::int16_t kTunnelLevel = 23;

/// Adds share groups, streams groups, client metrics, read.quorum, id generators and leases.
inline constexpr std::int16_t kCoordinationLevel = 24;

/// Adds the autopilot, partitions that split and merge, scheduled backups and site leases.
inline constexpr std::int16_t kAutopilotLevel = 25;

/// Adds tenants, retention locks, legal holds, revoked console sessions and signing keys in an HSM.
inline constexpr std::int16_t kComplianceLevel = 26;

/// The highest feature level that this version supports.
inline constexpr std::int16_t kLatestFeatureLevel = 26;

/// The Kafka feature that selects the transaction protocol for clients. It is derived from the
/// cluster's feature level.
inline constexpr std::string_view kTransactionFeatureName = "transaction.version";
/// In this version, the producer epoch is bumped at the end of each transaction (KIP-890).
inline constexpr std::int16_t kTransactionVersion = 2;
[[nodiscard]] constexpr std::int16_t transaction_version(std::int16_t level) {
    return level >= kTransactionsLevel ? kTransactionVersion : std::int16_t{0};
}

}  // namespace dlog::metadata
