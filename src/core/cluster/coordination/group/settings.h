/// The settings of groups. Comments give Kafka's names.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"

namespace dlog::coordination {

/// The protocol migrations allowed for a group that has members (KIP-848).
enum class MigrationPolicy : std::uint8_t { kDisabled, kUpgrade, kDowngrade, kBidirectional };

struct ShareGroupSettings {
    Duration session_timeout = seconds(45);    ///< group.share.session.timeout.ms
    Duration heartbeat_interval = seconds(5);  ///< group.share.heartbeat.interval.ms
    std::int32_t size_max = 200;               ///< group.share.max.size
};

struct StreamsGroupSettings {
    Duration session_timeout = seconds(45);         ///< group.streams.session.timeout.ms
    Duration heartbeat_interval = seconds(5);       ///< group.streams.heartbeat.interval.ms
    Duration initial_rebalance_delay = seconds(3);  ///< group.streams.initial.rebalance.delay.ms
    std::int32_t standby_count = 0;                 ///< group.streams.num.standby.replicas
    std::int32_t size_max = 1000;                   ///< group.streams.max.size
};

struct GroupSettings {
    Duration initial_rebalance_delay = seconds(3);   ///< group.initial.rebalance.delay.ms
    Duration session_timeout_min = seconds(6);       ///< group.min.session.timeout.ms
    Duration session_timeout_max = seconds(1800);    ///< group.max.session.timeout.ms
    std::int32_t size_max = INT32_MAX;               ///< group.max.size
    std::int32_t metadata_bytes_max = 4096;          ///< offset.metadata.max.bytes
    Duration offsets_retention = seconds(604'800);   ///< offsets.retention.minutes
    Duration offsets_check_interval = seconds(600);  ///< offsets.retention.check.interval.ms

    Duration consumer_session_timeout = seconds(45);    ///< group.consumer.session.timeout.ms
    Duration consumer_heartbeat_interval = seconds(5);  ///< group.consumer.heartbeat.interval.ms
    std::int32_t consumer_size_max = INT32_MAX;         ///< group.consumer.max.size
    /// group.consumer.assignors; the first is the default.
    std::vector<std::string> consumer_assignors = {"uniform", "range"};
    /// group.consumer.migration.policy
    MigrationPolicy migration_policy = MigrationPolicy::kBidirectional;

    ShareGroupSettings share = {};
    StreamsGroupSettings streams = {};

    /// The maximum record size in bytes. Kafka instead limits all records of a step to the offsets
    /// topic's max.message.bytes.
    std::int64_t record_bytes_max = 16 << 20;
    [[nodiscard]] bool fits_record(std::size_t bytes) const {
        return bytes <= static_cast<std::size_t>(std::max<std::int64_t>(record_bytes_max, 0));
    }
    /// The maximum size of one member's metadata.
    [[nodiscard]] std::size_t member_bytes_max() const {
        constexpr std::int64_t kMemberBytesMax = 1 << 20;
        return static_cast<std::size_t>(
            std::clamp<std::int64_t>(record_bytes_max / 4, 0, kMemberBytesMax));
    }
    /// The maximum total size of a classic group's member metadata, which is stored in one record.
    [[nodiscard]] std::size_t group_bytes_max() const {
        return static_cast<std::size_t>(std::max<std::int64_t>(record_bytes_max / 2, 0));
    }

    [[nodiscard]] bool may_upgrade() const {
        return migration_policy == MigrationPolicy::kUpgrade ||
               migration_policy == MigrationPolicy::kBidirectional;
    }
    [[nodiscard]] bool may_downgrade() const {
        return migration_policy == MigrationPolicy::kDowngrade ||
               migration_policy == MigrationPolicy::kBidirectional;
    }
};

}  // namespace dlog::coordination
