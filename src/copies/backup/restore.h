/// Restores topics from a backup into a running cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/destination.h"
#include "backup/error.h"
#include "backup/selection.h"
#include "base/time.h"
#include "client/cluster.h"
#include "port/task.h"
#include "transfer/topics.h"

namespace dlog::backup {

struct RestoreOptions {
    /// The beginnings of ids. With several, each partition comes from the first that has it.
    /// Without any, it takes the newest backup that has the topics, or the first one after `time`.
    std::vector<std::string> backups = {};
    Selection selection = {};
    /// Restores the topics as they were then.
    std::optional<Timestamp> time = {};
    /// Restores the only selected topic under this name.
    std::string new_name = {};
    /// These replace the saved ones in every restored topic.
    transfer::Settings settings = {};
    /// Without it, a topic that exists is an error, and nothing is restored.
    bool skips_existing = false;
    /// Leaves partitions empty that the backups lack.
    bool allows_partial = false;
    bool wants_groups = true;
    /// Users, rules, roles, quotas and settings, if all topics are selected.
    bool wants_state = true;
    /// See `transfer::check_view_owner`. Restoring the users implies it.
    bool trusts_view_owners = false;
};

struct RestoredTopic {
    std::string name;
    std::int32_t partition_count = 0;
    /// The sum of its partitions' ranges. Compaction and markers make the records fewer.
    std::int64_t offset_count = 0;
    /// An earlier restore has finished it.
    bool was_there = false;
};

struct Restored {
    std::vector<std::string> backups;
    std::vector<RestoredTopic> topics;
    std::int32_t group_count = 0;
    /// The users, keys, rules, roles, quotas and settings that were added.
    std::int32_t state_changes = 0;
    /// One sentence for each known difference between the request and the result.
    std::vector<std::string> shortfalls = {};
};

/// Changes nothing unless all files are intact and no topic is in the way. Topics refuse producers
/// until all of them have their records. After an error or a kill, the same call goes on.
[[nodiscard]] port::Task<Result<Restored>> restore(Destination at, client::Cluster& cluster,
                                                   RestoreOptions options);

}  // namespace dlog::backup
