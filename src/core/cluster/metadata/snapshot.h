/// Snapshots: the state as the shortest sequence of records that reproduces it. A metadata log may
/// start with one.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <vector>

#include "metadata/records.h"
#include "metadata/state.h"

namespace dlog::metadata {

/// Returns a SnapshotRecord followed by its contents. Applied to any State, the records give one
/// that is observably equal to `state`.
[[nodiscard]] std::vector<Record> snapshot_records(const State& state);

/// A close estimate of the size of a batch of `snapshot_records`.
[[nodiscard]] std::int64_t snapshot_bytes(const State& state);

/// Topics, their settings, group settings and tokens may grow the metadata to this size.
[[nodiscard]] constexpr std::int64_t unprivileged_bytes_max(std::int64_t snapshot_bytes_max) {
    return snapshot_bytes_max / 4 * 3;
}

/// Rejects a change that brings a snapshot too close to `snapshot_bytes_max`. Users, ACLs, quotas
/// and internal topics have a higher limit than `unprivileged_bytes_max`, so that an administrator
/// can still act. Deletions and the cluster's own changes always pass.
[[nodiscard]] std::expected<void, std::string> check_growth(const State& state,
                                                            std::span<const Record> change,
                                                            std::int64_t snapshot_bytes_max);

}  // namespace dlog::metadata
