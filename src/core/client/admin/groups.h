/// Admin operations on consumer groups, sent to the group coordinators.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/consumer/assignors.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

struct GroupSummary {
    std::string id;
    std::string protocol_type;
    std::string state;  ///< "Stable", "Empty", …; empty if the broker is too old to report it
    std::string type;   ///< "classic" or "consumer"; empty if the broker is too old to report it
};

/// Returns the groups of all brokers, sorted by id.
[[nodiscard]] port::Task<Result<std::vector<GroupSummary>>> list_groups(
    Cluster& cluster, std::vector<std::string> states, Instant deadline);

struct MemberDescription {
    std::string id;
    std::optional<std::string> instance_id;
    std::string client_id;
    std::string host;
    /// Empty for members that are not consumers.
    TopicPartitions assigned;
};

struct GroupDescription {
    std::string id;
    std::string state;
    std::string type;
    std::string assignor;
    std::vector<MemberDescription> members;
};

/// Fails with kGroupIdNotFound if the group does not exist.
[[nodiscard]] port::Task<Result<GroupDescription>> describe_group(Cluster& cluster,
                                                                  std::string group,
                                                                  Instant deadline);

struct CommittedOffset {
    std::string topic;
    std::int32_t partition = 0;
    Offset offset = kNoOffset;
    std::string metadata;
};

/// All offsets that the group has committed, by topic and partition. With `is_stable`, waits while
/// an open transaction may still change them (KIP-447).
[[nodiscard]] port::Task<Result<std::vector<CommittedOffset>>> committed_offsets(
    Cluster& cluster, std::string group, Instant deadline, bool is_stable = false);

/// The member identity sent with an offset commit. The default is valid only for an empty group.
struct Committer {
    std::string member_id;
    std::optional<std::string> instance_id;
    /// The generation, or the member epoch with KIP-848.
    std::int32_t generation = -1;
};

/// Retries while the coordinator is moving or unreachable. Returns the first partition error.
[[nodiscard]] port::Task<Result<void>> commit_offsets(Cluster& cluster, std::string group,
                                                      Committer committer,
                                                      std::vector<CommittedOffset> offsets,
                                                      Instant deadline);

/// Deletes an empty group and its committed offsets.
[[nodiscard]] port::Task<Result<void>> delete_group(Cluster& cluster, std::string group,
                                                    Instant deadline);

}  // namespace dlog::client
