/// Restores topics from a backup into a running cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/destination.h"
#include "backup/error.h"
#include "base/time.h"
#include "client/cluster.h"
#include "port/task.h"
#include "transfer/stored/selection.h"
#include "transfer/topics.h"

namespace dlog::backup {

struct RestoreOptions {
    /// Backup id prefixes. With several, each partition comes from the first backup that contains
    /// it. If empty, the restore uses the newest backup that contains the topics, or the first one
    /// after `time`.
    std::vector<std::string> backups = {};
    /// Limits that default to the backups of the cluster whose id has this prefix. It is required
    /// if backups of several clusters contain the topics.
    std::string cluster = {};
    stored::Selection selection = {};
    /// Restores the topics as of this time.
    std::optional<Timestamp> time = {};
    /// Compares `time` with record timestamps instead of commit timestamps.
    bool uses_record_time = false;
    /// Restores the only selected topic under this name.
    std::string new_name = {};
    /// Overrides for the saved settings of every restored topic.
    transfer::Settings settings = {};
    /// If false, an existing topic is an error, and nothing is restored.
    bool skips_existing = false;
    /// Allows partitions that are missing from the backups to stay empty.
    bool allows_partial = false;
    bool wants_groups = true;
    /// Restores users, ACLs, roles, quotas and settings, if all topics are selected.
    bool wants_state = true;
    /// Skips `transfer::check_view_owner`, so views are restored whoever their saved owners are.
    /// Restoring users implies it.
    bool trusts_view_owners = false;
};

struct RestoredTopic {
    std::string name;
    std::int32_t partition_count = 0;
    /// The total size of the partitions' offset ranges. Compaction and transaction markers make the
    /// record count lower.
    std::int64_t offset_count = 0;
    /// True if an earlier restore already completed this topic.
    bool was_there = false;
};

struct Restored {
    std::vector<std::string> backups;
    std::vector<RestoredTopic> topics;
    std::int32_t group_count = 0;
    /// The number of users, keys, ACLs, roles, quotas and settings that were added.
    std::int32_t state_changes = 0;
    /// One sentence for each known difference between the request and the result.
    std::vector<std::string> shortfalls = {};
};

/// Changes nothing unless all files are intact and no existing topic conflicts. The topics reject
/// producers until all of them are filled. After an error or a crash, the same call resumes the
/// restore.
[[nodiscard]] port::Task<Result<Restored>> restore(Destination at, client::Cluster& cluster,
                                                   RestoreOptions options);

}  // namespace dlog::backup
