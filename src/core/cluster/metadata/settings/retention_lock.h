/// Retention locks and legal holds (docs/guides/cluster/retention-locks.md). The protection lasts
/// as long as the setting exists, so only its removal depends on a clock.
#pragma once

#include <cstdint>
#include <expected>
#include <string_view>

#include "base/time.h"
#include "metadata/controller.h"

namespace dlog::metadata {

struct TopicState;

inline constexpr std::string_view kLockUntilSetting = "retention.lock.until";
inline constexpr std::string_view kLockAgeSetting = "retention.lock.ms";
inline constexpr std::string_view kLegalHoldSetting = "legal.hold";

/// Returns the age before which retention and compaction must keep a record: 0 without a lock or a
/// hold, and INT64_MAX for all records.
[[nodiscard]] std::int64_t protected_age_ms(const ConfigMap& topic);

/// True if the topic has a retention lock that cannot be removed at this time.
[[nodiscard]] bool is_locked_at(const ConfigMap& topic, Timestamp now);

/// Fails with kPolicyViolation if no request may remove or rename the topic, or remove its records.
[[nodiscard]] std::expected<void, Rejection> check_unprotected(const TopicState& topic);

/// Checks a change of settings, from an empty `present` for a new topic. No lock has expired at the
/// default `now`.
[[nodiscard]] std::expected<void, Rejection> check_protection_change(const Author& author,
                                                                     const ConfigMap& present,
                                                                     const ConfigMap& next,
                                                                     Timestamp now = {});

/// Changes the settings `wanted` so that they protect at least what `present` protects. A copy
/// follows its source in this way, because each cluster releases its own holds and locks.
void keep_protection(const ConfigMap& present, ConfigMap& wanted);

}  // namespace dlog::metadata
