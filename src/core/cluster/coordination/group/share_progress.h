/// The group coordinator stores the progress of share groups for the leaders of their partitions.
/// The start offset is an ordinary committed offset, so lag metrics, backups, mirrors and topic
/// deletion need nothing new. The rest of the delivery state is stored beside it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "coordination/decision.h"
#include "protocol/error_code.h"

namespace dlog::coordination {

/// The fields that a committed offset has in a share group. An offset commit resets them.
struct ShareFields {
    /// Identifies the one leader that may write. It is random, and 0 if no leader may.
    std::int64_t token = 0;
    /// Orders the writes with one token, so that a delayed write cannot replace a later one.
    std::int64_t sequence = 0;
    /// Opaque here: see coordination/delivery/progress.h.
    std::string state = {};
    bool operator==(const ShareFields&) const = default;
};

struct ShareProgress {
    std::int64_t start_offset = 0;
    ShareFields share = {};
};

/// Stores the progress in one partition. A write whose sequence is not above the stored one only
/// checks its token. A write without a token opens the partition: it fences all other writers, and
/// returns the stored progress with a new token. `start_offset` then applies only if none is
/// stored.
struct WriteShareProgress {
    Ticket ticket = 0;
    std::string_view group_id;
    TopicId topic;
    std::int32_t partition = 0;
    std::int64_t start_offset = 0;
    const ShareFields& share;

    [[nodiscard]] bool opens() const { return share.token == 0; }
};
struct ShareProgressReply {
    /// kFencedStateEpoch if the token is outdated. kGroupIdNotFound if the partition is opened
    /// while no member of a share group subscribes to its topic.
    protocol::ErrorCode error = protocol::ErrorCode::kNone;
    /// Set if the write opened the partition.
    ShareProgress progress = {};
};

struct ReadShareProgress {
    Ticket ticket = 0;
    std::string_view group_id;
};
struct ShareGroupProgress {
    /// False also for a group that only has offsets, which becomes a share group when a member
    /// joins.
    bool has_other_type = false;
    bool has_members = false;
    /// By topic name and partition.
    std::map<std::string, std::map<std::int32_t, ShareProgress>, std::less<>> topics = {};
};

}  // namespace dlog::coordination
