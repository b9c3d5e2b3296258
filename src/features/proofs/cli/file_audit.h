/// Verifies a partition's files offline against the log's signed checkpoints.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "merkle/tree.h"
#include "proofs/cli/auditor.h"
#include "proofs/cli/stored_leaves.h"

namespace dlog::cli {

/// A signed tree head that the records must hash to.
struct KnownTree {
    merkle::TreeHead head;
    std::string source;  ///< for messages, such as "the receipt x"
    std::string note;    ///< the signed checkpoint
};
/// A record that a receipt proves.
struct KnownRecord {
    std::uint64_t index = 0;
    merkle::Hash leaf{};
    std::string source;
};
struct Evidence {
    std::vector<KnownTree> trees;
    std::vector<KnownRecord> records;
    /// The hash function that the checkpoints name. It differs only for the cluster's log of
    /// checkpoints.
    merkle::Hashing hashing = merkle::Hashing::kBlake3;
};

struct FileReport {
    std::uint64_t size = 0;         ///< log size, in records
    std::uint64_t signed_size = 0;  ///< records covered by a signature
    std::uint64_t hashed = 0;
    std::uint64_t deleted = 0;  ///< deleted records, of which only the hashes remain
    std::uint64_t remote = 0;   ///< records that are only in tiered storage, and were not read
    merkle::Hash root{};        ///< Merkle root of all records
    /// Tree files that do not match the records. The node rebuilds them.
    std::vector<std::string> corrupt_hashes;
};

/// Called periodically with the number of records and file bytes read so far.
using OnProgress = std::function<void(std::uint64_t records, std::uint64_t bytes)>;

/// Hashes all records in `dir`. Fails with `is_proven` set if they do not match `evidence`.
[[nodiscard]] Audited<FileReport> audit_files(const std::string& dir, StoredLeaves leaves,
                                              Evidence evidence, const OnProgress& on_progress);

}  // namespace dlog::cli
