/// Feature levels: every node must support a feature before any node uses it. An upgraded node
/// joins at the cluster's current level; UpgradeFeature raises the level once all nodes are
/// upgraded. Each tagged release adds one level. Until the first one, a change of a format raises
/// base/format_version.h instead.
#pragma once

#include <cstdint>
#include <string_view>

namespace dlog::metadata {

/// The name that clients see for the cluster's feature level (KIP-584).
inline constexpr std::string_view kFeatureName = "dlog.version";

inline constexpr std::int16_t kFirstFeatureLevel = 1;
/// The highest feature level that this version supports.
inline constexpr std::int16_t kLatestFeatureLevel = 1;

/// The Kafka feature that selects the transaction protocol for clients.
inline constexpr std::string_view kTransactionFeatureName = "transaction.version";
/// In this version, the producer epoch is bumped at the end of each transaction (KIP-890).
inline constexpr std::int16_t kTransactionVersion = 2;

}  // namespace dlog::metadata
