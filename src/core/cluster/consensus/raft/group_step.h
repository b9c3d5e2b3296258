/// The context of one step of the Raft state machine.
#pragma once

#include <utility>

#include "base/assert.h"
#include "consensus/raft/group.h"

namespace dlog::consensus::raft {

/// A replica that should not lead waits this many times `election_retry` before it campaigns, which
/// is longer than the others need to elect a leader.
inline constexpr std::int64_t kElectionPatience = 10;

struct Group::Step {
    Instant now;
    const Peers& peers;
    Effects effects;

    void send(NodeId to, Message message) {
        effects.messages.push_back({.to = to, .message = std::move(message)});
    }
    void write(WriteLog write) {
        DLOG_ASSERT(!effects.write, write.end.end);
        effects.write = std::move(write);
    }
};

}  // namespace dlog::consensus::raft
