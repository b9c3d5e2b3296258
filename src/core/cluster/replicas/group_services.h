/// The network, journal and settings that the replicas of one core share.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/failure_detector.h"
#include "consensus/raft/group_options.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/message.h"
#include "partition/byte_rate.h"
#include "partition/consensus.h"
#include "port/ports.h"

namespace dlog::replicas {

class GroupJournal;

/// Sends a group's messages to other nodes. Messages may be lost, but are never reordered.
class Outbox {
  public:
    virtual ~Outbox() = default;
    /// Sends `records` with the message and never blocks. A message that cannot be sent is dropped,
    /// which `Replica::link_reset` reports.
    virtual void send(NodeId to, const consensus::raft::GroupId& group,
                      consensus::raft::Message message, std::vector<Buffer> records) = 0;
};

/// Shared by the replicas of one core. Must outlive them.
struct GroupServices {
    const port::Ports& ports;
    NodeId self;
    consensus::raft::GroupOptions options;
    /// Until this time, a lease that the previous process granted to a leader may still be valid.
    Instant silent_until;
    /// Until this time, replicas give other candidates a head start in elections (see
    /// raft::Recovered).
    Instant yields_until;
    Outbox& outbox;
    const consensus::raft::Peers& peers;
    GroupJournal& journal;
    partition::LeadershipListener& listener;
    /// Set while this node rebuilds its replicas on a new disk: the start counter of this process.
    /// It exceeds every earlier leader epoch of a single-replica group.
    std::optional<LeaderEpoch> refilling_since = {};
    /// Throttles replication to out-of-sync followers. Null means no limit.
    partition::ByteRate* catch_up = nullptr;
    /// The node's data directory. Logs that an unclean recovery replaces are moved to a
    /// subdirectory of it.
    std::string data_dir = {};
};

}  // namespace dlog::replicas
