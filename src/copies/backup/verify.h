/// Checks backups without a cluster.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "backup/destination.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "port/task.h"

namespace dlog::backup {

struct Finding {
    /// The damaged or missing file. It is empty if intact files do not give the signed tree.
    std::string file;
    /// Empty if the file belongs to no topic.
    std::string topic;
    Error error;
    /// The backups that cannot be restored whole because of it.
    std::set<std::string> backups;
};

struct Report {
    std::vector<std::string> backups;
    std::vector<Finding> findings;
    std::uint64_t file_count = 0;
    std::uint64_t size_bytes = 0;
    /// The partitions of verified topics whose trees are the signed ones, once for each backup.
    std::uint64_t tree_count = 0;
    /// The public keys that have signed these trees.
    std::set<std::string> signers;
};

/// Checks the backups whose ids begin with one of `ids`, or all finished ones. Damage is no error.
[[nodiscard]] port::Task<Result<Report>> verify(Destination at, std::vector<std::string> ids);

/// Checks all files of the manifests, each of them once, and the trees of verified topics.
[[nodiscard]] port::Task<Report> check_files(Destination at,
                                             const std::vector<Manifest>* manifests);

}  // namespace dlog::backup
