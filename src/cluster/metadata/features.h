/// Feature levels: what every node has to understand before anyone in the cluster uses it. A new
/// program joins at the level that there is; UpgradeFeature raises it once all nodes are new.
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
/// Adds rules, users and roles to the metadata log.
inline constexpr std::int16_t kAccessLevel = 4;
/// Adds transactions to partition logs.
inline constexpr std::int16_t kTransactionsLevel = 5;
/// Adds the cluster's secret, and delegation tokens in the metadata log.
inline constexpr std::int16_t kTokensLevel = 5;
/// Adds encryption=per-key.
inline constexpr std::int16_t kEncryptionLevel = 6;

/// Adds keys of logs that change.
inline constexpr std::int16_t kLogKeysLevel = 6;
/// Adds the topic `__checkpoints`, whose tree has another hash function.
inline constexpr std::int16_t kCheckpointLogLevel = 6;

/// Adds keys of encrypted values that are retired before they are destroyed.
inline constexpr std::int16_t kRetiredKeysLevel = 7;

/// Adds mirror.source: topics that are copies. Adds rescues of partitions and clusters.
inline constexpr std::int16_t kCopiesLevel = 8;

/// Adds compaction.strategy, and several partitions for a topic with a PRIMARY KEY.
inline constexpr std::int16_t kStrategiesLevel = 9;

/// Adds SCRAM credentials that also accept the SASLprep form of their password.
inline constexpr std::int16_t kSaslprepLevel = 10;

/// Adds mirror.writer.
inline constexpr std::int16_t kMirrorWriterLevel = 11;

/// Adds constraint topics without hashes of encrypted values.
inline constexpr std::int16_t kOpaqueConstraintsLevel = 10;
/// Adds the topic setting sql.authors.
inline constexpr std::int16_t kAuthorsLevel = 11;

/// Stored SQL without a recorded author loses all privileges.
inline constexpr std::int16_t kRequiredAuthorsLevel = 12;

/// The highest feature level that this program understands.
inline constexpr std::int16_t kLatestFeatureLevel = 12;

/// Kafka's feature that tells clients how to use transactions. It follows the cluster's level.
inline constexpr std::string_view kTransactionFeatureName = "transaction.version";
/// With this version, each end of a transaction raises its producer's epoch (KIP-890).
inline constexpr std::int16_t kTransactionVersion = 2;
[[nodiscard]] constexpr std::int16_t transaction_version(std::int16_t level) {
    return level >= kTransactionsLevel ? kTransactionVersion : std::int16_t{0};
}

}  // namespace dlog::metadata
