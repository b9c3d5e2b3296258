/// The state as the shortest history that leads to it, with which a metadata log may begin.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <vector>

#include "metadata/records.h"
#include "metadata/state.h"

namespace dlog::metadata {

/// A SnapshotRecord and those that belong to it. Folded into any State, they give one that equals
/// `state` in all that can be asked of it.
[[nodiscard]] std::vector<Record> snapshot_records(const State& state);

/// A close estimate of the size of a batch of `snapshot_records`.
[[nodiscard]] std::int64_t snapshot_bytes(const State& state);

/// Topics, their settings, group settings and tokens may grow the metadata to this size.
[[nodiscard]] constexpr std::int64_t tenant_bytes_max(std::int64_t snapshot_bytes_max) {
    return snapshot_bytes_max / 4 * 3;
}

/// Rejects a change that brings a snapshot too close to `snapshot_bytes_max`. Users, rules, quotas
/// and internal topics have a higher limit than `tenant_bytes_max`, so that an administrator can
/// still act. Deletions and the cluster's own changes always pass.
[[nodiscard]] std::expected<void, std::string> check_growth(const State& state,
                                                            std::span<const Record> change,
                                                            std::int64_t snapshot_bytes_max);

}  // namespace dlog::metadata
