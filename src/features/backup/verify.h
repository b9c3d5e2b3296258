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
    /// The corrupt or missing file. Empty if the files are intact, but their Merkle tree differs
    /// from the signed one.
    std::string file;
    /// Empty if the file belongs to no topic.
    std::string topic;
    Error error;
    /// The backups that cannot be fully restored because of this finding.
    std::set<std::string> backups;
};

struct Report {
    std::vector<std::string> backups;
    std::vector<Finding> findings;
    std::uint64_t file_count = 0;
    std::uint64_t size_bytes = 0;
    /// The number of partitions whose Merkle trees match their signed checkpoints, counted once per
    /// backup.
    std::uint64_t tree_count = 0;
    /// The public keys that have signed these trees.
    std::set<std::string> signers;
};

/// Checks the backups whose ids start with one of `ids`, or all finished ones. Corruption is
/// reported as a finding, not as an error.
[[nodiscard]] port::Task<Result<Report>> verify(Destination at, std::vector<std::string> ids);

/// Checks all files of the manifests, each of them once, and the trees of verified topics.
[[nodiscard]] port::Task<Report> check_files(Destination at,
                                             const std::vector<Manifest>* manifests);

}  // namespace dlog::backup
